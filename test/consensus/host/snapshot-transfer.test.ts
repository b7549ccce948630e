import { expect, test, vi } from "vitest";
import { SliceCutter } from "../../../src/consensus/host/slice-stream.ts";
import {
  SnapshotTransfer,
  type SnapshotTransferParts,
} from "../../../src/consensus/host/snapshot-transfer.ts";
import type { CheckpointWriter } from "../../../src/consensus/log-store/log-store.ts";
import { CremaError } from "../../../src/foundation/base/errors.ts";
import { groupId, nodeId } from "../../../src/foundation/base/ids.ts";
import { Background } from "../../../src/foundation/scheduler/background.ts";
import type { BulkAdmission } from "../../../src/network/transport/bulk.ts";
import type { BulkSink } from "../../../src/network/transport/bulk-stream.ts";
import { VirtualClock } from "../../../src/sim/virtual-clock.ts";
import { HandClock } from "./hand-clock.ts";

const HEADER = [
  1,
  1,
  7,
  1,
  { voters: ["00000000000000a1"], votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false },
];

/** A receiver of one snapshot, and what its machine was given. */
function receiver(write: (slice: string) => void = () => {}, writer: CheckpointWriter | null = null) {
  const clock = new VirtualClock();
  const restored: string[] = [];
  const buffers = new Set<ArrayBufferLike>();
  let installed = false;
  // The urgency changes with every slice, which must not change their order.
  let slices = 0;
  const bulk: { onIncoming: BulkAdmission } = {
    onIncoming: () => {
      throw new Error("nobody listens");
    },
  };
  const replica = {
    raft: { term: 1, commit: 3, unappliedBytes: 0, termAt: () => null },
    machine: {
      beginRestore: () => ({
        write: (slice: Uint8Array) => {
          const text = new TextDecoder().decode(slice);
          write(text);
          restored.push(text);
          buffers.add(slice.buffer);
        },
        finish: () => {},
        install: () => {},
      }),
    },
  };
  const memory = { canKeep: () => true, bufferBytesMax: () => 10 };
  const discardState = vi.fn();
  const stepped: string[] = [];
  const handle = vi.fn();
  new SnapshotTransfer({
    clock,
    calls: { handle },
    groups: {
      memory,
      discardState,
      receiveMessage: (_replica, _from, bytes) => stepped.push(new TextDecoder().decode(bytes)),
      splits: { keepsLog: () => false },
      keepSnapshot: () => writer,
      installSnapshot: () => {
        installed = true;
        return true;
      },
    },
    bulk,
    background: new Background(clock),
    addressOf: () => null,
    admit: () => replica,
    isUrgent: () => slices++ % 2 === 1,
    onFailed: () => {},
  } as unknown as SnapshotTransferParts);
  const open = () => bulk.onIncoming(HEADER, { node: nodeId("00000000000000a1") } as never) as BulkSink;
  const backlog = (after = 0, last = 0, text = "") => {
    const part = text === "" ? null : { after, last, bytes: new TextEncoder().encode(text) };
    return handle.mock.calls[0][1]({ group: 1, leaderTerm: 1, snapshotIndex: 7, urgency: "ordinary", part });
  };
  const parts = { clock, restored, buffers, replica, memory, discardState, stepped };
  return { ...parts, open, backlog, sink: open(), installed: () => installed };
}

/** The parts of a leader whose transfers end as `send` says. */
function senderParts(machine, send, snapshotFinished = () => {}) {
  const snapshotMetadata = () => ({ index: 7, term: 1, configuration: {} });
  const raft = { applied: 7, term: 1, snapshotMetadata, snapshotStarted: () => {} };
  const lagging = { catchUps: new Map(), isBackingOff: () => false, begin: () => new AbortController() };
  return {
    groups: {
      get: () => ({ machine, raft, lagging, snapshotFinished, guard: { canSnapshot: true } }),
      splits: { awaitsChild: () => false },
      options: {},
    },
    bulk: { send },
    calls: { handle: () => {} },
    addressOf: () => ({ host: "127.0.0.1", port: 1 }),
  };
}

/** Two slices as they travel. */
function pieces(texts: readonly string[] = ["one", "two"]): Uint8Array[] {
  const slices = texts.map((text) => new TextEncoder().encode(text));
  const cutter = new SliceCutter({ next: () => slices.shift() ?? null, close: () => {} });
  const cut: Uint8Array[] = [];
  for (let piece = cutter.next(50_000); piece !== null; piece = cutter.next(50_000)) cut.push(piece.slice());
  return cut;
}

test("what arrives is taken in in the background, and granted when it is", async () => {
  const { clock, restored, sink, installed } = receiver();
  const granted: number[] = [];
  const writes = pieces().map((piece, number) => {
    const taken = sink.write(piece);
    piece.fill(0); // valid during the call only
    return taken?.then(() => granted.push(number));
  });
  expect(restored).toEqual([]);
  await clock.runFor(1);
  await Promise.all(writes);
  expect(restored).toEqual(["one", "two"]);
  expect(granted).toEqual([0, 1]);
  expect(installed()).toBe(false);
  await sink.finish();
  expect(installed()).toBe(true);
});

test("slices that wait, and what a disk keeps of them, stay as they came, whatever comes later in their place", async () => {
  const kept: Uint8Array[] = [];
  const finished: string[] = [];
  const { clock, restored, buffers, sink } = receiver(() => {}, {
    write: (slice) => void kept.push(slice),
    finish: (done) => {
      finished.push("finished");
      done(null, { discard: () => {} });
    },
    abandon: () => {},
  });
  const texts = ["a", "b", "c", "d", "e", "f"].map((letter) => letter.repeat(40_000));
  for (let first = 0; first < texts.length; first += 3) {
    const taken = pieces(texts.slice(first, first + 3)).map((piece) => sink.write(piece));
    await clock.runFor(1_000);
    await Promise.all(taken);
  }
  await sink.finish();
  expect(restored).toEqual(texts);
  expect(buffers.size).toBe(3);
  expect(kept.map((slice) => new TextDecoder().decode(slice))).toEqual(texts);
  expect(finished).toEqual(["finished"]);
});

test("what waits when the stream is aborted is not taken in", async () => {
  const { clock, restored, sink } = receiver();
  for (const piece of pieces()) void sink.write(piece);
  sink.abort(new Error("the sender has gone"));
  await clock.runFor(1);
  expect(restored).toEqual([]);
});

test("a slice that cannot be restored fails its write", async () => {
  const { clock, sink } = receiver(() => {
    throw new Error("damaged");
  });
  const [piece] = pieces();
  const taken = expect(sink.write(piece as Uint8Array)).rejects.toThrow("damaged");
  await clock.runFor(1);
  await taken;
});

test("a second snapshot of a group ends the first, whose abort then leaves the second alone", async () => {
  const { clock, sink, open, restored, installed } = receiver();
  const second = open();
  const refused = expect(sink.write(pieces(["old"])[0])).rejects.toThrow("began another snapshot");
  await clock.runFor(1);
  await refused;
  sink.abort(new Error("the sender has gone"));
  void second.write(pieces(["new"])[0]);
  await clock.runFor(1);
  await second.finish();
  expect([restored, installed()]).toEqual([["new"], true]);
});

test.each([
  ["discarded if it lacks the snapshot's entry", {}, 1],
  ["kept if it holds that entry, which a majority may need", { termAt: () => 1 }, 0],
  ["kept if it has committed more", { commit: 9 }, 0],
  ["kept if the sender has been deposed", { term: 2 }, 0],
])("a replica that leaves no room for its snapshot is %s", (_, raft, discards) => {
  const { open, replica, memory, discardState } = receiver();
  memory.canKeep = () => false;
  Object.assign(replica.raft, raft);
  open();
  expect(discardState).toHaveBeenCalledTimes(discards);
});

test("entries beside a snapshot are buffered once and within memory, and replayed as fast as they are applied", async () => {
  const { clock, sink, backlog, stepped, replica } = receiver();
  backlog(7, 9, "first");
  backlog(7, 10, "again");
  backlog(9, 12, "next");
  expect(backlog(12, 13, "excess")).toEqual({ bufferedTo: 12, replayedTo: 7, isFull: true });
  await sink.finish();
  replica.raft.unappliedBytes = 2 ** 30;
  expect([backlog().replayedTo, stepped]).toEqual([7, []]);
  replica.raft.unappliedBytes = 0;
  expect([backlog().replayedTo, stepped]).toEqual([12, ["first", "next"]]);
  await clock.runFor(31_000);
  expect(backlog()).toBeNull();
});

test.each([
  ["CREMA_BUSY", "postponed"],
  ["CREMA_UNREACHABLE", "failed"],
] as const)("a transfer that ends with %s counts as %s", async (code, outcome) => {
  const told: string[] = [];
  const machine = { beginSnapshot: () => ({ next: () => null, close: () => told.push("closed") }) };
  const transfer = new SnapshotTransfer({
    clock: new HandClock(),
    ...senderParts(machine, () => Promise.reject(new CremaError(code, "no"))),
    onFailed: () => told.push("failed"),
    onPostponed: () => told.push("postponed"),
  } as unknown as SnapshotTransferParts);
  transfer.send(groupId(1), nodeId("00000000000000a1"));
  await vi.waitFor(() => expect(told).toEqual(["closed", outcome]), { timeout: 60_000 });
  expect(transfer.counters).toEqual({
    started: 1,
    sent: 0,
    received: 0,
    postponed: 0,
    failed: 0,
    [outcome]: 1,
  });
});

test.each([
  [2 ** 20, 1],
  [2 ** 20 - 1, 3],
])(
  "after a receiver had no room for a snapshot of %d bytes, three requests make %d attempts",
  async (sizeBytes, attempts) => {
    const clock = new HandClock();
    const machine = { sizeBytes, beginSnapshot: () => ({ next: () => null, close: () => {} }) };
    const send = vi.fn(() => Promise.reject(new CremaError("CREMA_BUSY", "no room")));
    const snapshotFinished = vi.fn();
    const transfer = new SnapshotTransfer({
      clock,
      ...senderParts(machine, send, snapshotFinished),
      onPostponed: () => {},
    } as unknown as SnapshotTransferParts);
    for (const group of [1, 2, 3]) {
      transfer.send(groupId(group), nodeId("00000000000000a1"));
      await vi.waitFor(() => expect(snapshotFinished).toHaveBeenCalledTimes(group));
    }
    expect(send).toHaveBeenCalledTimes(attempts);
    transfer.send(groupId(4), nodeId("00000000000000a2"));
    clock.now += 500;
    transfer.send(groupId(5), nodeId("00000000000000a1"));
    expect(send).toHaveBeenCalledTimes(attempts + 2);
  },
);

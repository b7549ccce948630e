/**
 * What a lane hands to the shard it leads, when the shard's refusal of others makes their clients ask for more within the call; and what it
 * sends to another node whose link is full.
 */

import { describe, expect, test } from "vitest";
import type { CremaError } from "../../../src/foundation/base/errors.ts";
import { bootNonce, nodeId, type ShardId, shardId } from "../../../src/foundation/base/ids.ts";
import { ByteReader } from "../../../src/foundation/encoding/byte-reader.ts";
import { AdaptiveWindow } from "../../../src/foundation/scheduler/adaptive-window.ts";
import type { AttemptSink } from "../../../src/requests/contracts/attempt.ts";
import { proposeSingly } from "../../../src/requests/replica/batched-requests.ts";
import { Batcher } from "../../../src/requests/routing/batches/batcher.ts";
import type { LaneDeps } from "../../../src/requests/routing/lane-deps.ts";
import { LARGE_WRITES } from "../../../src/requests/routing/lane-pace.ts";
import { PendingRequest } from "../../../src/requests/routing/pending-request.ts";
import { ShardLane } from "../../../src/requests/routing/shard-lane.ts";
import type { LogOp } from "../../../src/storage/shard/log-op.ts";
import { decodeSessionOp } from "../../../src/storage/shard-codec/log-op-codec.ts";

const DEADLINE_MS = 5_000;

function keyOf(bytes: Uint8Array): string {
  const { command } = decodeSessionOp(new ByteReader(bytes));
  return command.type === "persist" ? command.key : command.type;
}

test("a command stays what it is while another one is asked within its proposal", () => {
  const proposed: string[] = [];
  let within: (() => void) | null = null;
  const shards = {
    group: () => ({ isLeader: true }),
    propose: (_shard: ShardId, command: Uint8Array, sink: PendingRequest) => {
      if (keyOf(command) === "open-session") {
        sink.answered(1, 1);
        return;
      }
      const ask = within;
      within = null;
      ask?.();
      proposed.push(keyOf(command));
    },
  };
  const surroundings = {
    self: nodeId("00000000000000aa"),
    boot: bootNonce("00000000000000bb"),
    shards,
    finish: () => {},
    counters: { retries: 0, busy: 0, sessionsOpened: 0 },
  } as unknown as LaneDeps;
  const lanes = [0, 1].map((shard) => new ShardLane(shardId(shard), surroundings));
  const write = (at: number, key: string): void => {
    const lane = lanes[at] as ShardLane;
    const command: LogOp = { type: "persist", key };
    const sink = { reply: () => {}, fail: () => {} };
    lane.add(new PendingRequest(lane, "write", shardId(at), command, null, Number.POSITIVE_INFINITY, sink));
  };
  write(1, "opens its session");
  within = () => write(1, "inner");
  write(0, "outer");
  expect(proposed).toEqual(["opens its session", "inner", "outer"]);
});

test("what is on its way is not sent again when the link has room for more, and all of it when the way broke", () => {
  const leader = nodeId("00000000000000cc");
  const sent: number[] = [];
  const told: string[] = [];
  let room = 0;
  const surroundings = {
    self: nodeId("00000000000000aa"),
    shards: { group: () => undefined },
    leaders: { get: () => ({ leader, term: 1 }) },
    channel: () => ({}),
    quorumLoss: () => null,
    forwarding: {
      send: (_channel: unknown, request: PendingRequest) => {
        if (room === 0) return false;
        room--;
        sent.push(requests.indexOf(request));
        return true;
      },
    },
    finish: (_request: PendingRequest, _reply: unknown, error: CremaError) => void told.push(error.code),
    counters: { retries: 0, busy: 0, sessionsOpened: 0 },
  } as unknown as LaneDeps;
  const lane = new ShardLane(shardId(0), surroundings);
  const sink = { reply: () => {}, fail: () => {} };
  const query = { type: "get", key: "k" } as const;
  const requests = Array.from(
    { length: 5 },
    () => new PendingRequest(lane, "read", shardId(0), null, query, DEADLINE_MS, sink),
  );
  const roomFor = (count: number): readonly number[] => {
    room = count;
    lane.sweep(0);
    return sent.splice(0);
  };
  room = 2;
  for (const request of requests) lane.add(request);
  expect(sent.splice(0)).toEqual([0, 1]);
  expect(roomFor(0)).toEqual([]);
  expect(roomFor(2)).toEqual([2, 3]);
  for (const request of requests.slice(0, 4)) request.dropped("unknown");
  expect(roomFor(3)).toEqual([0, 1, 2]);
  expect(roomFor(1)).toEqual([3]);
  lane.sweep(DEADLINE_MS, 1);
  expect(told).toEqual([]);
  // Who was never sent has missed no leader, and may ask again.
  lane.sweep(DEADLINE_MS);
  expect(told).toEqual(["CREMA_TIMEOUT", "CREMA_TIMEOUT", "CREMA_TIMEOUT", "CREMA_TIMEOUT", "CREMA_BUSY"]);
});

test("a session that is opened before anybody writes follows the leadership", () => {
  const [self, first, second] = ["aa", "bb", "cc"].map((end) => nodeId(`00000000000000${end}`));
  let leader = first;
  const asked: unknown[] = [];
  const surroundings = {
    self,
    boot: bootNonce("00000000000000dd"),
    shards: { group: () => undefined },
    leaders: { get: () => ({ leader, term: 1 }) },
    channel: (peer: unknown) => peer,
    forwarding: { send: (channel: unknown) => asked.push(channel) > 0 },
  } as unknown as LaneDeps;
  const lane = new ShardLane(shardId(0), surroundings);
  expect(lane.prepare()).toBe(false);
  leader = second;
  lane.routeChanged();
  expect(asked).toEqual([first, second]);
});

/** A lane on the leader. `onProposal` decides each write at once or never. */
function leadingLane(onProposal: (key: string, sink: AttemptSink) => void, largeWrites?: AdaptiveWindow) {
  const proposed: string[] = [];
  const due: (() => void)[] = [];
  const batcher = new Batcher({ nowMs: () => 0 }, (work) => due.push(work));
  const shards = {
    group: () => ({ isLeader: true }),
    propose(_shard: ShardId, command: Uint8Array, sink: AttemptSink) {
      const [key] = decodeSessionOp(new ByteReader(command)).command.keys ?? [];
      if (key === undefined) return sink.answered(1, 1);
      proposed.push(key);
      onProposal(key, sink);
    },
    proposeBatch: (shard, commands, sink) => proposeSingly(shards, shard, commands, sink),
  };
  const lane = new ShardLane(
    shardId(0),
    {
      self: nodeId("00000000000000aa"),
      boot: bootNonce("00000000000000bb"),
      shards,
      batching: batcher,
      replicas: () => [],
      finish: (request, reply, error) => {
        request.finished = true;
        if (error === null) request.sink.reply(reply);
        else request.sink.fail(error);
      },
      reply: (sink, reply) => sink.reply(reply),
      counters: { retries: 0, busy: 0, sessionsOpened: 0 },
    },
    0,
    largeWrites,
  );
  lane.prepare();
  const sinkOf = (fail = () => {}) => ({ reply: () => {}, fail });
  return {
    lane,
    proposed,
    batched: (key: string, fail?) =>
      batcher.write(lane.openBatches, { type: "delete", keys: [key] }, DEADLINE_MS, sinkOf(fail)),
    single: (key: string) =>
      lane.add(
        new PendingRequest(
          lane,
          "write",
          shardId(0),
          { type: "delete", keys: [key] },
          null,
          DEADLINE_MS,
          sinkOf(),
        ),
      ),
    endTurn: () => {
      for (const work of due.splice(0)) work();
    },
  };
}

test("a batch that is sealed early is sent at the end of its turn, before later requests", () => {
  const { lane, proposed, batched, endTurn } = leadingLane(() => {});
  batched("slow");
  endTurn();
  batched("open");
  // The leader's silence makes the lane look for another one.
  for (let sweeps = 0; sweeps < 4; sweeps++) lane.sweep(0);
  expect(lane.unanswered()).toHaveLength(2);
  batched("later");
  endTurn();
  expect(proposed).toEqual(["slow", "open", "later"]);
});

test("a write that a refused caller adds does not overtake the rest of the batch", () => {
  const { proposed, batched, single, endTurn } = leadingLane(
    (key, sink) => key === "refused" && sink.dropped("capacity"),
  );
  batched("refused", () => single("added"));
  batched("second");
  endTurn();
  expect(proposed).toEqual(["refused", "second", "added"]);
});

test("a write that is withdrawn from an unsent batch is never proposed", () => {
  const { lane, proposed, batched, endTurn } = leadingLane(() => {});
  for (const key of ["first", "withdrawn", "last"]) batched(key);
  lane.withdraw(lane.unanswered()[1], null);
  endTurn();
  expect(proposed).toEqual(["first", "last"]);
});

test("a retry sends only the unanswered writes of a batch", () => {
  const { lane, proposed, batched, endTurn } = leadingLane((key, sink) =>
    key === "applied" || proposed.length > 3 ? sink.answered(1, 2) : sink.dropped("unknown"),
  );
  for (const key of ["applied", "second", "third"]) batched(key);
  endTurn();
  lane.sweep(0);
  expect(proposed).toEqual(["applied", "second", "third", "second", "third"]);
  expect(lane.unanswered()).toEqual([]);
});

describe("writes of 1 MiB", () => {
  /** Returns a lane with `count` such writes, the sinks of those that it has sent, and the codes of those that have failed. */
  function laneWith(count: number, window = new AdaptiveWindow(LARGE_WRITES)) {
    const [sent, failed] = [[], []];
    const { lane, single } = leadingLane((_key, sink) => sent.push(sink), window);
    const sweep = (nowMs: number) => {
      window.sweep(nowMs);
      lane.sweep(nowMs);
    };
    const command = { type: "delete", keys: Array(1_024).fill("k".repeat(1_024)) };
    const sink = { reply() {}, fail: ({ code }) => failed.push(code) };
    for (let left = count; left > 0; left--)
      lane.add(new PendingRequest(lane, "write", shardId(0), command, null, DEADLINE_MS, sink));
    const answerAll = () => sent.splice(0).map((each) => each.answered(0, 1)).length;
    return { lane, single, sweep, sent, failed, answerAll };
  }

  test("are sent eight at a time, and fewer while responses are slow", () => {
    const { lane, sweep, answerAll } = laneWith(40);
    expect(lane.isBackedUp).toBe(true);
    let nowMs = 0;
    const windows = [10, 600, 600, 10, 10, 10].map((responseMs) => {
      for (const stepMs of [0, 1, responseMs]) sweep(nowMs + stepMs);
      nowMs += responseMs;
      return answerAll();
    });
    expect(windows).toEqual([8, 8, 4, 2, 3, 4]);
  });

  test("share their window with other shards, whose small writes pass", () => {
    const window = new AdaptiveWindow(LARGE_WRITES);
    const [first, second, idle] = [6, 6, 0].map((count) => laneWith(count, window));
    idle.single("small");
    expect([first, second, idle].map(({ sent }) => sent.length)).toEqual([6, 2, 1]);
  });

  test("go on if the earlier ones get no response, because those may wait for a later one", () => {
    const { sweep, sent } = laneWith(20);
    for (const nowMs of [0, 1_000]) sweep(nowMs);
    expect(sent).toHaveLength(12);
  });

  test("are refused unsent once they could no longer finish in time", () => {
    const { sweep, sent, failed } = laneWith(10);
    for (const nowMs of [4_000, 4_400]) sweep(nowMs);
    expect([sent.length, failed]).toEqual([8, ["CREMA_BUSY", "CREMA_BUSY"]]);
  });
});

/**
 * Requests on their way to another node, where the bytes are written straight into the frame that carries them.
 */
import { describe, expect, test } from "vitest";
import { LeaderTable } from "../../../src/fleet/cluster/leader-table.ts";
import { nodeId, shardId } from "../../../src/foundation/base/ids.ts";
import { ByteReader } from "../../../src/foundation/encoding/byte-reader.ts";
import { ByteWriter } from "../../../src/foundation/encoding/byte-writer.ts";
import type { Channel } from "../../../src/network/transport/channel.ts";
import type { AttemptSink } from "../../../src/requests/contracts/attempt.ts";
import { ShardService } from "../../../src/requests/replica/shard-service.ts";
import { Forwarding, type RequestEncoder } from "../../../src/requests/routing/forwarding.ts";
import { PendingRequest } from "../../../src/requests/routing/pending-request.ts";
import { decodeSessionOp } from "../../../src/storage/shard-codec/log-op-codec.ts";
import { encodeQuery } from "../../../src/storage/shard-codec/query-codec.ts";

/** A channel that keeps its frames. */
class KeepingChannel {
  readonly remote = { node: nodeId("00000000000000aa") };
  readonly frames: Uint8Array[] = [];
  readonly #writer = new ByteWriter();
  #begun = false;

  beginFrame(): ByteWriter {
    if (this.#begun) throw new Error("one frame at a time");
    this.#begun = true;
    return this.#writer;
  }

  endFrame(): void {
    this.frames.push(this.#writer.copy());
    this.cancelFrame();
  }

  cancelFrame(): void {
    this.#begun = false;
    this.#writer.reset();
  }
}

class NoShards {
  propose(): void {}
}

const ENCODER: RequestEncoder = { encode: (_request, to) => to.latin1("what is asked") };

function newRequest(failures: string[]): PendingRequest {
  const owner = {
    onReply: () => {},
    onAttemptFailed: (_request: PendingRequest, why: string) => failures.push(why),
  };
  const sink = { reply: () => {}, fail: () => {} };
  const query = { type: "get", key: "k" } as const;
  return new PendingRequest(owner, "read", shardId(3), null, query, Number.POSITIVE_INFINITY, sink);
}

describe("forwarding", () => {
  test("a request that cannot be written is taken back, and the next one leaves whole", () => {
    const kept = new KeepingChannel();
    const channel = kept as unknown as Channel;
    const forwarding = new Forwarding(new NoShards() as unknown as ShardService, new LeaderTable(() => {}), {
      nowMs: () => 0,
    });
    const failures: string[] = [];
    const broken: RequestEncoder = {
      encode: (_request, to) => {
        to.latin1("half of it");
        throw new RangeError("not for the wire");
      },
    };
    expect(() => forwarding.send(channel, newRequest(failures), broken)).toThrow("not for the wire");
    expect(kept.frames).toEqual([]);
    expect(forwarding.send(channel, newRequest(failures), ENCODER)).toBe(true);
    const [frame] = kept.frames;
    const reader = new ByteReader(frame as Uint8Array);
    expect([reader.varint(), reader.u8(), reader.varint(), reader.latin1()]).toEqual([
      1,
      1,
      3,
      "what is asked",
    ]);
    reader.expectEnd();
    forwarding.channelClosed(channel);
    expect(failures).toEqual(["unknown"]);
  });
});

test("a long list comes in parts, in their order, and is whole when it is told", () => {
  const kept = new KeepingChannel();
  const channel = Object.assign(kept, {
    isOpen: true,
    bufferedBytes: 0,
    terms: {},
    admits: () => true,
  }) as unknown as Channel;
  const items = Array.from({ length: 20_000 }, (_, n) => (n % 2 === 0 ? String(n) : n));
  const shards = { read: (_shard: unknown, _query: unknown, sink: AttemptSink) => sink.answered(items, 7) };
  const newForwarding = (): Forwarding =>
    new Forwarding(shards as unknown as ShardService, new LeaderTable(() => {}), { nowMs: () => 0 });
  const told: unknown[] = [];
  const owner = {
    onReply: (_request: PendingRequest, reply: unknown, index: number) => told.push(reply, index),
    onAttemptFailed: (_request: PendingRequest, why: string) => told.push(why),
  };
  const query = { type: "call", args: ["smembers", "k"] } as const;
  const sink = { reply: () => {}, fail: () => {} };
  const request = new PendingRequest(owner, "read", shardId(3), null, query, Number.POSITIVE_INFINITY, sink);
  const asking = newForwarding();
  asking.send(channel, request, { encode: (_request, to) => encodeQuery(to, query) });
  newForwarding().onRequestFrame(channel, kept.frames.splice(0)[0] as Uint8Array);
  expect(kept.frames.length).toBeGreaterThan(2);
  for (const frame of kept.frames) {
    expect(told).toEqual([]);
    asking.onResponseFrame(channel, frame);
  }
  expect(told).toEqual([items, 7]);
});

test("a node that has refused a write does not let the rest of its round overtake it", () => {
  const kept = new KeepingChannel();
  const channel = Object.assign(kept, {
    isOpen: true,
    bufferedBytes: 0,
    terms: {},
  }) as unknown as Channel;
  let isLeader = false;
  const applied: number[] = [];
  const propose = (_shard: unknown, bytes: Uint8Array, sink: AttemptSink) => {
    if (!isLeader) return sink.dropped("not-leader");
    applied.push(decodeSessionOp(new ByteReader(bytes)).sequence);
    sink.answered(1, 1);
  };
  const [origin, receiver] = [0, 1].map(
    () =>
      new Forwarding({ propose } as unknown as ShardService, new LeaderTable(() => {}), { nowMs: () => 0 }),
  );
  const outcomes: string[] = [];
  const owner = {
    onReply: () => outcomes.push("ok"),
    onAttemptFailed: (_request, why) => outcomes.push(why),
  };
  const send = (sequence: number, round: number) => {
    const command = { type: "persist", key: "k" } as const;
    const request = new PendingRequest(owner, "write", shardId(0), command, null, 0, null, {
      session: 1,
      sequence,
    });
    origin.send(channel, request, { round, encode: (each, to) => each.encode(to, 1) });
    receiver.onRequestFrame(channel, kept.frames.pop());
    origin.onResponseFrame(channel, kept.frames.pop());
  };
  send(1, 7);
  isLeader = true;
  send(2, 7);
  send(1, 8);
  send(2, 8);
  expect(outcomes).toEqual(["not-leader", "out-of-order", "ok", "ok"]);
  expect(applied).toEqual([1, 2]);
});

test("a leader applies a commit that it knows of before it answers a forwarded local read", () => {
  const raft = { applied: 7, commit: 8, lastIndex: 8, configuration: { voters: [] } };
  const [readAt, deferred] = [[], []];
  const group = { isLeader: true, isDirty: true, raft, guard: {} };
  const shards = new ShardService({ get: () => group }, { defer: (work) => deferred.push(work) });
  const read = () =>
    shards.read(shardId(3), { type: "get", key: "k" }, { dropped: () => readAt.push(raft.applied) }, "local");
  read();
  raft.applied = 8;
  for (const work of deferred.splice(0)) work();
  read();
  expect(readAt).toEqual([8, 8]);
});

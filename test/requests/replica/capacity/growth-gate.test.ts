import { describe, expect, it, vi } from "vitest";
import { LateSinks } from "../../../../src/consensus/host/late-sinks.ts";
import { logIndex, nodeId, shardId } from "../../../../src/foundation/base/ids.ts";
import { LateResult } from "../../../../src/foundation/base/late-result.ts";
import { DEFAULT_NODE_OPTIONS, type NodeOptions } from "../../../../src/foundation/config/options.ts";
import { ByteWriter } from "../../../../src/foundation/encoding/byte-writer.ts";
import type { AttemptSink } from "../../../../src/requests/contracts/attempt.ts";
import { CapacityLimits } from "../../../../src/requests/replica/capacity/capacity-limits.ts";
import { GrowthGate } from "../../../../src/requests/replica/capacity/growth-gate.ts";
import { MemoryHeadroom } from "../../../../src/requests/replica/capacity/memory-headroom.ts";
import { ShardMachine } from "../../../../src/requests/replica/shard-machine.ts";
import { Write } from "../../../../src/requests/replica/write.ts";
import type { LogOp } from "../../../../src/storage/shard/log-op.ts";
import { encodeSessionOp } from "../../../../src/storage/shard-codec/log-op-codec.ts";
import { BOOT, NODE, outside, setCommand } from "../../../storage/shard/shard-driver.ts";

const SHARD = shardId(2);
const SINK: AttemptSink = { answered: () => {}, dropped: () => {} };

/** A gate before a shard that holds "known", on a node that holds `held`. */
class World {
  nowMs = 0;
  readonly held = { bytes: 0, entries: 0, heapBytes: 0, replicaCount: 1 };
  readonly gate: GrowthGate;
  readonly machine = new ShardMachine();

  constructor(options: Partial<NodeOptions>, memoryBytes: number | null = null) {
    const limits = new CapacityLimits({ ...DEFAULT_NODE_OPTIONS, evictionPolicy: "lru", ...options });
    const bounds = memoryBytes === null ? null : { heapBytes: memoryBytes, allBytes: memoryBytes };
    this.gate = new GrowthGate(limits, this.held, new MemoryHeadroom(bounds, this.held), () => this.nowMs);
    const open = outside({ type: "open-session", node: NODE, boot: BOOT });
    const set = { session: 1, sequence: 1, lowWater: 1, command: setCommand("known", "12345") };
    this.machine.cache.apply(logIndex(1), 0, [open, set]);
  }

  admit(command: LogOp): AttemptSink | null {
    const writer = new ByteWriter(64);
    encodeSessionOp(writer, { session: 1, sequence: 2, lowWater: 1, command });
    const admitted = this.gate.admit(new Write(SHARD, this.machine.cache, writer.view(), 0), SINK);
    return admitted === "capacity" ? null : admitted;
  }
}

describe("the gate", () => {
  it("keeps the outcomes of a batch apart if one comes later, and counts the batch until then", () => {
    const { gate, machine } = new World({ evictionPolicy: "none", maxEntries: 100 });
    const outcomes = [];
    let next = 0;
    const split = () => {
      const position = next++;
      return { ...SINK, answered: (reply) => outcomes.push([position, reply]) };
    };
    const batch = new Write(SHARD, machine.cache, new Uint8Array(60), 0);
    const admitted = gate.admitBatch(batch, 2, {
      ...SINK,
      split,
      answered: (reply) => split().answered(reply),
    });
    const late = new LateResult();
    const sinks = new LateSinks();
    sinks.answer([admitted, admitted], [late, "second"], 1);
    expect(gate.admitBatch(batch, 2, SINK)).toBeNull();
    late.settle("first");
    sinks.answerSettled(2);
    expect(outcomes).toEqual([
      [1, "second"],
      [0, "first"],
    ]);
    expect(gate.admitBatch(batch, 2, SINK)).not.toBeNull();
  });

  it("lets everything through, with the sink it came with, while there is room", () => {
    const world = new World({ maxEntries: 10 });
    expect(world.admit(setCommand("new", "1"))).toBe(SINK);
    expect(new World({}).admit(setCommand("new", "1"))).toBe(SINK);
  });

  it("refuses growth, and only growth, of a shard that another node asked to hold, until the hold is over", () => {
    const world = new World({});
    world.gate.hold(SHARD, NODE, 2_000);
    expect(world.admit(setCommand("new", "1"))).toBeNull();
    expect(world.admit(setCommand("known", "123456"))).toBeNull();
    expect(world.admit(setCommand("known", "54321"))).toBe(SINK);
    expect(world.admit({ type: "delete", keys: ["known"] })).toBe(SINK);
    world.nowMs = 2_000;
    expect(world.admit(setCommand("new", "1"))).toBe(SINK);
    expect(world.gate.counters.refusals).toBe(2);
  });

  it("lets a shard grow again as soon as all nodes that asked to hold it have room", () => {
    const world = new World({});
    const another = nodeId("00000000000000bb");
    for (const node of [NODE, another]) world.gate.hold(SHARD, node, 2_000);
    world.gate.release(SHARD, NODE);
    expect(world.admit(setCommand("new", "1"))).toBeNull();
    world.gate.release(SHARD, another);
    expect(world.admit(setCommand("new", "1"))).toBe(SINK);
  });

  it("refuses growth beyond the ceiling unless the write has waited for eviction", () => {
    const world = new World({ maxEntries: 100 });
    world.held.entries = 10_099;
    expect(world.admit(setCommand("new", "1"))).not.toBeNull();
    world.held.entries = 10_100;
    expect(world.admit(setCommand("new", "1"))).toBeNull();
    expect(world.admit(setCommand("known", "54321"))).toBe(SINK);
  });

  it.each(["lru", "none"] as const)(
    "refuses what the process cannot take, with what is under way, and tells of it (%s)",
    (evictionPolicy) => {
      const world = new World({ evictionPolicy }, 10_000);
      const full = vi.fn();
      world.gate.onFull = full;
      world.held.bytes = 8_000;
      expect(world.admit(setCommand("far from it", "1"))).toBe(SINK);
      world.held.bytes = 9_850;
      const first = world.admit(setCommand("a", "1"));
      const second = world.admit(setCommand("b", "1"));
      expect([first, second]).not.toContain(null);
      expect(full).not.toHaveBeenCalled();
      expect(world.admit(setCommand("c", "1"))).toBeNull();
      expect(full).toHaveBeenCalledOnce();
      expect(world.admit(setCommand("known", "54321"))).toBe(SINK);
      expect(world.admit({ type: "delete", keys: ["known"] })).toBe(SINK);
      first?.answered(1, 1);
      expect(world.admit(setCommand("c", "1"))).not.toBeNull();
    },
  );

  it("counts what is under way, where nothing is ever removed, until it is decided either way", () => {
    const world = new World({ maxEntries: 3, evictionPolicy: "none" });
    world.held.entries = 1;
    const first = world.admit(setCommand("a", "1"));
    const second = world.admit(setCommand("b", "1"));
    expect(world.admit(setCommand("c", "1"))).toBeNull();
    first?.dropped("busy");
    const third = world.admit(setCommand("c", "1"));
    expect(third).not.toBeNull();
    expect(world.admit(setCommand("d", "1"))).toBeNull();
    second?.answered(1, 1);
    third?.answered(1, 1);
    world.held.entries = 3;
    expect(world.admit(setCommand("d", "1"))).toBeNull();
    world.held.entries = 2;
    expect(world.admit(setCommand("d", "1"))).not.toBeNull();
  });
});

describe("the limits of an entry", () => {
  const MIB = 2 ** 20;
  const size = { accountedBytes: 1_000, entryCount: 10 };

  it("allow a shard what the node has left, and nothing while another node is full", () => {
    const world = new World({ maxMemoryBytes: 10 * MIB, maxEntries: 100, evictionPolicy: "none" });
    Object.assign(world.held, { bytes: 4 * MIB, entries: 30 });
    expect(world.gate.limitsOf(SHARD, size, 0)).toMatchObject({ bytesMax: 1_000 + 6 * MIB, keysMax: 80 });
    world.gate.hold(SHARD, NODE, 2_000);
    expect(world.gate.limitsOf(SHARD, size, 0)).toMatchObject({ bytesMax: 1_000, keysMax: 10 });
  });

  it("say how much of the reserve is in use, on this node or since the hold of another", () => {
    const world = new World({ maxMemoryBytes: 10 * MIB, maxEntries: 100, evictionPolicy: "none" });
    const excessAt = (shard, accountedBytes, entryCount) =>
      world.gate.limitsOf(shard, { accountedBytes, entryCount }, 0).excess;
    Object.assign(world.held, { bytes: 10 * MIB + 300, entries: 120 });
    expect(excessAt(SHARD, 100, 1)).toEqual({ bytes: 300, entries: 20 });

    Object.assign(world.held, { bytes: MIB, entries: 30 });
    const other = shardId(3);
    for (const shard of [SHARD, other]) {
      world.gate.hold(shard, NODE, 2_000);
      expect(excessAt(shard, 100, 1)).toBeUndefined();
    }
    expect(excessAt(SHARD, 300, 2)).toEqual({ bytes: 200, entries: 1 });
    world.gate.hold(other, NODE, 2_000);
    expect(excessAt(other, 400, 3)).toEqual({ bytes: 500, entries: 3 });
    world.gate.release(SHARD, NODE);
    expect(excessAt(other, 400, 3)).toEqual({ bytes: 300, entries: 2 });
  });

  it("divide the memory of the process among the shards, and add what is expected until it is decided", () => {
    const world = new World({}, 160 * MIB);
    world.held.replicaCount = 16;
    const allowed = () => world.gate.limitsOf(SHARD, size, 0).bytesMax - size.accountedBytes;
    expect(allowed()).toBe(10 * MIB);
    const sink = world.gate.expect(SHARD, 50 * MIB, SINK);
    expect(allowed()).toBe(60 * MIB);
    sink.dropped("not-leader");
    expect(allowed()).toBe(10 * MIB);
  });
});

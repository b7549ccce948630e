/**
 * Values that are kept in the program that reads them: on clients and nodes of a virtual cluster, and on a source whose answers and changes come
 * in the order that a test says.
 */
import { beforeAll, describe, expect, test } from "vitest";
import { shardId } from "../../../../src/foundation/base/ids.ts";
import { STALE_MS_MAX } from "../../../../src/foundation/base/staleness.ts";
import { ShardMap } from "../../../../src/foundation/sharding/shard-map.ts";
import type { StoredValue } from "../../../../src/library/api/cache-values.ts";
import type { WatchedSource } from "../../../../src/library/api/data-source.ts";
import type { Namespace } from "../../../../src/library/api/namespace.ts";
import { NearCache } from "../../../../src/library/api/near/near-cache.ts";
import type { ClusterClient } from "../../../../src/library/client/cluster-client.ts";
import type { Change } from "../../../../src/storage/shard/change.ts";
import { binaryFromText } from "../../../../src/storage/shard-codec/binary-text.ts";
import type { ChangeSink } from "../../../../src/streams/changes/watches.ts";
import { connected } from "../../../support/virtual-client.ts";
import { VirtualCluster, type VirtualMember } from "../../../support/virtual-cluster.ts";
import { SharedCache } from "../shared-cache.ts";

describe("a near cache", () => {
  const cluster = new VirtualCluster(31);
  const settle = <T>(work: Promise<T>): Promise<T> => cluster.settle(work, 60_000);
  let source: ClusterClient;
  let client: SharedCache;
  let near: Namespace<unknown>;
  let other: SharedCache;

  beforeAll(async () => {
    cluster.start(1, [], { shards: 4 });
    for (const machine of [2, 3, 4]) cluster.start(machine, [1]);
    expect(await cluster.until(() => cluster.ready && cluster.settledWith(3), 60_000)).toBe(true);
    source = await connected(cluster, 8);
    client = new SharedCache(source);
    other = new SharedCache(await connected(cluster, 9));
    near = client.namespace("near", { near: {} });
    // The first read loads it, which takes real time, and is over within a turn when it is there.
    await import("lru-cache");
    // The stream begins with the first read.
    const first = near.get("first");
    await new Promise(setImmediate);
    await settle(first);
    await cluster.run(100);
  });

  const asked = async (read: () => Promise<unknown>): Promise<readonly [unknown, number]> => {
    const before = source.router.counters.reads;
    const found = await settle(read());
    return [found, source.router.counters.reads - before];
  };

  test("asks the cluster once for a key, also for one that does not exist", async () => {
    await settle(other.namespace("near").put("a", { n: [1] }));
    expect(await asked(() => Promise.all([near.get("a"), near.get("a")]))).toEqual([
      [{ n: [1] }, { n: [1] }],
      1,
    ]);
    expect(await asked(() => near.get("a"))).toEqual([{ n: [1] }, 0]);
    expect(near.peek("a")).toEqual({ n: [1] });
    expect(Object.isFrozen((near.peek("a") as { n: number[] }).n)).toBe(true);
    expect(await asked(() => near.get("none"))).toEqual([null, 1]);
    expect(await asked(() => near.get("none"))).toEqual([null, 0]);
    expect(near.nearStats).toMatchObject({ entries: 2, bytes: expect.any(Number) });
  });

  test("is notified of a write that was in flight at its first use", async () => {
    const { cache } = await connected(cluster, 30);
    const writing = cache.put("near:early", "value");
    const notified = [];
    cache.writeListeners.add((key) => notified.push(key));
    await settle(writing);
    expect(notified).toEqual(["near:early"]);
  });

  test("forgets what somebody else changes", async () => {
    await settle(near.getMany(["b", "c"]));
    await settle(other.transaction([{ type: "put", key: "near:b", value: "1" }]));
    await cluster.run(20);
    expect(await asked(() => near.get("b"))).toEqual(["1", 1]);
    expect(await asked(() => near.get("c"))).toEqual([null, 0]);
    await settle(other.clear());
    await cluster.run(20);
    expect(await asked(() => near.get("b"))).toEqual([null, 1]);
    await settle(other.put("near:b", "short", { ttlMs: 500 }));
    await cluster.run(20);
    expect(await asked(() => near.get("b"))).toEqual(["short", 1]);
    await cluster.run(600);
    expect(await asked(() => near.get("b"))).toEqual([null, 1]);
  });

  test("never hides what was written through the same client", async () => {
    const writes: (readonly [() => Promise<unknown>, unknown])[] = [
      [() => near.put("own", 1), 1],
      [() => client.put("near:own", "2"), "2"],
      [() => client.transaction([{ type: "increment", key: "near:own" }]), "3"],
      [() => near.delete("own"), null],
      [() => near.setMany([["own", "5"]]), "5"],
      [() => client.clear(), null],
    ];
    for (const [write, expected] of writes) {
      await settle(near.get("own"));
      // In the same turn as the acknowledgement: no change can have come.
      expect(await settle(write().then(() => near.get("own")))).toBe(expected);
    }
  });

  test("is not used while its stream is interrupted, or silent for too long", async () => {
    await settle(near.put("cut", "old"));
    expect(await settle(near.get("cut"))).toBe("old");
    for (const { address } of cluster.members) cluster.network.partition(cluster.address(8), address);
    await settle(other.put("near:cut", "new"));
    const cutAtMs = cluster.clock.nowMs();
    // It cannot know yet.
    expect(near.peek("cut")).toBe("old");
    expect(await cluster.until(() => near.peek("cut") === undefined, STALE_MS_MAX)).toBe(true);
    expect(cluster.clock.nowMs() - cutAtMs).toBeLessThanOrEqual(STALE_MS_MAX);
    cluster.network.heal();
    expect(await settle(near.get("cut"))).toBe("new");
    await cluster.run(5_000);
    expect(await settle(near.get("cut"))).toBe("new");
    expect(await asked(() => near.get("cut"))).toEqual(["new", 0]);
  });

  test("is used for as long as the leaders confirm its stream", async () => {
    await settle(near.get("long"));
    const misses = near.nearStats?.misses;
    for (let second = 0; second < 20; second++) {
      await cluster.run(1_000);
      near.peek("long");
    }
    expect(near.nearStats?.misses).toBe(misses);
    expect(near.peek("long")).toBeNull();
  });

  test("of a node keeps what its own replica tells", async () => {
    const { node } = cluster.members[1] as VirtualMember;
    const values = new SharedCache(node).namespace<unknown>("near", { near: { ttlMs: 1_000 } });
    const keys = Array.from({ length: 40 }, (_, at) => `n${at}`);
    await settle(other.namespace("near").setMany(keys.map((key) => [key, key])));
    await settle(values.getMany(keys));
    await settle(values.getMany(keys));
    expect(keys.map((key) => values.peek(key))).toEqual(keys);
    await settle(other.namespace("near").setMany(keys.map((key) => [key, 1])));
    await cluster.run(20);
    expect(await settle(values.getMany(keys))).toEqual(keys.map(() => 1));
    const { hits } = values.nearStats ?? { hits: 0 };
    await cluster.run(1_001);
    await settle(values.get("n0"));
    expect(values.nearStats?.hits).toBe(hits);
  });

  test("holds no more than it may, and belongs to whoever asks for the same", async () => {
    const small = client.namespace<string>("small", { near: { maxEntries: 3 } });
    // What is read before the stream has begun is not kept.
    for (let round = 0; round < 2; round++) await settle(small.getMany(["1", "2", "3", "4"]));
    expect(small.nearStats?.entries).toBe(3);
    expect(client.namespace("small", { near: { maxEntries: 3 } }).nearStats?.misses).toBe(8);
    const light = client.namespace<string>("light", { near: { maxBytes: 100 } });
    await settle(
      light.setMany([
        ["1", "x".repeat(60)],
        ["2", "x".repeat(60)],
        ["3", "x".repeat(200)],
      ]),
    );
    for (let round = 0; round < 2; round++) await settle(light.getMany(["1", "2", "3"]));
    expect(light.nearStats).toMatchObject({ entries: 1, bytes: 67 });
    expect(client.namespace("off").nearStats).toBeNull();
    for (const wrong of [{ maxEntries: 0 }, { maxBytes: 1.5 }, { ttlMs: 0 }])
      expect(() => client.namespace("x", { near: wrong })).toThrow(RangeError);
    expect(() => client.namespace("x", { near: { size: 1 } as object })).toThrow(TypeError);
  });
});

/** Answers reads when the test says so. */
class SlowSource {
  readonly answers: ((stored: StoredValue | null) => void)[] = [];
  readonly sinks: ChangeSink[] = [];
  readonly source: WatchedSource = {
    cache: {
      writeListeners: new Set(),
      lookUp: () => new Promise((resolve) => this.answers.push(resolve)),
      lookUpHere: () => undefined,
    },
    clock: { nowMs: () => 0, setTimer: () => ({ cancel: () => {} }) },
    router: { shardMap: new ShardMap({ shardCount: 1 }, () => 0), shardOf: () => shardId(0), read: () => {} },
    watches: {
      flowTo: (sink) => {
        this.sinks.push(sink);
        sink.sourceChanged?.(shardId(0), "elsewhere");
        return { started: Promise.resolve(), isLive: () => true, isCurrent: () => true, end: () => {} };
      },
    },
  };
  readonly near = new NearCache(
    () => this.source,
    "n:",
    (_key, bytes) => new TextDecoder().decode(bytes),
    {},
  );

  /** Begins a read of `a`, and waits until it has been sent. */
  async read(): Promise<{ answer(version: number): Promise<string | null> }> {
    const sent = this.answers.length;
    const reading = this.near.read("a");
    await expect.poll(() => this.answers.length).toBe(sent + 1);
    return {
      answer: async (version) => {
        this.answers[sent]?.({ bytes: new TextEncoder().encode(`v${version}`), version, ttlMs: null });
        return (await reading).value;
      },
    };
  }

  change(change: Partial<Change>): void {
    this.sinks
      .at(-1)
      ?.changed({ type: "put", key: binaryFromText("n:a"), value: "", revision: 0, ...change }, shardId(0));
  }
}

describe("a value that is being read", () => {
  const interruptions: Record<string, (slow: SlowSource) => void> = {
    "its key changes": (slow) => slow.change({ revision: 7 }),
    "its shard is emptied": (slow) => slow.change({ type: "clear", key: "", revision: 7 }),
    "its key is written here": ({ source }) =>
      source.cache.writeListeners.forEach((tell) => void tell("n:a")),
    "the stream is interrupted": ({ sinks }) => {
      sinks[0]?.sourceChanged?.(shardId(0), "nowhere");
      sinks[0]?.sourceChanged?.(shardId(0), "elsewhere");
    },
    "the stream ends": ({ sinks }) => sinks[0]?.ended(),
  };
  test.each(Object.keys(interruptions))("while %s is answered and not kept", async (what) => {
    const slow = new SlowSource();
    const reading = await slow.read();
    interruptions[what]?.(slow);
    expect(await reading.answer(6)).toBe("v6");
    expect(slow.near.look("a")).toBeUndefined();
    const next = await slow.read();
    expect(await next.answer(7)).toBe("v7");
    expect(slow.near.look("a")?.value).toBe("v7");
  });

  test("is kept when it holds the change, whether that was told before or after", async () => {
    const slow = new SlowSource();
    const reading = await slow.read();
    slow.change({ revision: 7 });
    expect(await reading.answer(7)).toBe("v7");
    slow.change({ revision: 7 });
    expect(slow.near.look("a")?.value).toBe("v7");
    slow.change({ revision: 8 });
    expect(slow.near.look("a")).toBeUndefined();
  });
});

/** Every change of a cluster, as nodes tell their clients of them, in virtual time. */
// @tier main-compute
import { describe, expect, test } from "vitest";
import type { ShardId } from "../../../src/foundation/base/ids.ts";
import { STALE_MS_MAX } from "../../../src/foundation/base/staleness.ts";
import { CATCH_UP_MS, ChangeTap } from "../../../src/streams/changes/change-tap.ts";
import { VirtualCluster, type VirtualMember } from "../../support/virtual-cluster.ts";

async function openCluster(
  copies = 1,
  machines = 2,
): Promise<{ cluster: VirtualCluster; members: readonly VirtualMember[] }> {
  const cluster = new VirtualCluster(5);
  cluster.start(1, [], { shards: 4, replicationFactor: copies });
  expect(await cluster.until(() => cluster.ready, 10_000)).toBe(true);
  for (let machine = 2; machine <= machines; machine++) cluster.start(machine, [1]);
  expect(await cluster.until(() => cluster.ready && cluster.settledWith(copies), 60_000)).toBe(true);
  return { cluster, members: cluster.members };
}

function listen(tap: ChangeTap): { readonly told: string[]; readonly started: Promise<void> } {
  const told: string[] = [];
  const listener = {
    changed: ({ type, key }: { readonly type: string; readonly key: string }) =>
      void told.push(`${type} ${key}`),
    missed: () => void told.push("missed"),
  };
  return { told, started: new Promise((resolve) => tap.follow(listener, resolve)) };
}

describe("who follows all changes", () => {
  test("hears of those of shards that other nodes hold, and of a break", async () => {
    const { cluster, members } = await openCluster();
    const [first, second] = members as [VirtualMember, VirtualMember];
    const tap = new ChangeTap(() => second.node, second.clock);
    const { told, started } = listen(tap);
    await cluster.settle(started);
    const keys = Array.from({ length: 20 }, (_, n) => `key:${n}`);
    for (const key of keys) await cluster.settle(first.node.cache.put(key, "v"));
    await cluster.run(500);
    expect([...told].sort()).toEqual(keys.map((key) => `put ${key}`).sort());
    told.length = 0;
    second.node.watches.bar("for a moment");
    expect(told).toEqual(["missed"]);
    second.node.watches.bar(null);
    expect(await cluster.until(() => told.length === 2, 5_000)).toBe(true);
    await cluster.settle(first.node.cache.put("key:0", "w"));
    await cluster.run(500);
    expect(told).toEqual(["missed", "missed", "put key:0"]);
    tap.close();
  });

  test("hears of new keys and expiries wherever they are, if it wants to", async () => {
    const { cluster, members } = await openCluster();
    const [first, second] = members as [VirtualMember, VirtualMember];
    const tap = new ChangeTap(() => second.node, second.clock);
    const noted: string[] = [];
    const listener = {
      changed: () => {},
      missed: () => {},
      noted: (key: string, note: string) => void noted.push(`${note} ${key}`),
    };
    await cluster.settle(new Promise<void>((resolve) => tap.follow(listener, resolve)));
    const keys = Array.from({ length: 20 }, (_, n) => `key:${n}`);
    for (const key of keys) await cluster.settle(first.node.cache.put(key, "v", { ttlMs: 60_000 }));
    await cluster.run(500);
    expect([...noted].sort()).toEqual(keys.flatMap((key) => [`expire ${key}`, `new ${key}`]).sort());
    tap.close();
  });
});

describe("who catches up with a shard", () => {
  const catchUp = (tap: ChangeTap, shard: ShardId): Promise<boolean> =>
    new Promise((resolve) => tap.catchUp(shard, resolve));

  test("has heard what was written through its node, whether that leads the shard, follows or lacks it", async () => {
    const { cluster, members } = await openCluster(3, 5);
    for (const { node, clock } of members) {
      const tap = new ChangeTap(() => node, clock);
      const { told, started } = listen(tap);
      await cluster.settle(started);
      for (let n = 0; n < 12; n++) {
        const key = `key:${n}`;
        const shard = node.router.shardOf(key);
        // Also where nothing has changed since it listens.
        expect(await cluster.settle(catchUp(tap, shard))).toBe(true);
        const heard = node.cache.put(key, "v").then(async () => [await catchUp(tap, shard), told.at(-1)]);
        expect(await cluster.settle(heard)).toEqual([true, `put ${key}`]);
      }
      tap.close();
    }
  });

  test("is told in time that the changes do not come", async () => {
    const { cluster, members } = await openCluster();
    const [first, second] = members as [VirtualMember, VirtualMember];
    const tap = new ChangeTap(() => second.node, second.clock);
    await cluster.settle(listen(tap).started);
    const elsewhere = cluster.leaders().indexOf(first.node.nodeId) as ShardId;
    cluster.kill(first);
    expect(await cluster.settle(catchUp(tap, elsewhere), CATCH_UP_MS + 100)).toBe(false);
    tap.close();
  });
});

describe("a listener that needs proof", () => {
  test.each([3, 1])(
    "with %i copies hears of a partition in time, and of nothing while all is well",
    async (copies) => {
      const { cluster, members } = await openCluster(copies, 3);
      const [cut, ...others] = members as [VirtualMember, VirtualMember];
      const tap = new ChangeTap(() => cut.node, cut.clock);
      const { told } = listen(tap);
      let missed = 0;
      const listener = { needsProof: true, changed: () => {}, missed: () => void missed++ };
      await cluster.settle(new Promise<void>((resolve) => tap.follow(listener, resolve)));
      for (let n = 0; n < 100; n++) {
        await cluster.settle(others[0].node.cache.put(`key:${n}`, "v"));
        await cluster.run(120);
      }
      expect(missed).toBe(0);
      for (const other of others) cluster.network.partition(cut.address, other.address);
      await cluster.run(STALE_MS_MAX);
      expect(missed).toBe(1);
      expect(told).not.toContain("missed");
      for (const other of others) cluster.network.heal(cut.address, other.address);
      await cluster.run(15_000);
      const healed = missed;
      await cluster.run(2 * STALE_MS_MAX);
      expect(missed).toBe(healed);
      tap.close();
    },
  );
});

/** What DEBUG does to the replicas of a node, in virtual time. */
import { expect, test } from "vitest";
import { shardId } from "../../../src/foundation/base/ids.ts";
import { reloadReplicas } from "../../../src/requests/replica/reload.ts";
import { VirtualCluster, type VirtualMember } from "../../support/virtual-cluster.ts";

async function openNode(): Promise<{ cluster: VirtualCluster; member: VirtualMember }> {
  const cluster = new VirtualCluster(7);
  cluster.start(1, [], { shards: 2, replicationFactor: 1 });
  expect(await cluster.until(() => cluster.ready, 10_000)).toBe(true);
  const [member] = cluster.members;
  if (member === undefined) throw new Error("no member");
  return { cluster, member };
}

function keysIn({ node }: VirtualMember): number {
  return [0, 1].reduce((sum, shard) => sum + (node.shards.machine(shardId(shard))?.cache.entryCount ?? 0), 0);
}

test("a node goes on with replicas that it has read again", async () => {
  const { cluster, member } = await openNode();
  const { cache, clock, groups, shards } = member.node;
  for (let at = 0; at < 10; at++) await cluster.settle(cache.put(`k${at}`, `v${at}`));
  const before = [0, 1].map((shard) => shards.machine(shardId(shard))?.cache);
  expect(await reloadReplicas(groups, clock)).toBeNull();
  const after = [0, 1].map((shard) => shards.machine(shardId(shard))?.cache);
  expect(after.map((machine) => machine?.digest())).toEqual(before.map((machine) => machine?.digest()));
  expect(after.some((machine, shard) => machine === before[shard])).toBe(false);
  await cluster.settle(cache.put("k0", "new"));
  expect(await cluster.settle(cache.consistentGet("k0"))).toBe("new");
  expect(await cluster.settle(cache.consistentGet("k9"))).toBe("v9");
});

test("a node that is to read its replicas again waits for the end of a transaction", async () => {
  const { cluster, member } = await openNode();
  const { clock, groups, router, shards } = member.node;
  const keys = [0, 1].map(
    (shard) => `k${[...Array(50).keys()].find((at) => router.shardOf(`k${at}`) === shard)}`,
  );
  const steps = keys.map((key) => ({
    shard: router.shardOf(key),
    command: { type: "increment", key, by: 1 } as const,
    query: null,
  }));
  const isUnderWay = (): boolean =>
    [0, 1].some((shard) => shards.machine(shardId(shard))?.cache.hasTransactions === true);
  const answered = new Promise((reply, fail) => router.transact(steps, [], 5_000, { reply, fail }));
  expect(await cluster.until(isUnderWay, 1_000)).toBe(true);
  expect(await cluster.settle(reloadReplicas(groups, clock))).toBeNull();
  expect(await cluster.settle(answered)).toEqual([1, 1]);
  expect(isUnderWay()).toBe(false);
});

test("a node can be told to leave expired keys until somebody asks for them", async () => {
  const { cluster, member } = await openNode();
  const { cache, shards } = member.node;
  shards.expiresByItself = false;
  await cluster.settle(cache.put("a", "v", { ttlMs: 100 }));
  await cluster.settle(cache.put("b", "v", { ttlMs: 100 }));
  await cluster.run(1_000);
  expect(keysIn(member)).toBe(2);
  expect(await cluster.settle(cache.consistentGet("a"))).toBeNull();
  expect(keysIn(member)).toBe(1);
  shards.expiresByItself = true;
  await cluster.run(1_000);
  expect(keysIn(member)).toBe(0);
});

test("a node with a disk takes checkpoints when it is told to", async () => {
  const cluster = new VirtualCluster(9);
  const { node } = await cluster.startDurable(1, [], { shards: 2 });
  expect(await cluster.until(() => cluster.ready, 10_000)).toBe(true);
  await cluster.settle(node.cache.put("a", "v"));
  await cluster.run(1_000);
  const before = node.groups.counters.checkpoints;
  for (const group of node.groups.groups()) group.takeCheckpoint();
  await cluster.run(1_000);
  const taken = node.groups.counters.checkpoints - before;
  expect(taken).toBeGreaterThan(0);
  // Nothing has come since.
  for (const group of node.groups.groups()) group.takeCheckpoint();
  await cluster.run(1_000);
  expect(node.groups.counters.checkpoints - before).toBe(taken);
});

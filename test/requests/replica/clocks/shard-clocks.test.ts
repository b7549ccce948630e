/** Expiry times on whole clusters. The scenario `downtime` covers restarts with wrong wall clocks. */
import { expect, test } from "vitest";
import { promisedReply } from "../../../../src/requests/contracts/promised-reply.ts";
import { reloadReplicas } from "../../../../src/requests/replica/reload.ts";
import type { LogOp } from "../../../../src/storage/shard/log-op.ts";
import type { Reply } from "../../../../src/storage/shard/reply.ts";
import { setCommand } from "../../../storage/shard/shard-driver.ts";
import { VirtualCluster, type VirtualMember } from "../../../support/virtual-cluster.ts";

const KEYS = Array.from({ length: 12 }, (_, at) => `key:${at}`);

async function fleet(seed: number): Promise<[VirtualCluster, VirtualMember, VirtualMember, VirtualMember]> {
  const cluster = new VirtualCluster(seed);
  for (const number of [1, 2, 3]) cluster.start(number, number === 1 ? [] : [1], { shards: 3 });
  expect(await cluster.until(() => cluster.ready && cluster.settledWith(3), 60_000)).toBe(true);
  return [cluster, ...(cluster.members as [VirtualMember, VirtualMember, VirtualMember])];
}

test("the time that a shard was idle still counts under its next leader", async () => {
  const [cluster, first, { node }] = await fleet(1);
  await cluster.settle(Promise.all(KEYS.map((key) => node.cache.put(key, "v", { ttlMs: 60_000 }))));
  await cluster.run(30_000);
  cluster.kill(first);
  await cluster.run(10_000);
  for (const key of KEYS) {
    const ttlMs = (await cluster.settle(node.cache.getVersioned(key)))?.ttlMs;
    expect(ttlMs).toBeLessThan(20_200);
    expect(ttlMs).toBeGreaterThan(19_000);
  }
});

test("without a majority, reads of any age show a key until its TTL is over and then hide it", async () => {
  const [cluster, first, second, { node }] = await fleet(2);
  await cluster.settle(Promise.all(KEYS.map((key) => node.cache.put(key, "v", { ttlMs: 5_000 }))));
  await cluster.run(500);
  for (const member of [first, second]) cluster.kill(member);
  await cluster.run(4_000);
  const readAll = () =>
    cluster.settle(Promise.all(KEYS.map((key) => node.cache.get(key, { allowStale: true }))));
  expect(await readAll()).toEqual(KEYS.map(() => "v"));
  await cluster.run(1_000);
  expect(await readAll()).toEqual(KEYS.map(() => null));
  for (const key of KEYS) {
    expect(node.shards.readNow(node.router.shardOf(key), { type: "count" }, "stale")).toBe(0);
  }
});

test("an absolute expiry time is reported and compared exactly, after a rename and a snapshot, on every node", async () => {
  const [cluster, { node }] = await fleet(3);
  const shard = node.router.shardOf("{k}");
  const write = (command: LogOp): Promise<Reply> =>
    cluster.settle(promisedReply((sink) => node.router.write(shard, command, 5_000, sink)));
  const momentMs = 4_000_000_000_123;
  await write(setCommand("{k}old", "v", { ttlMs: 60_000, momentMs }));
  await write({ type: "rename", from: "{k}old", to: "{k}", onlyIfAbsent: false });
  await cluster.run(500);
  for (const { node } of cluster.members) {
    expect(await reloadReplicas(node.groups, node.clock)).toBeNull();
    expect(node.shards.readNow(shard, { type: "expiry", key: "{k}" }, "stale")).toEqual([momentMs]);
  }
  // The TTLs contradict the moments, as they do when a command is delayed.
  const expire = { type: "expire", key: "{k}", condition: "if-later" } as const;
  expect(await write({ ...expire, ttlMs: 70_000, momentMs })).toBe(0);
  expect(await write({ ...expire, ttlMs: 50_000, momentMs, condition: "if-earlier" })).toBe(0);
  expect(await write({ ...expire, ttlMs: 50_000, momentMs: momentMs + 1 })).toBe(1);
});

test("a relative TTL has one expiry time on all nodes", async () => {
  const [cluster, { node }] = await fleet(4);
  const sentMs = node.clock.wallMs();
  await cluster.settle(node.cache.put("k", "v", { ttlMs: 60_000 }));
  await cluster.run(500);
  const moments = cluster.members.flatMap(
    ({ node }) =>
      node.shards.readNow(node.router.shardOf("k"), { type: "expiry", key: "k" }, "stale") as number[],
  );
  expect(new Set(moments).size).toBe(1);
  expect(Math.abs(Number(moments[0]) - sentMs - 60_000)).toBeLessThan(100);
});

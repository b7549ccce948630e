/** A leader refuses a write that has been sent before. Its lane retries it, so nothing that follows may be decided first. */
// @tier main-compute
import { expect, test } from "vitest";
import { groupOfShard, shardId } from "../../../src/foundation/base/ids.ts";
import { VirtualCluster } from "../../support/virtual-cluster.ts";

const OPTIONS = { timeoutMs: 30_000 };
const SHARD = groupOfShard(shardId(0));

async function openCluster(options = {}) {
  const cluster = new VirtualCluster(66);
  for (const number of [1, 2, 3])
    await cluster.startDurable(number, number === 1 ? [] : [1], { shards: 1, ...options });
  expect(await cluster.until(() => cluster.ready && cluster.settledWith(3), 60_000)).toBe(true);
  await cluster.run(5_000);
  const leader = cluster.members.find(({ node }) => node.nodeId === cluster.leaderOf(SHARD));
  const follower = cluster.members.find((member) => member !== leader);
  for (const { node } of [leader, follower]) await cluster.settle(node.cache.put("old", "1"));
  return { cluster, leader, follower };
}

/** Requests for the key `new` that show whether an earlier write has created it. */
const LATER = [
  ["read", async (cache) => (await cache.getVersioned("new", OPTIONS)) !== null],
  ["deletion", (cache) => cache.delete("new", OPTIONS)],
];

/** Pipelines a write and `later`, whose first attempts are lost with their connection. */
async function sendTwice({ cluster, leader, follower }, later) {
  const { cache } = follower.node;
  cluster.network.stallStreams(leader.address, follower.address);
  const calls = Promise.all([cache.put("new", "1", OPTIONS), later(cache)]);
  await cluster.run(10);
  cluster.network.breakStreams(leader.address, follower.address, "reset");
  cluster.network.heal();
  await cluster.run(2_000);
  return { sawWrite: async () => (await cluster.settle(calls))[1] };
}

function setDiskSpace({ cluster }, isShort) {
  for (const { node } of cluster.members) node.standing.spaceChanged(isShort ? "nearly full" : null, true);
}

test.each(LATER)("a %s waits for a resent write that is refused at the memory limit", async (_, later) => {
  const fleet = await openCluster({ maxEntries: 1, evictionPolicy: "none" });
  const { sawWrite } = await sendTwice(fleet, later);
  await fleet.cluster.settle(fleet.leader.node.cache.delete("old"));
  expect(await sawWrite()).toBe(true);
});

test.each(LATER)("a %s waits for a resent write that is refused for lack of disk space", async (_, later) => {
  const fleet = await openCluster();
  setDiskSpace(fleet, true);
  await fleet.cluster.run(10_000);
  expect(fleet.cluster.leaderOf(SHARD)).toBe(fleet.leader.node.nodeId);
  const { sawWrite } = await sendTwice(fleet, later);
  setDiskSpace(fleet, false);
  expect(await sawWrite()).toBe(true);
});

test.each(["leader", "follower"])(
  "a read of the %s waits for a deletion that was held while the leader looked for a successor",
  async (role) => {
    const fleet = await openCluster();
    const { cache } = fleet[role].node;
    setDiskSpace(fleet, true);
    const calls = Promise.all([cache.delete("old"), cache.getVersioned("old")]);
    expect(await fleet.cluster.settle(calls)).toEqual([true, null]);
  },
);

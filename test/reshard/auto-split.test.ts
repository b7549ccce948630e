import { expect, test } from "vitest";
import { VirtualCluster } from "../support/virtual-cluster.ts";
import { expectKeys, fleet } from "./split-fleet.ts";

const AUTO = { shards: "auto", splitAfterMs: 2_000, splitSizeBytes: 1024 * 1024 };
const logged = (cluster, text) =>
  cluster.members.flatMap(({ log }) => log.filter((line) => line.includes(text)));

/** Three durable members that have `options` each, in a cluster that was founded with two shards. */
async function restarted(seed, options) {
  const cluster = new VirtualCluster(seed);
  const founder = await cluster.startDurable(1, [], { shards: 2 });
  for (const machine of [2, 3]) await cluster.startDurable(machine, [1], options[machine - 1]);
  await cluster.run(5_000);
  cluster.kill(founder);
  const { node } = await cluster.startDurable(1, [2], options[0]);
  return { cluster, node, shards: () => node.control.map?.shardCount };
}

test("a cluster splits when its data has grown, but not for one hash tag", async () => {
  const { cluster, node } = await fleet(1, { machines: 1, options: AUTO });
  const put = async (prefix, count) => {
    for (let at = 0; at < count; at++)
      await cluster.settle(node.cache.put(`${prefix}${at}`, "x".repeat(100_000)));
    await cluster.run(10_000);
  };
  await put("{tag}", 250);
  expect(node.control.map.shardCount).toBe(16);
  await put("spread", 250);
  expect(node.control.map.shardCount).toBe(32);
  expect(logged(cluster, "into 32 shards automatically: most shards hold more than 1.0 MiB")).toHaveLength(1);
  await expectKeys(cluster, 500);
});

test("nothing splits until every member has the option, and then only up to the lowest limit", async () => {
  const { cluster, node, shards } = await restarted(2, [AUTO, AUTO, AUTO]);
  // The members have stayed too briefly for a split so far.
  const manual = await cluster.startDurable(4, [2], {});
  await cluster.run(15_000);
  expect(shards()).toBe(2);
  expect(logged(cluster, `member ${manual.node.nodeId} does not have --shards auto`)).not.toEqual([]);
  expect((await cluster.settle(node.view.status())).differences).toMatchObject([{ name: "--shards auto" }]);
  cluster.kill(manual);
  await cluster.startDurable(4, [2], { ...AUTO, shardsMax: 4 });
  await cluster.run(15_000);
  expect(shards()).toBe(4);
  expect(logged(cluster, "not splitting into 8 shards automatically: --shards-max is 4")).toHaveLength(1);
});

test("paused rebalancing and a paused split hold automatic splits back", async () => {
  const slow = { ...AUTO, splitAfterMs: 15_000 };
  const { cluster, node, shards } = await restarted(3, [slow, slow, slow]);
  await cluster.run(3_000);
  await cluster.settle(node.rebalancing.setPaused(true));
  await cluster.run(20_000);
  expect(shards()).toBe(2);
  const paused = {
    type: "set-shard-target",
    target: 4,
    isPaused: true,
    mapVersion: node.control.map.version,
  };
  await cluster.settle(node.control.system.propose(paused, 5_000));
  await cluster.settle(node.rebalancing.setPaused(false));
  await cluster.run(20_000);
  expect(node.control.map).toMatchObject({ shardCount: 2, split: { target: 4, isPaused: true } });
  await cluster.settle(node.resharding.setSplitPaused(false));
  expect(await cluster.until(() => shards() === 8, 20_000)).toBe(true);
});

test("nothing splits before the upgrade is finished", async () => {
  const cluster = new VirtualCluster(4);
  const old = await cluster.startDurable(1, [], { shards: 1 }, { speaks: { min: 1, max: 2 } });
  await cluster.run(5_000);
  cluster.kill(old);
  const { node } = await cluster.startDurable(1, [], AUTO);
  await cluster.run(10_000);
  expect(node.control.map).toMatchObject({ shardCount: 1, clusterVersion: 2 });
  expect(logged(cluster, "run 'crema upgrade' first")).toHaveLength(1);
  await cluster.settle(node.control.upgrade.run(5_000));
  expect(await cluster.until(() => node.control.map.shardCount === 2, 10_000)).toBe(true);
});

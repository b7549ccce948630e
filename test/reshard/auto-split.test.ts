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

test("the founder's flag applies to members without one, and outlives the founder", async () => {
  const cluster = new VirtualCluster(5);
  const founder = cluster.start(1, [], AUTO);
  const limits = { splitAfterMs: AUTO.splitAfterMs };
  for (const machine of [2, 3, 4]) cluster.start(machine, [1], machine === 4 ? limits : {});
  await cluster.until(() => cluster.ready, 30_000);
  const { node } = cluster.members[1];
  expect((await cluster.settle(node.view.status())).differences).toBeUndefined();
  await cluster.settle(founder.node.leave(async () => {}));
  cluster.kill(founder);
  for (let machine = 5; machine <= 10; machine++) cluster.start(machine, [2]);
  expect(await cluster.until(() => node.control.map.shardCount === 32, 30_000)).toBe(true);
});

test("reshard turns automatic splits on, and a number ends them whatever the flags say", async () => {
  const { cluster, node, split } = await fleet(6, { options: { splitAfterMs: 2_000, shardsMax: 4 } });
  const status = () => cluster.settle(node.resharding.status());
  await cluster.settle(node.resharding.plan({ shards: "auto" }));
  await cluster.run(10_000);
  expect(await status()).toMatchObject({ shardCount: 2, autoShards: false });
  await split("auto");
  await cluster.run(15_000);
  await expect(split(3)).rejects.toMatchObject({ code: "CREMA_RESHARD_REFUSED" });
  expect(await status()).toMatchObject({ shardCount: 4, autoShards: true });
  await expectKeys(cluster);

  const flagged = await fleet(7, { options: AUTO });
  await flagged.split(16);
  for (let machine = 4; machine <= 9; machine++) await flagged.start(machine);
  await flagged.cluster.run(15_000);
  expect(await flagged.cluster.settle(flagged.node.resharding.status())).toMatchObject({
    shardCount: 16,
    autoShards: false,
  });
});

test.each([
  ["at cluster version 4", { min: 1, max: 4 }],
  ["without its founder's flag", undefined],
])(
  "%s, a cluster splits once every member has the flag, and only up to the lowest limit",
  async (_, speaks) => {
    const cluster = new VirtualCluster(2);
    const founder = await cluster.startDurable(1, [], { shards: 2 }, { speaks });
    const { node } = await cluster.startDurable(2, [1], AUTO);
    await cluster.startDurable(3, [1], AUTO);
    await cluster.startDurable(4, [1], { ...AUTO, shardsMax: 4 });
    await cluster.run(15_000);
    expect(node.control.map.shardCount).toBe(2);
    expect((await cluster.settle(node.view.status())).differences).toContainEqual(
      expect.objectContaining({ name: "--shards auto" }),
    );
    await cluster.settle(founder.node.leave(async () => {}));
    cluster.kill(founder);
    await cluster.run(15_000);
    expect(node.control.map.shardCount).toBe(4);
    expect(logged(cluster, "not splitting into 8 shards automatically: --shards-max is 4")).toHaveLength(1);
    const { obstacles } = await cluster.settle(node.resharding.plan({ shards: "auto" }));
    expect(obstacles).toEqual(speaks === undefined ? [] : [expect.stringContaining("crema upgrade")]);
  },
);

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

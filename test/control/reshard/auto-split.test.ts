import { expect, test } from "vitest";
import { VolatileLogStore } from "../../../src/consensus/host/volatile-log-store.ts";
import { VirtualCluster } from "../../support/virtual-cluster.ts";
import { expectKeys, fleet } from "./split-fleet.ts";

const MIB = 1024 * 1024;
const AUTO = { shards: "auto", splitAfterMs: 2_000, splitSizeBytes: MIB };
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

/** Six machines with 2 MiB each, and `count` values of 10 KB written through the first. */
async function small(seed, options) {
  const found = await fleet(seed, { machines: 6, options: { maxMemoryBytes: 2 * MIB, ...options } });
  const load = async (count) => {
    for (let at = 0; at < count; at++)
      await found.cluster.settle(found.node.cache.put(`bulk-${at}`, "x".repeat(10_000)));
  };
  return { ...found, load };
}

test("a cluster begins with one shard and splits for size, but not again for one hash tag", async () => {
  const { cluster, node } = await fleet(1, { machines: 1, options: AUTO });
  expect(node.control.map.shardCount).toBe(1);
  const put = async (prefix, count) => {
    for (let at = 0; at < count; at++)
      await cluster.settle(node.cache.put(`${prefix}${at}`, "x".repeat(10_000)));
    await cluster.run(10_000);
  };
  await put("{tag}", 150);
  await put("{tag}more", 300);
  expect(node.control.map.shardCount).toBe(2);
  await put("spread", 300);
  expect(node.control.map.shardCount).toBe(4);
  expect(logged(cluster, "into 4 shards automatically: most shards hold more than 1.0 MiB")).toHaveLength(1);
  await expectKeys(cluster, 750);
});

test.each(["none", "lru"])(
  "a bulk load with policy %s fills all machines, and loses nothing",
  async (evictionPolicy) => {
    const { cluster, node, load } = await small(8, { shards: "auto", evictionPolicy });
    expect(node.control.map.shardCount).toBe(1);
    await load(330);
    expect(logged(cluster, "into 2 shards automatically: the data takes")).toHaveLength(1);
    await expectKeys(cluster, 330);
  },
);

test("writes are paced only for a while if no split comes", async () => {
  const { cluster, load } = await small(9, { shards: "auto", shardsMax: 1, evictionPolicy: "none" });
  await expect(load(330)).rejects.toMatchObject({ code: "CREMA_CAPACITY" });
  expect(logged(cluster, "not splitting into 2 shards automatically: --shards-max is 1")).toHaveLength(1);
});

test("the status suggests automatic splits once they would pay", async () => {
  const { cluster, node, load, split } = await small(10, { shards: 1 });
  const suggested = async () => (await cluster.settle(node.view.status())).suggestedSplit;
  expect(await suggested()).toBeUndefined();
  await load(130);
  expect(await suggested()).toMatch(/^the data takes 6\d % of the memory that one shard can use/);
  await split("auto");
  expect(await cluster.until(() => node.control.map.shardCount === 2, 10_000)).toBe(true);
  expect(await suggested()).toBeUndefined();
});

test("the founder's flag applies to members without one, and outlives the founder", async () => {
  const cluster = new VirtualCluster(5);
  const founder = cluster.start(1, [], { shards: "auto", shardsMin: 2 });
  for (const machine of [2, 3, 4]) cluster.start(machine, [1]);
  await cluster.until(() => cluster.ready, 30_000);
  const { node } = cluster.members[1];
  expect(node.control.map).toMatchObject({ shardCount: 2 });
  expect((await cluster.settle(node.view.status())).differences).toBeUndefined();
  await cluster.settle(founder.node.leave(async () => {}));
  cluster.kill(founder);
  cluster.start(5, [2], { shardsMin: 8 });
  expect(await cluster.until(() => node.control.map.shardCount === 8, 30_000)).toBe(true);
});

test("the founder's --shards-min outlives it", async () => {
  const cluster = new VirtualCluster(12);
  const founder = cluster.start(1, [], { ...AUTO, shardsMin: 4 });
  for (const machine of [2, 3, 4]) cluster.start(machine, [1], { splitAfterMs: 1_000 });
  await cluster.until(() => cluster.ready, 30_000);
  await cluster.settle(founder.node.leave(async () => {}));
  cluster.kill(founder);
  await cluster.run(20_000);
  expect(cluster.members[1].node.control.map).toMatchObject({ shardCount: 4 });
});

test("a shard with several hash tags splits for memory, and one with a single tag does not", async () => {
  for (const tags of [["a"], ["a", "b", "c", "d"]]) {
    const { cluster, node } = await small(13, { shards: "auto" });
    for (let at = 0; at < 140; at++)
      await cluster.settle(node.cache.put(`{${tags[at % tags.length]}}${at}`, "x".repeat(10_000)));
    await cluster.run(10_000);
    const fullest = Math.max(...cluster.members.map((member) => member.node.capacity.usedShare));
    if (tags.length === 1) expect(node.control.map.shardCount).toBe(1);
    else expect(fullest).toBeLessThan(0.4);
  }
});

test("pacing delays growth alone, and keeps the order of a node's writes", async () => {
  const { cluster, node, load } = await small(14, { shards: "auto", shardsMax: 1 });
  await load(110);
  await cluster.run(500);
  const leader = cluster.members.find((member) => member.node.shards.group(0)?.isLeader).node;
  const other = cluster.members.find((member) => member.node !== node && member.node !== leader).node;
  await cluster.settle(other.cache.put("other", "1"));
  const done = [];
  const burst = Array.from({ length: 30 }, (_, at) => node.cache.put(`burst-${at}`, "x".repeat(10_000)));
  const removal = node.cache.delete("burst-29").finally(() => done.push("removal"));
  await cluster.until(() => leader.capacity.gate.counters.delays > 0, 1_000);
  expect(leader.capacity.gate.counters.delays).toBeGreaterThan(0);
  const beganMs = cluster.clock.nowMs();
  await cluster.settle(other.cache.put("other", "2"));
  expect(cluster.clock.nowMs() - beganMs).toBeLessThan(50);
  expect(done).toEqual([]);
  await cluster.settle(Promise.all([...burst, removal]), 30_000);
  expect(await cluster.settle(node.cache.consistentGet("burst-29"))).toBeNull();
});

test("reshard turns automatic splits on, and a number ends them whatever the flags say", async () => {
  const { cluster, node, split } = await fleet(6, { options: { shardsMin: 4 } });
  const status = () => cluster.settle(node.resharding.status());
  await cluster.settle(node.resharding.plan({ shards: "auto" }));
  await cluster.run(5_000);
  expect(await status()).toMatchObject({ shardCount: 2, autoShards: false });
  await split("auto");
  await cluster.run(5_000);
  await expect(split(3)).rejects.toMatchObject({ code: "CREMA_RESHARD_REFUSED" });
  expect(await status()).toMatchObject({ shardCount: 4, autoShards: true });
  await expectKeys(cluster);

  const flagged = await fleet(7, { options: AUTO });
  await flagged.split(2);
  flagged.cluster.start(4, [1], { ...AUTO, shardsMin: 8 });
  await flagged.cluster.run(10_000);
  expect(await flagged.cluster.settle(flagged.node.resharding.status())).toMatchObject({
    shardCount: 2,
    autoShards: false,
  });
});

test.each([
  ["spread writes", (at) => [`key-${at}`], 2],
  ["one hot key", () => ["hot"], 1],
  ["commands that would span shards", (at) => [0, 1, 2, 3].map((part) => `key-${at}-${part}`), 1],
])("a saturated leader with %s", async (_, keysOf, shards) => {
  const cluster = new VirtualCluster(11);
  for (let machine = 1; machine <= 6; machine++) {
    const busyMs = () => {
      const { node } = cluster.members[machine - 1] ?? {};
      return (node?.shards.group(0)?.isLeader ? 1 : 0.3) * (node?.clock.nowMs() ?? 0);
    };
    cluster.start(machine, machine === 1 ? [] : [1], AUTO, { store: new VolatileLogStore(), busyMs });
  }
  await cluster.until(() => cluster.ready, 30_000);
  const { node } = cluster.members[0];
  for (let at = 0; at < 600; at++) {
    const command = { type: "delete", keys: keysOf(at) };
    const shard = node.router.shardOf(command.keys[0]);
    await cluster.settle(
      new Promise((reply, fail) => node.router.write(shard, command, 5_000, { reply, fail })),
    );
    await cluster.run(10);
  }
  expect(node.control.map.shardCount).toBe(shards);
  expect(logged(cluster, "a leader is saturated")).toHaveLength(shards - 1);
});

test("without its founder's flag, a cluster splits once every member has the flag, and only up to the lowest limit", async () => {
  const cluster = new VirtualCluster(2);
  const founder = await cluster.startDurable(1, [], { shards: 2 });
  const { node } = await cluster.startDurable(2, [1], { ...AUTO, shardsMin: 8 });
  await cluster.startDurable(3, [1], AUTO);
  await cluster.startDurable(4, [1], { ...AUTO, shardsMax: 4 });
  await cluster.run(15_000);
  expect(node.control.map.shardCount).toBe(2);
  await cluster.settle(founder.node.leave(async () => {}));
  cluster.kill(founder);
  await cluster.run(15_000);
  expect(node.control.map.shardCount).toBe(4);
  expect(logged(cluster, "not splitting into 8 shards automatically: --shards-max is 4")).toHaveLength(1);
  const { obstacles } = await cluster.settle(node.resharding.plan({ shards: "auto" }));
  expect(obstacles).toEqual([]);
});

test("paused rebalancing and a paused split hold automatic splits back", async () => {
  const { cluster, node, shards } = await restarted(3, Array(3).fill({ ...AUTO, shardsMin: 2 }));
  await cluster.run(3_000);
  await cluster.settle(node.rebalancing.setPaused(true));
  await cluster.startDurable(4, [1], { ...AUTO, shardsMin: 8 });
  await cluster.run(10_000);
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

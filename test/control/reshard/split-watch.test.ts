import { expect, test } from "vitest";
import { refuseLoss } from "../../../src/control/node/lifecycle/leave-check.ts";
import { troublesIn } from "../../../src/control/status/health/status-problems.ts";
import { fleet } from "./split-fleet.ts";

/** Starts a split whose doubling cannot end, because no leader proposes to split its shard. */
async function stalledDoubling(seed) {
  const { cluster, node, split, start } = await fleet(seed, { machines: 5 });
  for (const member of cluster.living) member.node.shards.reshard = () => {};
  await split(4, { wait: false });
  await cluster.until(() => cluster.living.every((each) => each.node.control.map.shardCount === 4), 10_000);
  await cluster.run(1_000);
  return { cluster, node, start };
}

test("every node reports each step of a split, and stays ready without a warning", async () => {
  const { cluster, node } = await fleet(1, { machines: 5 });
  // Moves for balance would follow the split, with elections of their own.
  await cluster.settle(node.rebalancing.setPaused(true));
  const routine = ["leader-changed", "configuration-changed", "map-changed"];
  const heard = cluster.living.map((member) => {
    const events = [];
    member.node.events.add((event) => routine.includes(event.type) || events.push(event));
    return events;
  });
  const reasons = new Set();
  const watching = cluster.until(() => {
    for (const member of cluster.living) reasons.add(member.node.notReadyReason());
    return heard.every((events) => events.at(-1)?.type === "split-completed");
  }, 30_000);
  const splitting = node.resharding.run({ shards: 8 }, { wait: false });
  expect(await watching).toBe(true);
  await splitting;
  await cluster.run(20_000);
  expect([...reasons]).toEqual([null]);
  for (const events of heard)
    expect(events).toEqual([
      { type: "split-started", target: 8 },
      { type: "shards-doubled", shardCount: 4, target: 8 },
      { type: "shards-doubled", shardCount: 8, target: 8 },
      { type: "split-completed", shardCount: 8 },
    ]);
  expect(node.metrics().gauges).toMatchObject({ cluster_shards: 8, split_target_shards: 0 });
});

test("new shards without a leader are no problem at first, and a problem if that lasts", async () => {
  const { cluster, node, start } = await stalledDoubling(2);
  const status = await cluster.settle(node.view.status());
  expect(status.split).toEqual({ target: 4, paused: false });
  expect(troublesIn(status)).toEqual([]);
  expect(cluster.ready).toBe(true);
  expect(node.metrics().gauges).toMatchObject({ shards_without_leader: 0, split_target_shards: 4 });
  expect(await cluster.settle(node.view.unsafeToStopReason())).not.toBeNull();
  const holder = node.control.map.shards[3].wanted.find((member) => member !== node.nodeId);
  await cluster.settle(refuseLoss(node, holder));

  for (const machine of [6, 7, 8]) start(machine);
  await cluster.run(15_000);
  const { shards } = await cluster.settle(node.rebalancing.status());
  expect(shards).toMatchObject({ paused: 0, stuck: 0 });
  expect(shards.waiting).toBeGreaterThan(0);
  expect(node.notReadyReason()).toBe("no leader known for 2 of 4 shards");
  expect(troublesIn(await cluster.settle(node.view.status()))).toEqual(["2 of 4 shards: no leader"]);
});

test("a node that restarts does not report a split that it has missed", async () => {
  const { cluster, split, start } = await fleet(3, { durable: true });
  await split(4, { wait: false });
  cluster.kill(cluster.members[2]);
  await cluster.run(10_000);
  expect(cluster.living[0].node.control.map.shardCount).toBe(4);
  const types = [];
  (await start(3)).node.events.add(({ type }) => types.push(type));
  await cluster.run(10_000);
  expect(types).toContain("ready");
  expect(types.filter((type) => /split|doubled/.test(type))).toEqual([]);
});

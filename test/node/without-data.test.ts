/** Members of weight 0 in upgrades and recoveries. The simulator's scenarios cover their ordinary life. In virtual time. */
import { expect, test } from "vitest";
import { findMember } from "../../src/cluster/cluster-map.ts";
import { VirtualCluster } from "../support/virtual-cluster.ts";

const replicasOn = ({ node }) => [...node.groups.groups()].length;

test("a member that restarts with weight 0 keeps its replicas until the upgrade, and until another member can take them", async () => {
  const cluster = new VirtualCluster(3);
  const before = await cluster.startDurable(1, [], { shards: 1 }, { speaks: { min: 1, max: 4 } });
  await cluster.until(() => cluster.ready, 10_000);
  await cluster.settle(before.node.cache.put("key", "kept"));
  cluster.kill(before);
  const member = await cluster.startDurable(1, [], { weight: 0 });
  const { node } = member;
  await cluster.run(3_000);
  expect(node.problems()).toEqual([expect.stringContaining("'crema upgrade'")]);

  await cluster.settle(node.control.upgrade.run(5_000));
  expect(await cluster.until(() => findMember(node.control.map, node.nodeId).weight === 0, 3_000)).toBe(true);
  expect(node.problems()).toEqual([expect.stringContaining("keeps its replicas until a member")]);
  expect(await cluster.settle(node.cache.consistentGet("key"))).toBe("kept");

  await cluster.startDurable(2, [1]);
  expect(await cluster.until(() => replicasOn(member) === 0 && cluster.ready, 15_000)).toBe(true);
  expect([node.problems(), await cluster.settle(node.cache.consistentGet("key"))]).toEqual([[], "kept"]);
});

test("a recovery puts nothing on members of weight 0, and does not wait for one that has just died", async () => {
  const cluster = new VirtualCluster(4);
  const holders = [1, 2, 3].map((machine) =>
    cluster.start(machine, machine === 1 ? [] : [1], { shards: 4, replicationFactor: 1 }),
  );
  const [coordinator, victim] = [4, 5].map((machine) => cluster.start(machine, [1], { weight: 0 }));
  await cluster.until(() => cluster.ready, 20_000);
  await cluster.run(3_000);
  for (const member of holders.slice(1)) cluster.kill(member);
  await cluster.run(10_000);
  const { recovery } = coordinator.node.control;
  const { lost, steps } = await cluster.settle(recovery.plan());
  expect(steps.some(({ lastIndex }) => lastIndex === 0)).toBe(true);

  cluster.kill(victim);
  await cluster.settle(recovery.run(lost));
  expect(await cluster.until(() => cluster.ready, 10_000)).toBe(true);
  expect([replicasOn(holders[0]), replicasOn(coordinator)]).toEqual([5, 0]);
});

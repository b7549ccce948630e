/** Members of weight 0 in upgrades and recoveries. The simulator's scenarios cover their ordinary life. In virtual time. */

import { expect, test, vi } from "vitest";
import { NodeSupervisor } from "../../../src/control/node/lifecycle/node-supervisor.ts";
import { keyspacesOf } from "../../../src/control/node/node-keyspaces.ts";
import { findMember } from "../../../src/fleet/cluster/cluster-map.ts";
import { failingTexts } from "../../../src/servers/admin/problems.ts";
import { readEventual } from "../../../src/streams/backup/eventual-pages.ts";
import { VirtualCluster } from "../../support/virtual-cluster.ts";

const replicasOn = ({ node }) => [...node.groups.groups()].length;

test("a member that restarts with weight 0 keeps its replicas until another member can take them", async () => {
  const cluster = new VirtualCluster(3);
  const before = await cluster.startDurable(1, [], { shards: 1 });
  await cluster.until(() => cluster.ready, 10_000);
  await cluster.settle(before.node.cache.put("key", "kept"));
  cluster.kill(before);
  const member = await cluster.startDurable(1, [], { weight: 0 });
  const { node } = member;
  await cluster.run(3_000);
  expect(await cluster.until(() => findMember(node.control.map, node.nodeId).weight === 0, 3_000)).toBe(true);
  expect(failingTexts(node.ownProblems.list())).toEqual([
    expect.stringContaining("keeps its replicas until a member"),
  ]);
  expect(await cluster.settle(node.cache.consistentGet("key"))).toBe("kept");

  await cluster.startDurable(2, [1]);
  expect(await cluster.until(() => replicasOn(member) === 0 && cluster.ready, 15_000)).toBe(true);
  expect([
    failingTexts(node.ownProblems.list()),
    await cluster.settle(node.cache.consistentGet("key")),
  ]).toEqual([[], "kept"]);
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
  const knowsDeaths = ({ node }) => node.gossip.livingCount === cluster.living.length;
  expect(await cluster.until(() => cluster.living.every(knowsDeaths), 30_000)).toBe(true);
  const { recovery } = coordinator.node.control;
  const { lost, steps } = await cluster.settle(recovery.plan());
  expect(steps.some(({ lastIndex }) => lastIndex === 0)).toBe(true);

  cluster.kill(victim);
  await cluster.settle(recovery.run(lost));
  expect(await cluster.until(() => cluster.ready, 10_000)).toBe(true);
  expect([replicasOn(holders[0]), replicasOn(coordinator)]).toEqual([5, 0]);
});

test("a backup through a member of weight 0 has the eventual keyspaces, wherever their records are", async () => {
  const cluster = new VirtualCluster(5);
  for (const machine of [1, 2]) cluster.start(machine, machine === 1 ? [] : [1], { shards: 1 });
  const { node } = cluster.start(3, [1], { weight: 0 });
  await cluster.until(() => cluster.ready, 20_000);
  const keyspaces = keyspacesOf(() => node);
  const entries = Array.from({ length: 20 }, (_, at) => [`key${at}`, "value"]);
  await cluster.settle(keyspaces.create("single", { replicas: 1 }));
  for (const name of ["single", "everywhere"]) await cluster.settle(keyspaces.putMany(name, entries, 0, {}));
  await cluster.run(6_000);
  const read = async () => {
    const records = [];
    for await (const item of readEventual(node)) records.push(...item.records);
    return records.filter(({ record }) => record.value === "value");
  };
  expect(await cluster.settle(read())).toHaveLength(40);
  expect(node.eventual.replica.keys).toBe(0);
});

test("a member that was removed while it was cut off continues its watches without a gap, and its subscriptions", async () => {
  const cluster = new VirtualCluster(6);
  const holder = cluster.start(1, [], { shards: 2 }).node;
  for (const machine of [4, 5]) cluster.start(machine, [1]);
  const member = cluster.start(2, [1], { weight: 0 });
  const supervisor = new NodeSupervisor(member.node, {
    mayGoOn: () => true,
    open: () =>
      holder.cache.put("flag:a", "meanwhile").then(() => cluster.create(3, [1], { weight: 0 }).node),
    ...Object.fromEntries(["ending", "putAside", "begins", "failed", "log"].map((name) => [name, () => {}])),
  });
  await cluster.until(() => cluster.ready, 10_000);
  const [watch, news] = [member.node.watches.watch("flag:"), member.node.messageApi.subscribe("news", {})];
  const redisSubscriber = { hear: () => {}, missed: vi.fn() };
  member.node.messages.listen({ kind: "channel", name: "orders" }, redisSubscriber);
  await cluster.settle(Promise.all([watch.started, news.started]));

  for (const machine of [1, 4, 5]) cluster.network.partition(member.address, cluster.address(machine));
  expect(
    await cluster.until(() => findMember(holder.control.map, member.node.nodeId) === null, 120_000),
  ).toBe(true);
  cluster.network.heal();
  expect((await cluster.settle(watch.next())).value.value).toBe("meanwhile");
  expect(supervisor.node).not.toBe(member.node);
  expect(redisSubscriber.missed).toHaveBeenCalled();
  await cluster.run(2_000);
  await holder.messageApi.publish("news", "afterwards");
  expect((await cluster.settle(news.next())).value.message).toBe("afterwards");
});

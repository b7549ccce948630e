/** Stops of nodes with disks and `keepMajority`, while other nodes are down or stop too. */
import { expect, test } from "vitest";
import { VirtualCluster } from "../../../support/virtual-cluster.ts";

const OPTIONS = { shards: 2, keepMajority: true, deadGraceMs: 20_000, drainTimeoutMs: 5_000 };
const SEEDS = [1, 2, 3];

async function clusterOf(count: number) {
  const cluster = new VirtualCluster(count);
  const start = (machine: number) => cluster.startDurable(machine, SEEDS, OPTIONS);
  const members = [];
  for (let machine = 1; machine <= count; machine++) members.push(await start(machine));
  expect(await cluster.until(() => cluster.ready && cluster.settledWith(3), 60_000)).toBe(true);
  const stop = (member) => void member.node.stop(async () => {}).then(() => cluster.kill(member));
  const write = (member) => cluster.settle(member.node.cache.put("key", "value"));
  return { cluster, members, start, stop, write };
}

test("a second of three nodes serves beyond every timeout, and stops when the first has returned", async () => {
  const { cluster, members, start, stop, write } = await clusterOf(3);
  const [down, stopping, staying] = members;
  cluster.kill(down);
  stop(stopping);
  await cluster.run(60_000);
  await write(staying);
  expect(stopping.alive).toBe(true);
  expect(stopping.log.join("\n")).toContain("waiting with the stop until another member has caught up");
  await start(1);
  expect(await cluster.until(() => !stopping.alive, 30_000)).toBe(true);
  await write(staying);
});

test("a pause of the staying node does not end the wait", async () => {
  const { cluster, members, stop } = await clusterOf(3);
  const [down, stopping, staying] = members;
  cluster.kill(down);
  stop(stopping);
  await cluster.run(30_000);
  staying.clock.pause();
  await cluster.run(2_000);
  staying.clock.resume();
  await cluster.run(15_000);
  expect(stopping.alive).toBe(true);
});

test.each([
  ["the last node stops too", ({ stop }, _stopping, staying) => stop(staying)],
  ["the last node dies", ({ cluster }, _stopping, staying) => cluster.kill(staying)],
  ["the node is closed", (_fleet, { node }) => node.shutdown.limitDrain("while-peers-reachable")],
])("the wait ends when %s", async (_title, act) => {
  const fleet = await clusterOf(3);
  const [down, stopping, staying] = fleet.members;
  fleet.cluster.kill(down);
  fleet.stop(stopping);
  await fleet.cluster.run(10_000);
  expect(stopping.alive).toBe(true);
  act(fleet, stopping, staying);
  expect(await fleet.cluster.until(() => !stopping.alive, 40_000)).toBe(true);
});

test.each([
  ["one of three nodes", 3, [], [0]],
  ["all three nodes", 3, [], [0, 1, 2]],
  ["two of three nodes", 3, [], [0, 1]],
  ["one of four nodes, while another is down,", 4, [0], [1]],
])("a stop of %s needs nobody to return", async (_title, count, down, stopped) => {
  const { cluster, members, stop, write } = await clusterOf(count);
  for (const at of down) cluster.kill(members[at]);
  for (const at of stopped) stop(members[at]);
  expect(await cluster.until(() => stopped.every((at) => !members[at].alive), 15_000)).toBe(true);
  for (const member of cluster.living) await write(member);
});

/** Whole fleets in virtual time. The simulator's episode `slow-member` bounds latencies and moves. */
import { expect, test } from "vitest";
import { memberState, troublesIn } from "../../../src/control/status/health/status-problems.ts";
import { findImbalance } from "../../../src/sim/balance.ts";
import { SimulatedFleet } from "../../support/simulated-fleet.ts";

const led = ({ life }) => [...life.node.groups.groups()].filter(({ isLeader }) => isLeader).length;

async function balancedFleet(nodes, options = {}) {
  const fleet = new SimulatedFleet({ shards: 3, ...options });
  const machines = await fleet.add(nodes);
  await fleet.clock.runFor(6_000);
  await fleet.until(() => findImbalance(fleet) === null);
  return { fleet, machines };
}

test("status, metrics and events name a slow member and the cause, and no move is left open", async () => {
  const { fleet, machines } = await balancedFleet(3);
  const [slow, other] = machines;
  const status = () => fleet.result(other.life.node.view.status());
  const stateOfSlow = async () =>
    memberState((await status()).members.find(({ nodeId }) => nodeId === slow.life.node.nodeId));
  fleet.network.slowDown(slow.address, 150);
  await fleet.until(() => led(slow) === 0, 15_000);
  await fleet.clock.runFor(1_000);
  expect(await stateOfSlow()).toBe("slow link");
  expect(troublesIn(await status())).toEqual([expect.stringContaining("its network link is slower")]);
  expect(slow.life.node.metrics().gauges).toMatchObject({ slow_link: 1, slow_disk: 0, members_slow: 1 });
  expect(slow.life.node.metrics().gauges.delay_link_seconds).toBeCloseTo(0.3, 1);
  expect(other.life.node.metrics().gauges).toMatchObject({ slow_link: 0, members_slow: 1 });
  expect((await fleet.result(other.life.node.rebalancing.status())).moves).toEqual([]);

  fleet.network.heal();
  await fleet.until(() => slow.life.node.standing.slowness.isRecovering);
  await fleet.clock.runFor(1_000);
  expect(await stateOfSlow()).toBe("recovering");
  expect(troublesIn(await status())).toEqual([]);
  await fleet.until(() => led(slow) > 0, 10_000);
  expect(fleet.events.filter(({ type }) => type === "node-slow" || type === "node-responsive")).toMatchObject(
    [
      { type: "node-slow", cause: "link", machine: slow },
      { type: "node-responsive", machine: slow },
    ],
  );
});

test("a process that pauses now and then soon stays without leaderships, but one pause costs nothing", async () => {
  const { fleet, machines } = await balancedFleet(3);
  const ledBeforePauses = [];
  for (let pause = 0; pause < 6; pause++) {
    ledBeforePauses.push(led(machines[0]) > 0);
    fleet.pause(machines[0].life, 2_000);
    await fleet.clock.runFor(25_000);
  }
  expect(ledBeforePauses).toEqual([true, true, true, true, false, false]);
});

test("the equally slow replicas of a shard keep their leadership beside idle members", async () => {
  const { fleet, machines } = await balancedFleet(6, { shards: 1 });
  const holders = machines.filter(({ life }) => life.node.shards.group(0) !== undefined);
  const termOf = () => holders[0].life.node.shards.group(0).raft.term;
  const term = termOf();
  for (let second = 0; second < 20; second++)
    for (const { life } of holders) {
      fleet.pause(life, 250);
      await fleet.clock.runFor(333);
    }
  expect(fleet.events.filter(({ type }) => type === "node-slow")).toEqual([]);
  expect(termOf()).toBe(term);
});

test("the replica of a member that stays slow moves to a member that holds nothing", async () => {
  const { fleet, machines } = await balancedFleet(4, { shards: 1 });
  const holds = ({ life }) => life.node.shards.group(0) !== undefined;
  const slow = machines.find(holds);
  fleet.network.slowDown(slow.address, 150);
  await fleet.clock.runFor(20_000);
  expect(holds(slow)).toBe(true);
  await fleet.until(() => !holds(slow), 40_000);
  expect(machines.filter(holds)).toHaveLength(3);
});

test("of two machines the one that stalls becomes the standby", async () => {
  const { fleet, machines } = await balancedFleet(2);
  for (let pause = 0; pause < 8; pause++) {
    fleet.pause(machines[0].life, 400);
    await fleet.clock.runFor(1_000);
  }
  expect(machines.map(led)).toEqual([0, 4]);
  expect(machines[1].life.node.standing.slowness).toBeUndefined();
});

test.each([false, true])(
  "a member that avoids leadership votes, and leads only when it must (disks: %s)",
  async (durable) => {
    const { fleet, machines } = await balancedFleet(2, { durable });
    const [far] = await fleet.add(1, machines, { avoidLeadership: true });
    await fleet.until(() => findImbalance(fleet) === null);
    expect([...far.life.node.groups.groups()].map(({ raft }) => raft.configuration.voters.length)).toEqual([
      3, 3, 3, 3,
    ]);
    fleet.network.slowDown(far.address, 100);
    await fleet.until(() => far.life.node.standing.slowness !== undefined);
    await fleet.result(far.life.node.cache.put("key", "kept"));
    expect(troublesIn(await fleet.result(machines[0].life.node.view.status()))).toEqual([]);
    expect(led(far)).toBe(0);

    fleet.network.heal();
    await fleet.result(fleet.leave(machines[0].life));
    await fleet.until(() => led(machines[1]) === 4);
    await fleet.result(fleet.leave(machines[1].life));
    await fleet.until(() => led(far) === 4);
    expect(await fleet.result(far.life.node.cache.consistentGet("key"))).toBe("kept");
  },
);

test("with round trips of 120 ms, reads are answered and a full shard refuses writes clearly", async () => {
  const { fleet, machines } = await balancedFleet(3, { shards: 1, maxEntries: 2, evictionPolicy: "none" });
  for (const key of ["a", "b"]) await fleet.result(machines[0].life.node.cache.put(key, key));
  for (const { address } of machines) fleet.network.slowDown(address, 30);
  for (const { life } of machines) {
    expect(await fleet.result(life.node.cache.consistentGet("a"), 300)).toBe("a");
    const refused = life.node.cache.put("c", "c").catch((error) => error);
    expect(await fleet.result(refused, 1_000)).toMatchObject({ code: "CREMA_CAPACITY", ambiguous: false });
  }
});

/** Stops and starts that must keep every majority, and must not wait without need. */
import { expect, test } from "vitest";
import { isReady, SimulatedFleet } from "../../../support/simulated-fleet.ts";

const KEYS = Array.from({ length: 20 }, (_, at) => `key-${at}`);

async function filled(count: number, options = {}) {
  const fleet = new SimulatedFleet({ shards: 4, ...options });
  const machines = await fleet.add(count);
  await fleet.result(Promise.all(KEYS.map((key) => machines[0].life.node.cache.put(key, key))));
  const read = ({ life }) => fleet.result(Promise.all(KEYS.map((key) => life.node.cache.consistentGet(key))));
  /** Returns the time until all have exited. */
  const stop = (stopping) => {
    for (const { life } of stopping) void fleet.stop(life);
    return fleet.until(() => stopping.every(({ life }) => life === null));
  };
  return { fleet, machines, read, stop };
}

test("machines with disks that stop together hand their votes to those that stay", async () => {
  const { fleet, machines, read, stop } = await filled(3, { durable: true });
  const added = await fleet.add(3, machines);
  expect(await stop(machines)).toBeLessThan(15_000);
  expect(await read(added[0])).toEqual(KEYS);
});

test("two of three machines that stop together hand over to the third, and can return", async () => {
  const { fleet, machines, read, stop } = await filled(3, { durable: true });
  await stop(machines.slice(0, 2));
  expect(await read(machines[2])).toEqual(KEYS);
  for (const machine of machines.slice(0, 2)) fleet.start(machine, machines);
  await fleet.healthy();
  expect(await read(machines[0])).toEqual(KEYS);
});

test("three machines that are stopped one at a time keep their replicas, so any two can start again", async () => {
  const { fleet, machines, read, stop } = await filled(3, { durable: true });
  for (const machine of machines) {
    await stop([machine]);
    await fleet.clock.runFor(2_000);
  }
  for (const machine of machines.slice(0, 2)) fleet.start(machine, machines);
  await fleet.until(() => isReady(...machines.slice(0, 2)));
  expect(await read(machines[0])).toEqual(KEYS);
});

test("a stop beside a dead voter hands over its votes", async () => {
  const { fleet, machines, read, stop } = await filled(5, { durable: true, deadGraceMs: 600_000 });
  fleet.powerOff(machines[0]);
  await stop([machines[1]]);
  expect(await read(machines[2])).toEqual(KEYS);
});

test.each([
  ["one node", 1],
  ["the whole fleet", 5],
])("a stop of %s is quick and moves no replica", async (_, count) => {
  const { fleet, machines, read, stop } = await filled(5, { durable: true });
  const placement = () => machines[0].life.node.control.map.shards.map(({ wanted }) => wanted.toSorted());
  const before = placement();
  expect(await stop(machines.slice(0, count))).toBeLessThan(1_000);
  for (const machine of machines.slice(0, count)) fleet.start(machine, machines);
  await fleet.until(() => isReady(...machines), 8_000);
  expect([placement(), await read(machines[0])]).toEqual([before, KEYS]);
});

test("each node can be killed as soon as the replacement of the one before is ready", async () => {
  const { fleet, machines, read } = await filled(3);
  let added = null;
  for (const machine of machines) {
    fleet.powerOff(machine);
    added = fleet.addMachine();
    fleet.start(
      added,
      fleet.lives.map(({ host }) => host),
    );
    await fleet.until(() => isReady(added));
  }
  expect(await read(added)).toEqual(KEYS);
});

test("the deciding one of two machines hands over although gossip does not report its stop", async () => {
  const { fleet, machines, read, stop } = await filled(2, { durable: true });
  const [deciding, standby] = machines.toSorted((left) => (left.life.node.control.system.isLeader ? -1 : 1));
  fleet.network.muteDatagrams(deciding.address, standby.address, true);
  expect(await stop([deciding])).toBeLessThan(2_000);
  expect(await read(standby)).toEqual(KEYS);
});

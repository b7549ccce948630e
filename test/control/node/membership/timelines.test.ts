/** Machines that return after a forced recovery. */
import { expect, test } from "vitest";
import { isReady, SimulatedFleet } from "../../../support/simulated-fleet.ts";

const nodeOf = (machine) => machine.life.node;
const statusOf = (fleet, machine) => fleet.result(nodeOf(machine).view.status());

/** Forces a recovery on `machine`, as soon as gossip allows it. */
async function recover(fleet, machine): Promise<void> {
  await fleet.clock.runFor(20_000);
  const { recovery } = nodeOf(machine).control;
  await fleet.result(recovery.run((await fleet.result(recovery.plan())).lost));
  await fleet.until(() => isReady(machine));
}

/** A provider that lists the `machines()` that run. */
function providerOf(machines) {
  return { name: "platform", list: async () => machines().flatMap(({ life }) => life?.node.address ?? []) };
}

test("a stopped majority joins its successor, although no machine that it knew is left", async () => {
  const fleet = new SimulatedFleet({ durable: true });
  const [a, b, c] = await fleet.add(3);
  fleet.powerOff(a, b);
  await recover(fleet, c);
  const added = await fleet.add(2, [c]);
  await fleet.result(fleet.leave(c.life));
  await fleet.result(nodeOf(added[0]).cache.put("key", "after"));
  const since = fleet.events.length;
  for (const machine of [a, b]) fleet.start(machine, [a, b, added[1]]);
  const old = [a, b].map(nodeOf);
  await fleet.healthy();
  expect(old.map(({ control }) => control.map)).toEqual([null, null]);
  expect(await fleet.result(nodeOf(a).cache.consistentGet("key"))).toBe("after");
  expect(nodeOf(a).control.map.members).toHaveLength(4);
  expect(fleet.events.slice(since).map(({ type }) => type)).not.toContain("founded");
});

test("the later of two recoveries goes on, and the other side reports its writes", async () => {
  const fleet = new SimulatedFleet({ durable: true });
  const [a, b, c] = await fleet.add(3);
  fleet.powerOff(b, c);
  await recover(fleet, a);
  await fleet.result(nodeOf(a).cache.put("key", "earlier"));
  const { nodeId, router } = nodeOf(a);
  const shard = router.shardOf("key");
  fleet.powerOff(a);
  fleet.start(b, [a, b, c]);
  await recover(fleet, b);
  await fleet.result(nodeOf(b).cache.put("key", "later"));
  for (const machine of [a, c]) fleet.start(machine, [a, b, c]);
  await fleet.healthy();
  await fleet.clock.runFor(3_000);
  expect(await fleet.result(nodeOf(a).cache.consistentGet("key"))).toBe("later");
  const { discarded, recovery, problems } = await statusOf(fleet, c);
  const report = discarded.find((each) => each.nodeId === nodeId);
  expect(report).toMatchObject({ recoveryId: recovery.id, archived: true });
  expect(report.shards.some(([first, last]) => first <= shard && shard <= last)).toBe(true);
  expect(fleet.events).toContainEqual({ type: "writes-discarded", machine: a, ...report });
  expect(problems.join()).toContain(`that node ${nodeId}`);
});

test("machines that have only held elections since the fork report nothing", async () => {
  const fleet = new SimulatedFleet({ durable: true, shards: 4 });
  const [a, b, c] = await fleet.add(3);
  fleet.powerOff(c);
  await fleet.clock.runFor(4_000);
  fleet.powerOff(a, b);
  fleet.start(c, [a, b, c]);
  await recover(fleet, c);
  for (const machine of [a, b]) fleet.start(machine, [a, b, c]);
  await fleet.healthy();
  expect(fleet.events.filter(({ type }) => type === "writes-discarded")).toEqual([]);
});

test("two sides that serve in memory become one when the network heals", async () => {
  const fleet = new SimulatedFleet();
  const [a, b, c] = await fleet.add(3);
  for (const { address } of [b, c]) fleet.network.partition(a.address, address);
  await recover(fleet, a);
  await fleet.result(
    Promise.all([nodeOf(a).cache.put("key", "recovered"), nodeOf(b).cache.put("key", "old")]),
  );
  fleet.network.heal();
  await fleet.until(() => nodeOf(a).control.map.members.length === 3);
  await fleet.healthy();
  await fleet.clock.runFor(3_000);
  expect(await fleet.result(nodeOf(b).cache.consistentGet("key"))).toBe("recovered");
  expect((await statusOf(fleet, a)).discarded).toContainEqual(expect.objectContaining({ archived: false }));
});

test.each([
  ["dead addresses", () => Promise.resolve([{ host: "10.9.9.9", port: 7946 }]), 8_000],
  ["a provider that hangs", () => new Promise(() => {}), 40_000],
])("a majority returns from a power loss by itself, despite %s", async (_, list, limitMs) => {
  const fleet = new SimulatedFleet({ durable: true });
  const [a, b, c] = await fleet.add(3);
  await fleet.result(nodeOf(a).cache.put("key", "kept"));
  fleet.powerOff(a, b, c);
  for (const machine of [a, b]) fleet.start(machine, [], { provider: { name: "platform", list } });
  await fleet.until(() => isReady(a, b), limitMs);
  expect(await fleet.result(nodeOf(b).cache.consistentGet("key"))).toBe("kept");
});

test("a provider's silence about machines that it never listed is no evidence, and the status says so", async () => {
  const fleet = new SimulatedFleet({ autoRecoverMs: 3_000 });
  const [a, b] = await fleet.add(2);
  const c = fleet.addMachine();
  fleet.start(c, [a], { provider: providerOf(() => [c]), trustSeedProvider: true });
  await fleet.healthy();
  await fleet.clock.runFor(15_000);
  expect((await statusOf(fleet, a)).problems.join()).toContain(
    "omits the running members at 10.0.0.1:7946, 10.0.0.2:7946",
  );
  for (const { address } of [a, b]) fleet.network.partition(c.address, address);
  await fleet.clock.runFor(40_000);
  expect(nodeOf(c).control.map.recoveries).toBeUndefined();
  expect(fleet.log.join()).toContain("its absence is no evidence");
});

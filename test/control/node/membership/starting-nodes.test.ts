/** A cluster in memory that stops as a whole waits for new nodes only if there is evidence of them. */
import { expect, test } from "vitest";
import { isReady, SimulatedFleet } from "../../../support/simulated-fleet.ts";

/** Only the first machine has the provider, so the others depend on its evidence. */
async function provided(count: number, { hasData = true } = {}) {
  const fleet = new SimulatedFleet({ shards: 4 });
  const first = fleet.addMachine();
  const platform = { listed: [first], isPending: false, hangs: false };
  const provider = {
    name: "platform",
    list: async () =>
      platform.hangs ? new Promise(() => {}) : platform.listed.map(({ address }) => address),
    hasPending: async () => platform.isPending,
  };
  fleet.start(first, [], { provider, bootstrapExpect: 1 });
  await fleet.healthy();
  const machines = [first, ...(await fleet.add(count - 1, [first]))];
  platform.listed = [...machines];
  if (hasData) await fleet.result(first.life.node.cache.put("key", "value"));
  const signal = (stopping = machines) => {
    for (const { life } of stopping) void fleet.leave(life, async () => {});
    return () => fleet.until(() => stopping.every(({ life }) => life === null));
  };
  return { fleet, machines, platform, signal };
}

test.each([
  [1, "listed"],
  [2, "listed"],
  [3, "listed"],
  [5, "pending"],
])("%i stopping nodes hand their data to a successor that is %s", async (count, state) => {
  const { fleet, machines, platform, signal } = await provided(count);
  const successor = fleet.addMachine();
  if (state === "listed") platform.listed.push(successor);
  else platform.isPending = true;
  const exited = signal();
  await fleet.clock.runFor(10_000);
  fleet.start(successor, machines);
  expect(await exited()).toBeLessThan(10_000);
  await fleet.until(() => isReady(successor));
  expect(await fleet.result(successor.life.node.cache.consistentGet("key"))).toBe("value");
});

test("the wait ends at the drain timeout, and the loss is logged", async () => {
  const { fleet, platform, signal } = await provided(3);
  platform.isPending = true;
  const tookMs = await signal()();
  expect(tookMs).toBeGreaterThan(24_000);
  expect(tookMs).toBeLessThan(28_000);
  expect(fleet.log.join("\n")).toContain("lost with this node: the last copy");
});

test("the wait ends when the successor is withdrawn", async () => {
  const { fleet, platform, signal } = await provided(3);
  platform.listed.push(fleet.addMachine());
  const exited = signal();
  await fleet.clock.runFor(5_000);
  expect(fleet.lives).toHaveLength(3);
  platform.listed.pop();
  expect(await exited()).toBeLessThan(5_000);
});

test("a whole cluster stops quickly, at once or in turn, although its machines stay listed", async () => {
  expect(await (await provided(3)).signal()()).toBeLessThan(2_000);
  const { machines, signal } = await provided(3);
  for (const machine of machines.toReversed()) expect(await signal([machine])()).toBeLessThan(3_000);
});

/** Returns the last member of a cluster with data. Its `join` also named a machine that never ran, by `address` or by `name`. */
async function joinedWithDeadSeed(form: "address" | "name") {
  const fleet = new SimulatedFleet({ shards: 1 });
  const [first, last, dead] = [fleet.addMachine(), fleet.addMachine(), fleet.addMachine()];
  for (const machine of [first, last]) fleet.start(machine);
  await fleet.until(() => isReady(first) && isReady(last));
  await fleet.result(first.life.node.cache.put("key", "value"));
  await fleet.result(fleet.join(last, [first.address, dead[form]], 20_000));
  await fleet.result(fleet.leave(first.life));
  return { fleet, last, dead };
}

test.each(["address", "name"])("a dead machine whose %s was passed to join is no successor", async (form) => {
  const { fleet, last } = await joinedWithDeadSeed(form);
  void fleet.leave(last.life);
  expect(await fleet.until(() => last.life === null)).toBeLessThan(2_000);
});

test("a machine that appears later behind a name that was passed to join is a successor", async () => {
  const { fleet, last, dead } = await joinedWithDeadSeed("name");
  const successor = fleet.addMachine();
  dead.address = successor.address;
  void fleet.leave(last.life);
  await fleet.clock.runFor(10_000);
  fleet.start(successor, [last]);
  await fleet.until(() => last.life === null && isReady(successor));
  expect(await fleet.result(successor.life.node.cache.consistentGet("key"))).toBe("value");
});

test("a cluster without data waits for no successor", async () => {
  const { platform, signal } = await provided(3, { hasData: false });
  platform.isPending = true;
  expect(await signal()()).toBeLessThan(2_000);
});

test("a provider that does not respond delays a stop only briefly", async () => {
  const { platform, signal } = await provided(3);
  platform.hangs = true;
  expect(await signal()()).toBeLessThan(4_000);
});

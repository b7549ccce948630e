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

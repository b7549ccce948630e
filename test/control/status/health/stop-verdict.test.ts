import { expect, test } from "vitest";
import { fleet } from "../../reshard/split-fleet.ts";

/** Four machines with 1 MiB and eight shards, into which `count` values of 5 KB were written. */
async function loaded(count, options = {}, durable = false) {
  const found = await fleet(1, {
    machines: 4,
    durable,
    options: { shards: 8, maxMemoryBytes: 2 ** 20, ...options },
  });
  const { cluster, node } = found;
  for (let at = 0; at < count; at++) await cluster.settle(node.cache.put(`bulk-${at}`, "x".repeat(5_000)));
  await cluster.run(3_000);
  const { node: last } = cluster.members[3];
  const { capacity } = await cluster.settle(node.view.status());
  return { ...found, last, capacity, verdict: await cluster.settle(last.view.safeToStop()) };
}

test("a stop is safe while the data fits on the other machines", async () => {
  const { verdict, capacity } = await loaded(150);
  expect(verdict).toEqual({ reason: null });
  expect(capacity.machineLoss).toBe("safe");
});

test("a stop that would evict is refused, and evicts about as much as was announced", async () => {
  const { cluster, node, last, verdict, capacity } = await loaded(230);
  expect(verdict.reason).toMatch(/^the other machines would evict \d+ KiB .*add a machine first/);
  expect(capacity).toMatchObject({ machineLoss: "no-room", machineLossExcess: verdict.excess });
  const bytes = () => node.capacity.held.bytes;
  const total = capacity.machines.reduce((sum, machine) => sum + machine.bytes, 0) / 3;
  await cluster.settle(
    last.leave(async () => {}),
    60_000,
  );
  await cluster.run(3_000);
  expect((total - bytes()) / verdict.excess.bytes).toBeCloseTo(1.2, 0);
});

test("without eviction the answer says that writes would be refused", async () => {
  const { verdict } = await loaded(230, { evictionPolicy: "none" });
  expect(verdict.reason).toContain("and refuse writes");
});

test.each([
  ["a cache that is full by design", 400, false, /^the other machines would evict/],
  ["a node with a disk", 230, true, /^unless the node returns/],
])("%s may be stopped, with a warning", async (_, count, durable, warning) => {
  const { verdict } = await loaded(count, {}, durable);
  expect(verdict).toMatchObject({ reason: null, warning: expect.stringMatching(warning) });
  expect(verdict.excess.keys).toBeGreaterThan(0);
});

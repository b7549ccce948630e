import { expect, test } from "vitest";
import { fleet } from "../../reshard/split-fleet.ts";

/** Four machines with 1 MiB and eight shards, into which `count` values of 5 KB were written. */
async function loaded(count, options = {}, durable = false) {
  const found = await fleet(1, {
    machines: 4,
    durable,
    options: { shards: 8, maxMemoryBytes: 2 ** 20, evictionPolicy: "lru", ...options },
  });
  const { cluster, node } = found;
  for (let at = 0; at < count; at++) await cluster.settle(node.cache.put(`bulk-${at}`, "x".repeat(5_000)));
  await cluster.run(3_000);
  const { node: last } = cluster.members[3];
  const { capacity } = await cluster.settle(node.view.status());
  return { ...found, last, capacity, verdict: await cluster.settle(last.view.safeToStop()) };
}

test("a stop is safe while the data fits on the other machines", async () => {
  const { cluster, node, last, verdict, capacity } = await loaded(150);
  expect(verdict).toEqual({ reason: null });
  expect(capacity.machineLoss).toBe("safe");
  expect(await cluster.settle(node.view.leaveCost(last.nodeId))).toBeNull();
});

test.each(["lru", "none"])(
  "with eviction %s, a stop without room is refused, and costs copies but no keys",
  async (evictionPolicy) => {
    const { cluster, node, last, verdict, capacity } = await loaded(230, { evictionPolicy });
    expect(verdict.reason).toMatch(/^6 of 8 shards would lack a copy.* \d+ KiB .*add a machine first/);
    expect(capacity).toMatchObject({ machineLoss: "no-room", machineLossExcess: verdict.excess });
    expect(await cluster.settle(node.view.leaveCost(last.nodeId))).toMatch(
      /^6 of 8 shards would lack a copy/,
    );
    const { bytes, entries } = last.capacity.held;
    await cluster.settle(
      last.leave(async () => {}),
      60_000,
    );
    await cluster.run(3_000);
    const { missingCopies } = (await cluster.settle(node.view.status())).capacity;
    expect(missingCopies).toEqual({ shards: 6, copies: 6, bytes, keys: entries });
    for (let at = 0; at < 230; at++)
      expect(await cluster.settle(node.cache.consistentGet(`bulk-${at}`))).not.toBeNull();
    for (let at = 0; at < 20; at++) await cluster.settle(node.cache.put(`later-${at}`, "x"));
  },
);

test.each([
  ["its policy no longer evicts", { evictionPolicy: "none" }],
  ["its policy evicts only keys that it does not have", { evictionPolicy: "volatile-lru" }],
  ["it is no longer full", { maxMemoryBytes: 1.2 * 2 ** 20 }],
])("earlier evictions do not make a stop safe once %s", async (_, change) => {
  const { cluster, last, verdict } = await loaded(400);
  expect(verdict.reason).toBeNull();
  for (const { node } of cluster.members) await cluster.settle(node.capacity.changeLimits(change));
  expect((await cluster.settle(last.view.safeToStop())).reason).toContain("would lack a copy");
});

test("a full cache that loses a machine regains its copies, and evicts about as much as was announced", async () => {
  const { cluster, node, last, verdict, capacity } = await loaded(400);
  const total = capacity.machines.reduce((sum, machine) => sum + machine.bytes, 0) / 3;
  await cluster.settle(
    last.leave(async () => {}),
    60_000,
  );
  await cluster.run(3_000);
  const { shards } = await cluster.settle(node.view.status());
  expect(shards.map(({ voters }) => voters.length)).toEqual(Array(8).fill(3));
  expect((total - node.capacity.held.bytes) / verdict.excess.bytes).toBeCloseTo(1.2, 0);
});

test("every member judges by the trends of the system leader", async () => {
  const { cluster } = await loaded(1);
  const { history } = cluster.members.find(({ node }) => node.control.system.isLeader).node.control;
  expect(history.latest).toBeDefined();
  for (const { node } of cluster.members)
    expect((await cluster.settle(node.control.snapshot())).usage.trends).toEqual(history.latest);
});

test.each([
  ["a cache that is full by design", 400, false, /^the other machines would evict/],
  ["a node with a disk", 230, true, /^unless the node returns/],
])("%s may be stopped, with a warning", async (_, count, durable, warning) => {
  const { verdict } = await loaded(count, {}, durable);
  expect(verdict).toMatchObject({ reason: null, warning: expect.stringMatching(warning) });
  expect(verdict.excess.keys).toBeGreaterThan(0);
});

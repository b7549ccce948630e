/** Work begins at once on nodes whose tasks sleep. Each time limit here ends before a task would run without a wake-up. */

import { beforeAll, beforeEach, expect, test, vi } from "vitest";
import { IDLE } from "../../../src/foundation/scheduler/tasks.ts";
import { ExpirySweep } from "../../../src/requests/replica/expiry-sweep.ts";
import { VirtualCluster } from "../../support/virtual-cluster.ts";

const cluster = new VirtualCluster(7);
const leader = () => cluster.living.find(({ node }) => node.shards.group(0).isLeader);
const keyCount = () => cluster.living[0].node.shards.machine(0).cache.entryCount;

beforeAll(async () => {
  for (const machine of [1, 2, 3]) cluster.start(machine, machine === 1 ? [] : [1], { shards: 1 });
  expect(await cluster.until(() => cluster.ready && cluster.settledWith(3), 30_000)).toBe(true);
  await cluster.run(20_000);
});

beforeEach(async () => {
  for (const { node } of cluster.living) node.tasks.wake();
  await cluster.run(500);
});

test("nothing wakes the tasks of an idle node", async () => {
  const look = vi.spyOn(ExpirySweep.prototype, "look");
  await cluster.run(4 * IDLE);
  expect(look).toHaveBeenCalledTimes(4 * cluster.living.length);
  look.mockRestore();
});

test("a key is removed when it expires", async () => {
  await cluster.settle(leader().node.cache.put("key", "value", { ttlMs: 1_500 }));
  await cluster.run(1_400);
  expect(keyCount()).toBe(1);
  await cluster.run(350);
  expect(keyCount()).toBe(0);
});

test.each([
  ["wait-news", "questions"],
  ["lock-news", "lockQuestions"],
])("a poll for %s ends although no entry is applied", async (type, polls) => {
  const { shards, boot } = leader().node;
  const [machine, answered] = [shards.machine(0), vi.fn()];
  machine[polls].ask(
    machine.cache,
    { type, owner: boot, oldest: 0, probe: 0 },
    shards.group(0).machineClock.nowMs(),
    {
      answered,
    },
  );
  await cluster.run(900);
  expect(answered).not.toHaveBeenCalled();
  await cluster.run(300);
  expect(answered).toHaveBeenCalledOnce();
});

test("a lower limit evicts keys", async () => {
  const { cache, capacity, options } = leader().node;
  for (let key = 0; key < 20; key++) await cluster.settle(cache.put(`key:${key}`, "value"));
  await cluster.run(500);
  await cluster.settle(capacity.changeLimits({ ...options, maxEntries: 10, evictionPolicy: "lru" }));
  await cluster.run(300);
  expect(keyCount()).toBeLessThanOrEqual(10);
  await cluster.settle(capacity.changeLimits(options));
});

test("a new leader removes the keys that have expired", async () => {
  const before = keyCount();
  await cluster.settle(leader().node.cache.put("key", "value", { ttlMs: 600 }));
  await cluster.run(500);
  cluster.kill(leader());
  expect(keyCount()).toBe(before + 1);
  expect(await cluster.until(() => cluster.leaderOf(1) !== null, 4_000)).toBe(true);
  await cluster.run(400);
  expect(keyCount()).toBe(before);
});

/** How leaderships move to a node that has just joined, on whole nodes. */
// @tier main-compute
import { expect, test } from "vitest";
import { LeadershipRamp, RAMP_MS } from "../../../../src/fleet/cluster/rebalancing/leadership-ramp.ts";
import { VirtualCluster } from "../../../support/virtual-cluster.ts";

const OPTIONS = { shards: 12, replicationFactor: 3 };

/** Returns the time from the first leadership of a third node to its fourth, which completes its share. */
async function spreadMs(isBusy: boolean): Promise<number> {
  const cluster = new VirtualCluster(1);
  const { node } = cluster.start(1, [], OPTIONS);
  cluster.start(2, [1], OPTIONS);
  expect(await cluster.until(() => cluster.ready, 60_000)).toBe(true);
  await cluster.run(5_000);
  const keys = Array.from({ length: 100 }, (_, at) => `key${at}`);
  const oneForEachShard = [...new Map(keys.map((key) => [node.router.shardOf(key), key])).values()];
  const joined = cluster.start(3, [1], OPTIONS).node;
  const led = () => cluster.leaders().filter((leader) => leader === joined.nodeId).length;
  let elapsedMs = 0;
  for (let steps = 0; led() < 4; steps++) {
    expect(steps).toBeLessThan(2_000);
    const writes = isBusy ? oneForEachShard.map((key) => node.cache.put(key, "1")) : [];
    await cluster.run(20);
    await cluster.settle(Promise.all(writes));
    if (led() > 0) elapsedMs += 20;
  }
  return elapsedMs;
}

test("idle shards move to a new node at once, and busy ones over its first seconds", async () => {
  expect(await spreadMs(false)).toBeLessThan(1_000);
  expect(await spreadMs(true)).toSatisfy((ms) => ms > RAMP_MS / 4 && ms < RAMP_MS);
});

test("the ramp begins when the new node has received its replicas", () => {
  const ramp = new LeadershipRamp(() => "boot");
  ramp.observe(1, 0, 0);
  ramp.observe(1, 1_000, 1_000);
  expect(ramp.delays(1, "new", 1_000, true)).toBe(true);
  expect(ramp.delays(1, "new", 3 * RAMP_MS, true)).toBe(true);
  expect(ramp.delays(1, "new", 3 * RAMP_MS + 1, false)).toBe(true);
  expect(ramp.delays(1, "new", 4 * RAMP_MS, false)).toBe(false);
});

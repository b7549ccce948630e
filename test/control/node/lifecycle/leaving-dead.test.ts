/**
 * An order to remove a member that is dead, and whose disk might come back: on whole nodes, in virtual time.
 */
import { describe, expect, test } from "vitest";
import { drainOther } from "../../../../src/control/node/lifecycle/shutdown-requests.ts";
import { VirtualCluster, type VirtualMember } from "../../../support/virtual-cluster.ts";

const OPTIONS = { shards: 4, deadGraceMs: 1_500 };

type Three = [VirtualMember, VirtualMember, VirtualMember];

async function threeWithDisks(seed: number): Promise<VirtualCluster> {
  const cluster = new VirtualCluster(seed);
  for (const machine of [1, 2, 3]) await cluster.startDurable(machine, [1, 2, 3], OPTIONS);
  expect(await cluster.until(() => cluster.ready && cluster.settledWith(3), 30_000)).toBe(true);
  return cluster;
}

describe("a dead member of three that is told to leave", () => {
  for (const [when, waitMs] of [
    ["before anybody has noticed", 0],
    ["long after it was declared dead", 30_000],
  ] as const) {
    test(`is removed ${when}, and the other two go on as a pair`, async () => {
      const cluster = await threeWithDisks(91);
      const [first, second, third] = cluster.members as Three;
      await cluster.settle(first.node.cache.put("k", "before"));
      cluster.kill(third);
      await cluster.run(waitMs);
      await cluster.settle(drainOther(first.node, third.node.nodeId, 20_000, {}));
      expect(await cluster.until(() => cluster.ready && cluster.settledWith(2), 10_000)).toBe(true);
      expect(await cluster.settle(second.node.cache.consistentGet("k"))).toBe("before");
      // Its disk comes back: it is no member any more, and says so.
      const returned = await cluster.startDurable(3, [1, 2, 3], OPTIONS);
      expect(await cluster.until(() => returned.node.standing.isRemoved, 30_000)).toBe(true);
    });
  }

  test("is removed as well when it was only cut off, and learns it when it is back", async () => {
    const cluster = await threeWithDisks(92);
    const [first, second, third] = cluster.members as Three;
    for (const { address } of [first, second]) cluster.network.partition(third.address, address);
    await cluster.run(10_000);
    await cluster.settle(drainOther(first.node, third.node.nodeId, 20_000, {}));
    expect(third.node.standing.isRemoved).toBe(false);
    cluster.network.heal();
    expect(await cluster.until(() => third.node.standing.isRemoved, 30_000)).toBe(true);
  });
});

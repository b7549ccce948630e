/** Readiness while leadership moves between living nodes. On whole nodes, in virtual time. */
import { expect, it } from "vitest";
import { groupId } from "../../../../src/foundation/base/ids.ts";
import { VirtualCluster } from "../../../support/virtual-cluster.ts";

const SEEDS = [1, 2, 3];

it.each([
  { machines: 2, replicationFactor: 1 },
  { machines: 4, replicationFactor: 1 },
  { machines: 6, replicationFactor: 3 },
])(
  "ready nodes stay ready while the fleet grows to $machines, with replication factor $replicationFactor",
  async ({ machines, replicationFactor }) => {
    for (const seed of SEEDS) {
      const cluster = new VirtualCluster(seed);
      const wasReady = new Set();
      const lapses = new Set();
      const observe = () => {
        for (const [at, { node }] of cluster.members.entries()) {
          const reason = node.notReadyReason();
          if (reason === null) wasReady.add(node);
          else if (wasReady.has(node)) lapses.add(`seed ${seed}, machine ${at + 1}: ${reason}`);
        }
        return false;
      };
      for (let machine = 1; machine <= machines; machine++) {
        await cluster.startDurable(machine, [1], { shards: 4, replicationFactor });
        await cluster.until(observe, 8_000);
      }
      expect(wasReady.size).toBe(machines);
      expect(new Set(cluster.leaders()).size).toBeGreaterThan(1);
      expect([...lapses]).toEqual([]);
    }
  },
);

it("a voter is no longer ready if a transfer yields no leader within an election timeout", async () => {
  for (const seed of SEEDS) {
    const cluster = new VirtualCluster(seed);
    for (const machine of [1, 2, 3]) await cluster.startDurable(machine, [1], { shards: 1 });
    expect(await cluster.until(() => cluster.ready && cluster.settledWith(3), 30_000)).toBe(true);
    const group = groupId(1);
    const leader = cluster.members.find(({ node }) => node.nodeId === cluster.leaderOf(group));
    const [successor, bystander] = cluster.members.filter((member) => member !== leader);
    leader.node.groups.get(group).raft.transferLeader(successor.node.nodeId);
    leader.node.groups.markDirty(group);
    const { raft } = bystander.node.groups.get(group);
    expect(await cluster.until(() => raft.awaitsTransferee, 1_000)).toBe(true);
    cluster.kill(leader, "power-lost");
    cluster.kill(successor, "power-lost");
    expect(bystander.node.notReadyReason()).toBeNull();
    expect(await cluster.until(() => !cluster.ready, 1_500)).toBe(true);
    expect(bystander.node.notReadyReason()).toContain("no leader known for 1 of 1 shards");
  }
});

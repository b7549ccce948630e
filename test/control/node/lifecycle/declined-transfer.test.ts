/** A leader holds writes while it transfers leadership, and a node that should not lead declines without a response. */
import { expect, test } from "vitest";
import { groupOfShard } from "../../../../src/foundation/base/ids.ts";
import { VirtualCluster, type VirtualMember } from "../../../support/virtual-cluster.ts";

const CASES: Record<string, (target: VirtualMember) => unknown> = {
  "begins to stop": ({ node }) => node.stop(async () => {}),
  "begins to leave": ({ node }) => node.leave(async () => {}),
  "runs short of disk space": ({ node }) => node.standing.spaceChanged("little space", true),
};

test.each(Object.entries(CASES))(
  "a write does not wait for the timeout of a transfer to a node that %s",
  async (_name, disturb) => {
    const cluster = new VirtualCluster(1);
    for (const machine of [1, 2, 3]) await cluster.startDurable(machine, [1, 2, 3], { shards: 1 });
    expect(await cluster.until(() => cluster.ready && cluster.settledWith(3), 30_000)).toBe(true);
    await cluster.run(5_000);
    const group = groupOfShard((cluster.members[0] as VirtualMember).node.router.shardOf("key"));
    const leader = cluster.members.find(({ node }) => node.groups.get(group)?.isLeader) as VirtualMember;
    const target = cluster.members.findLast((member) => member !== leader) as VirtualMember;
    const { groups, cache } = leader.node;

    expect(groups.get(group)?.raft.transferLeader(target.node.nodeId)).toEqual({ type: "started" });
    groups.markDirty(group);
    disturb(target);
    await cluster.settle(cache.put("key", "written"), 250);
  },
);

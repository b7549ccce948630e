import { describe, expect, test } from "vitest";
import { VirtualCluster, type VirtualMember } from "../../support/virtual-cluster.ts";

const OPTIONS = { shards: 2 };

/** What the first node's status says of every member. */
async function troublesSeenBy(cluster: VirtualCluster): Promise<readonly (string | undefined)[]> {
  const [first] = cluster.members as [VirtualMember];
  // Reports are used again for a moment.
  await cluster.run(300);
  const { members } = await cluster.settle(first.node.view.status());
  return cluster.members.map(
    ({ node }) => members.find(({ nodeId }) => nodeId === node.nodeId)?.trouble?.kind,
  );
}

describe("the status of a cluster", () => {
  test("tells through any node whose disk is full or stalls, and when it is over", async () => {
    const cluster = new VirtualCluster(81);
    for (const machine of [1, 2, 3]) await cluster.startDurable(machine, [1, 2, 3], OPTIONS);
    expect(await cluster.until(() => cluster.ready && cluster.settledWith(3), 30_000)).toBe(true);
    const [first, second, third] = cluster.members as [VirtualMember, VirtualMember, VirtualMember];
    expect(await troublesSeenBy(cluster)).toEqual([undefined, undefined, undefined]);
    first.node.standing.stallChanged(true);
    second.node.standing.spaceChanged("the disk is full", false);
    third.node.standing.stallChanged(true);
    await cluster.run(2_000);
    expect(await troublesSeenBy(cluster)).toEqual(["disk-stalled", "disk-full", "disk-stalled"]);
    for (const { node } of cluster.members) {
      node.standing.spaceChanged(null, true);
      node.standing.stallChanged(false);
    }
    await cluster.run(2_000);
    expect(await troublesSeenBy(cluster)).toEqual([undefined, undefined, undefined]);
  });

  test("tells why a node is no member yet", async () => {
    const cluster = new VirtualCluster(83);
    const waiting = cluster.start(1, [1, 2, 3], OPTIONS);
    await cluster.run(1_000);
    const { members, clusterId } = await cluster.settle(waiting.node.view.status());
    expect(clusterId).toBeNull();
    expect(members).toMatchObject([{ state: "joining", trouble: { kind: "waiting" } }]);
    expect(members[0]?.trouble?.reason).toBe(waiting.node.notReadyReason());
  });
});

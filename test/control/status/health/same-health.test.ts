/**
 * All nodes report the same health when shards lose their majority: old, new and restarted ones, with or without a replica.
 */
import { expect, test } from "vitest";
import { groupState } from "../../../../src/control/status/health/status-problems.ts";
import { VirtualCluster, type VirtualMember } from "../../../support/virtual-cluster.ts";

/** The cluster map keeps calling dead members active. */
const OPTIONS = { deadGraceMs: 3_600_000 };

async function fleetOf(seed: number, machines: number, shards: number): Promise<VirtualCluster> {
  const cluster = new VirtualCluster(seed);
  await cluster.startDurable(1, [], { ...OPTIONS, shards });
  expect(await cluster.until(() => cluster.ready, 3_000)).toBe(true);
  for (let machine = 2; machine <= machines; machine++) await cluster.startDurable(machine, [1], OPTIONS);
  expect(await cluster.until(() => cluster.ready && cluster.settledWith(3), 60_000)).toBe(true);
  await cluster.run(10_000);
  return cluster;
}

function machineOf({ address }: VirtualMember): number {
  return Number(address.host.split(".")[3]);
}

/** The leader of shard 0, its two followers, and the members without a replica. */
function rolesIn(cluster: VirtualCluster) {
  const wanted = cluster.living[0]?.node.control.map?.shards[0]?.wanted ?? [];
  const leader = cluster.living.find(({ node }) => node.nodeId === cluster.leaders()[0]) as VirtualMember;
  const followers = cluster.living.filter((each) => each !== leader && wanted.includes(each.node.nodeId));
  return { leader, followers, others: cluster.living.filter(({ node }) => !wanted.includes(node.nodeId)) };
}

async function expectEverywhere(
  cluster: VirtualCluster,
  expected: object,
  unready?: VirtualMember,
): Promise<void> {
  for (const member of cluster.living) {
    const { gauges } = member.node.metrics();
    const { shards, members } = await cluster.settle(member.node.view.status());
    const seen = {
      ready: member.node.notReadyReason() === null && gauges.ready === 1,
      withoutQuorum: gauges.shards_without_quorum,
      dead: gauges.members_dead,
      states: shards.map((shard) => groupState(shard, members)),
    };
    expect(seen, `machine ${machineOf(member)}`).toEqual(
      member === unready ? { ...expected, ready: false } : expected,
    );
  }
}

const DOWN = { ready: false, withoutQuorum: 1, dead: 2, states: ["no quorum"] };

test.each(["survives", "dies"])(
  "a shard without a majority is down everywhere if its leader %s",
  async (fate) => {
    const cluster = await fleetOf(71, 5, 1);
    const { leader, followers, others } = rolesIn(cluster);
    const lost = fate === "dies" ? [leader, ...followers.slice(1)] : followers;
    const [restarted, seed] = others as [VirtualMember, VirtualMember];
    for (const member of lost) cluster.kill(member, "power-lost");
    await cluster.run(20_000);
    await expectEverywhere(cluster, DOWN);

    await cluster.startDurable(6, [machineOf(seed)], OPTIONS);
    await cluster.run(5_000);
    cluster.kill(restarted);
    await cluster.startDurable(machineOf(restarted), [machineOf(seed)], OPTIONS);
    await cluster.run(15_000);
    await expectEverywhere(cluster, DOWN);

    for (const member of lost) await cluster.startDurable(machineOf(member), [machineOf(seed)], OPTIONS);
    expect(await cluster.until(() => cluster.ready && cluster.settledWith(3), 60_000)).toBe(true);
    await cluster.run(10_000);
    await expectEverywhere(cluster, { ready: true, withoutQuorum: 0, dead: 0, states: ["ok"] });
  },
);

test("a node that restarts while the system group has no majority does not take the dead for alive", async () => {
  const cluster = await fleetOf(72, 3, 1);
  const { leader, followers } = rolesIn(cluster);
  for (const member of [leader, ...followers]) cluster.kill(member, "power-lost");
  await cluster.startDurable(machineOf(leader), [], OPTIONS);
  await cluster.run(15_000);
  await expectEverywhere(cluster, DOWN);
});

test("a shard with a dead voter has two copies everywhere, also on a node that joins later", async () => {
  const cluster = await fleetOf(73, 3, 1);
  const { leader, followers } = rolesIn(cluster);
  cluster.kill(leader, "power-lost");
  await cluster.run(15_000);
  const added = await cluster.startDurable(4, followers.map(machineOf), OPTIONS);
  await cluster.run(15_000);
  await expectEverywhere(cluster, { ready: true, withoutQuorum: 0, dead: 1, states: ["two copies"] }, added);
});

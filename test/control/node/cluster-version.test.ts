/**
 * A fleet whose machines run two releases: what it may use, when that changes, and what becomes of the old programs then. The older
 * release is played by the program at hand, told to speak the previous version only.
 */
import { expect, test } from "vitest";
import { CLUSTER_VERSION_MAX, type VersionRange } from "../../../src/foundation/base/cluster-version.ts";
import { VirtualCluster, type VirtualMember } from "../../support/virtual-cluster.ts";

const OLD: VersionRange = { min: 9, max: 9 };
const NEW: VersionRange = { min: 9, max: CLUSTER_VERSION_MAX };
const SEEDS = [1, 2, 3];
const OPTIONS = { shards: 4, deadGraceMs: 2_000 };
const NEEDED = "need release 0.10.0 or newer";

async function founded(seed: number, speaks: readonly VersionRange[]): Promise<VirtualCluster> {
  const cluster = new VirtualCluster(seed);
  for (const machine of SEEDS)
    await cluster.startDurable(machine, SEEDS, OPTIONS, { speaks: speaks[machine - 1] ?? NEW });
  expect(await cluster.until(() => cluster.ready && cluster.settledWith(3), 30_000)).toBe(true);
  return cluster;
}

const versions = (cluster: VirtualCluster): number[] =>
  cluster.living.map(({ node }) => node.version.current);

const upgrade = (cluster: VirtualCluster, { node }: VirtualMember): Promise<unknown> =>
  cluster.settle(node.control.upgrade.run(5_000));

async function restart(
  cluster: VirtualCluster,
  machine: number,
  speaks: VersionRange,
): Promise<VirtualMember> {
  const before = cluster.living.find(({ address }) => address.host === cluster.address(machine).host);
  if (before !== undefined) cluster.kill(before);
  return await cluster.startDurable(machine, SEEDS, OPTIONS, { speaks });
}

function at(cluster: VirtualCluster, index: number): VirtualMember {
  const member = cluster.living[index];
  if (member === undefined) throw new Error(`no member ${index}`);
  return member;
}

test("a cluster that is founded by new programs alone begins at the newest version", async () => {
  const cluster = await founded(1, [NEW, NEW, NEW]);
  expect(versions(cluster)).toEqual([10, 10, 10]);
  expect(at(cluster, 0).node.control.upgrade.plan()).toMatchObject({ clusterVersion: 10, nextVersion: 10 });
});

test("an old program among the founders keeps it at the old version, until all are new and somebody says so", async () => {
  const cluster = await founded(2, [NEW, OLD, NEW]);
  expect(versions(cluster)).toEqual([9, 9, 9]);
  await expect(upgrade(cluster, at(cluster, 0))).rejects.toMatchObject({
    code: "CREMA_UPGRADE_REFUSED",
    message: expect.stringMatching(
      /release 0\.10\.0 or newer first.*: m2 at 10\.0\.0\.2:7946 \(release 0\.9\.0\)$/,
    ),
  });
  await restart(cluster, 2, NEW);
  expect(await cluster.until(() => cluster.ready && cluster.settledWith(3), 30_000)).toBe(true);
  await cluster.run(60_000);
  expect(versions(cluster)).toEqual([9, 9, 9]);
  expect(await upgrade(cluster, at(cluster, 1))).toMatchObject({
    clusterVersion: 9,
    nextVersion: 10,
    tooOld: [],
  });
  expect(await cluster.until(() => versions(cluster).every((version) => version === 10), 5_000)).toBe(true);
  // Once more is no error.
  expect(await upgrade(cluster, at(cluster, 2))).toMatchObject({ clusterVersion: 10 });
});

test("an upgrade directly after the last restart waits until the map lists the new process", async () => {
  const cluster = await founded(2, [NEW, OLD, NEW]);
  const back = await restart(cluster, 2, NEW);
  expect(await cluster.until(() => back.node.control.isListed, 5_000)).toBe(true);
  expect(back.node.control.upgrade.plan().tooOld).toContainEqual(
    expect.objectContaining({ nodeId: back.node.nodeId, release: null }),
  );
  expect(await upgrade(cluster, back)).toMatchObject({ clusterVersion: 9, nextVersion: 10, tooOld: [] });
});

test("a member that is down is not taken for a new program, whatever it ran before", async () => {
  const cluster = await founded(3, [OLD, NEW, NEW]);
  await restart(cluster, 1, NEW);
  expect(await cluster.until(() => cluster.ready, 30_000)).toBe(true);
  const back = await restart(cluster, 1, OLD);
  expect(await cluster.until(() => back.node.clusterId !== null, 5_000)).toBe(true);
  // At once: the map may still list the life that ran the new program.
  await expect(upgrade(cluster, at(cluster, 1))).rejects.toMatchObject({ code: "CREMA_UPGRADE_REFUSED" });
  expect(await cluster.until(() => cluster.ready && cluster.settledWith(3), 30_000)).toBe(true);
  expect(back.node.control.isListed).toBe(true);
  expect(versions(cluster)).toEqual([9, 9, 9]);
});

test("an old program that asks to join an upgraded cluster is told what it needs, and founds nothing beside it", async () => {
  const cluster = await founded(4, [NEW, NEW, NEW]);
  const [gone] = cluster.living;
  if (gone === undefined) throw new Error("no member");
  cluster.kill(gone);
  // Two of three seeds run old programs that know of nothing: a majority of the list.
  const strangers = await Promise.all(
    [1, 4].map((machine) =>
      cluster.startDurable(machine, [1, 2, 4], OPTIONS, { disk: cluster.disk(machine + 10), speaks: OLD }),
    ),
  );
  await cluster.run(30_000);
  for (const { node, log } of strangers) {
    expect(node.clusterId).toBeNull();
    expect(node.membership.waitingFor).toContain(NEEDED);
    expect(log.some((line) => line.includes(NEEDED))).toBe(true);
  }
  const members = cluster.living.filter((member) => !strangers.includes(member));
  expect(members.some(({ log }) => log.some((line) => line.includes(NEEDED)))).toBe(true);
  for (const { node } of members)
    expect(node.control.map?.members.map(({ address }) => address.host)).not.toContain("10.0.0.4");
});

test("a member that comes back with an old program is refused, told why, and replaced after the grace", async () => {
  const cluster = await founded(5, [NEW, NEW, NEW]);
  const spare = await cluster.startDurable(4, SEEDS, OPTIONS);
  expect(await cluster.until(() => cluster.ready && cluster.settledWith(3), 30_000)).toBe(true);
  const back = await restart(cluster, 1, OLD);
  const others = cluster.living.filter((member) => member !== back);
  const isReplaced = (): boolean =>
    others.every(({ node: { control } }) => control.map?.removed.includes(back.node.nodeId) === true);
  expect(await cluster.until(isReplaced, 60_000)).toBe(true);
  expect(back.log.some((line) => line.includes(NEEDED))).toBe(true);
  expect(await cluster.settle(spare.node.cache.increment("n", 1))).toBe(1);
  // With a new program the machine is welcome, under a new id.
  const again = await restart(cluster, 1, NEW);
  expect(await cluster.until(() => again.node.standing.isRemoved, 30_000)).toBe(true);
});

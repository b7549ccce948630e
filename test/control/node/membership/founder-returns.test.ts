/**
 * The machine that founded a cluster, without a seed, dies and is started again by the same command while others live. However
 * soon that is, and however many they are, it hears of them before it founds anything.
 */
import { describe, expect, test } from "vitest";
import { Random } from "../../../../src/foundation/base/random.ts";
import type { NodeOptions } from "../../../../src/foundation/config/options.ts";
import { VirtualCluster, type VirtualMember } from "../../../support/virtual-cluster.ts";

const OPTIONS = { shards: 4, deadGraceMs: 2_000 };
const LISTEN_MS = 1_000;

/** A founder without seeds, and `size - 1` machines that were given its address. */
async function clusterOf(seed: number, size: number, options: Partial<NodeOptions> = OPTIONS) {
  const cluster = new VirtualCluster(seed);
  const founder = cluster.start(1, [], options);
  expect(await cluster.until(() => cluster.ready, 3_000)).toBe(true);
  for (let machine = 2; machine <= size; machine++) cluster.start(machine, [1], options);
  const isWhole = (): boolean =>
    cluster.ready &&
    cluster.settledWith(3) &&
    cluster.living.every(({ node }) => node.control.map?.members.length === size);
  expect(await cluster.until(isWhole, 60_000)).toBe(true);
  return { cluster, founder, clusterId: founder.node.clusterId };
}

/** Whether `node` belongs to the cluster of that id before long, and never to another. */
async function joins(
  cluster: VirtualCluster,
  { node }: VirtualMember,
  clusterId: string | null,
  limitMs: number,
) {
  await cluster.until(() => node.clusterId !== null, limitMs);
  return node.clusterId === clusterId && clusterId !== null;
}

describe("a founder that is started again without a seed", () => {
  const random = new Random(7, 0xf0);
  // Down for less than gossip needs to miss it, for longer than the cluster counts on it, and anything between.
  test.each([20, 300, 1_200, 4_000, 15_000, 90_000])("after %i ms joins its old cluster", async (downMs) => {
    for (const size of [3, 5]) {
      const { cluster, founder, clusterId } = await clusterOf(random.nextU32(), size);
      await cluster.settle(founder.node.cache.put("kept", "value"));
      cluster.network.setConditions({ lossRate: 0.05 });
      cluster.kill(founder, downMs > 1_000 && random.nextBelow(2) === 0 ? "power-lost" : "killed");
      await cluster.run(downMs);
      const again = cluster.start(1, [], OPTIONS);
      expect(await joins(cluster, again, clusterId, 20_000)).toBe(true);
      expect(again.log.join("\n")).toContain("expects a member at this address");
      expect(await cluster.until(() => again.node.notReadyReason() === null, 20_000)).toBe(true);
      expect(await cluster.settle(again.node.cache.consistentGet("kept"))).toBe("value");
    }
  });

  test("joins its old cluster although opening its servers takes longer than the listening period", async () => {
    const { cluster, founder, clusterId } = await clusterOf(11, 3);
    cluster.kill(founder);
    const again = cluster.create(1, [], OPTIONS);
    await cluster.run(2 * LISTEN_MS);
    again.node.start();
    expect(await joins(cluster, again, clusterId, 20_000)).toBe(true);
  });

  test("is expected by members that were given other seeds, and joined when it was gone", async () => {
    const cluster = new VirtualCluster(13);
    cluster.start(1, [], OPTIONS);
    // Each knows the one before it, and the first two do not stay.
    for (const machine of [2, 3, 4, 5]) {
      cluster.start(machine, [machine - 1], OPTIONS);
      const isWhole = (): boolean => cluster.ready && cluster.settledWith(Math.min(3, cluster.living.length));
      expect(await cluster.until(isWhole, 60_000)).toBe(true);
      if (machine === 3) cluster.kill(cluster.members[0] as VirtualMember);
      if (machine === 4) cluster.kill(cluster.members[1] as VirtualMember);
    }
    await cluster.run(60_000);
    const clusterId = cluster.living[0]?.node.clusterId ?? null;
    for (const { node } of cluster.living) expect(node.options.seeds).not.toContain("10.0.0.1:7946");
    expect(await joins(cluster, cluster.start(1, [], OPTIONS), clusterId, 20_000)).toBe(true);
    // Started with a seed from now on, it is expected by nobody any more.
    cluster.kill(cluster.living.at(-1) as VirtualMember);
    await cluster.run(5_000);
    const seeded = cluster.start(1, [5], OPTIONS);
    expect(await joins(cluster, seeded, clusterId, 20_000)).toBe(true);
    expect(
      await cluster.until(
        () => cluster.living.every(({ node }) => node.loneStarts.addresses.length === 0),
        5_000,
      ),
    ).toBe(true);
  });

  test("waits for a cluster that has lost its majority, and says what it waits for", async () => {
    const { cluster, founder, clusterId } = await clusterOf(11, 3, { ...OPTIONS, deadGraceMs: 60_000 });
    const [, second, third] = cluster.members as [VirtualMember, VirtualMember, VirtualMember];
    cluster.kill(founder);
    cluster.kill(third);
    await cluster.run(3_000);
    const again = [cluster.start(1, [], OPTIONS), cluster.start(3, [1], OPTIONS)];
    await cluster.run(60_000);
    for (const { node } of again) {
      expect(node.clusterId).toBeNull();
      expect(node.notReadyReason()).toMatch(
        /a cluster was found but has not admitted this node yet|joining through/,
      );
    }
    expect(second.node.clusterId).toBe(clusterId);
  });

  test("founds anew when its whole fleet went with it", async () => {
    const { cluster, clusterId } = await clusterOf(12, 3);
    for (const member of [...cluster.living]) cluster.kill(member);
    const again = cluster.start(1, [], OPTIONS);
    cluster.start(2, [1], OPTIONS);
    expect(await cluster.until(() => cluster.ready, LISTEN_MS + 3_000)).toBe(true);
    expect(again.node.clusterId).not.toBe(clusterId);
  });
});

test("seeds that all start again at once do not found beside a member that is no seed", async () => {
  const seeds = [1, 2, 3];
  for (let seed = 20; seed < 25; seed++) {
    const cluster = new VirtualCluster(seed);
    for (const machine of [...seeds, 4, 5]) cluster.start(machine, seeds, OPTIONS);
    const isWhole = (): boolean => cluster.ready && cluster.living[0]?.node.control.map?.members.length === 5;
    expect(await cluster.until(isWhole, 30_000)).toBe(true);
    const { clusterId } = (cluster.living[4] as VirtualMember).node;
    for (const member of cluster.living.slice(0, 3)) cluster.kill(member);
    await cluster.run(100);
    const again = seeds.map((machine) => cluster.start(machine, seeds, OPTIONS));
    await cluster.run(30_000);
    for (const { node } of again) expect([null, clusterId]).toContain(node.clusterId);
  }
});

describe("a first start", () => {
  test("takes a moment at a port that others may know, and none at one that the system picked", async () => {
    for (const [port, limitMs] of [
      [7_946, LISTEN_MS],
      [0, 0],
    ] as const) {
      const cluster = new VirtualCluster(30);
      const only = cluster.start(1, [], { ...OPTIONS, port });
      expect(await cluster.until(() => only.node.clusterId !== null, limitMs + 1)).toBe(true);
      expect(cluster.clock.nowMs()).toBeGreaterThanOrEqual(limitMs);
    }
  });

  test("by force takes none", async () => {
    const cluster = new VirtualCluster(31);
    expect(cluster.start(1, [], { ...OPTIONS, bootstrap: "force" }).node.clusterId).not.toBeNull();
  });
});

/**
 * Two clusters that meet: which of them goes on answering, what the other one says, and that neither talks about it for ever.
 */
import { describe, expect, test } from "vitest";
import type { NodeOptions } from "../../../../src/foundation/config/options.ts";
import { backupApi } from "../../../../src/runtime/run/backup-api.ts";
import { VirtualCluster, type VirtualMember } from "../../../support/virtual-cluster.ts";

const OPTIONS = { shards: 4, deadGraceMs: 2_000 };
const LISTEN_MS = 1_000;
/** Between two looks of one member at an address, and the way there. */
const HEARD_MS = 300;
const LONG_MS = 300_000;

const areReady = (members: readonly VirtualMember[]) => (): boolean =>
  members.every(({ node }) => node.notReadyReason() === null);

/** A founder without seeds on machine 1, and others that were given its address. */
async function clusterOf(seed: number, size: number): Promise<VirtualCluster> {
  const cluster = new VirtualCluster(seed);
  cluster.start(1, [], OPTIONS);
  await cluster.until(() => cluster.ready, 3_000);
  for (let machine = 2; machine <= size; machine++) cluster.start(machine, [1], OPTIONS);
  expect(await cluster.until(() => cluster.ready && cluster.settledWith(Math.min(3, size)), 60_000)).toBe(
    true,
  );
  await cluster.run(3_000);
  return cluster;
}

/** The founder dies, and its machine is cut off from all others when it is started again: it cannot but found anew. */
async function foundAgainCutOff(cluster: VirtualCluster, options: Partial<NodeOptions> = OPTIONS) {
  const [founder, ...others] = cluster.members as [VirtualMember, ...VirtualMember[]];
  cluster.kill(founder);
  await cluster.run(5_000);
  for (const { address } of others) cluster.network.partition(founder.address, address);
  const again = cluster.start(1, [], options);
  expect(await cluster.until(areReady([again]), LISTEN_MS + 2_000)).toBe(true);
  expect(again.node.clusterId).not.toBe(others[0]?.node.clusterId);
  return { again, others };
}

const conflicts = ({ log }: VirtualMember): string[] =>
  log.filter((line) => line.includes("which had a member"));

async function refusal(cluster: VirtualCluster, work: Promise<unknown>): Promise<unknown> {
  return cluster.settle(
    work.then(
      (value) => ({ answered: value }),
      (error: unknown) => error,
    ),
  );
}

describe("a founder that was cut off when it was started again", () => {
  test("stops answering as soon as its old cluster reaches it, keeps its writes for a backup, and says once what to do", async () => {
    const cluster = await clusterOf(1, 3);
    const { again, others } = await foundAgainCutOff(cluster);
    const { cache, watches } = again.node;
    await cluster.settle(cache.put("late", "write"));
    const watch = watches.watch("");
    cluster.network.heal();
    await cluster.run(HEARD_MS);
    const requests = [
      () => cache.put("later", "write"),
      () => cache.get("late"),
      () => cache.consistentGet("late"),
      () => Promise.resolve().then(() => cache.peek("late")),
      () => watch.next(),
      () => watches.watch("").next(),
    ];
    for (const request of requests)
      expect(await refusal(cluster, request())).toMatchObject({
        code: "CREMA_NOT_READY",
        message: expect.stringContaining("which had a member at this address"),
      });
    expect(again.node.notReadyReason()).toContain("crema backup");
    const newcomer = cluster.start(4, [1], OPTIONS);
    await cluster.run(LONG_MS);
    expect(newcomer.node.clusterId).not.toBe(again.node.clusterId);
    expect(again.node.notReadyReason()).not.toBeNull();
    expect(conflicts(again)).toHaveLength(1);
    expect(areReady(others)()).toBe(true);

    const chunks: Uint8Array[] = [];
    const sink = { write: (chunk: Uint8Array): void => void chunks.push(chunk.slice()) };
    await cluster.settle(backupApi(() => again.node, null).sendCut(["keys"], sink));
    expect(Buffer.concat(chunks).includes("late")).toBe(true);

    cluster.kill(again);
    const third = cluster.start(1, [], OPTIONS);
    expect(await cluster.until(areReady([third]), 10_000)).toBe(true);
    expect(third.node.clusterId).toBe(others[0]?.node.clusterId);
  });

  test("that nobody has written to stops answering, and gives its cluster up", async () => {
    const cluster = await clusterOf(2, 3);
    const { again, others } = await foundAgainCutOff(cluster);
    let successor: unknown = null;
    again.node.hooks.onGiveUp = (address) => {
      successor = address;
    };
    cluster.network.heal();
    await cluster.run(HEARD_MS);
    expect(await refusal(cluster, again.node.cache.put("key", "value"))).toMatchObject({
      code: "CREMA_NOT_READY",
    });
    expect(others.map(({ address }) => address)).toContainEqual(successor);
  });

  test("and has members of its own by now goes on: neither cluster gives way, and both say so once", async () => {
    const cluster = await clusterOf(3, 3);
    const { again, others } = await foundAgainCutOff(cluster);
    const newcomer = cluster.start(4, [1], OPTIONS);
    for (const { address } of others) cluster.network.partition(newcomer.address, address);
    const conflictsMet = new Map([again, newcomer, ...others].map((member) => [member, 0]));
    for (const member of conflictsMet.keys())
      member.node.events.add(({ type }) => {
        if (type === "cluster-conflict") conflictsMet.set(member, (conflictsMet.get(member) ?? 0) + 1);
      });
    expect(await cluster.until(() => again.node.control.map?.members.length === 2, 10_000)).toBe(true);
    await cluster.settle(again.node.cache.put("key", "value"));
    cluster.network.heal();
    for (let look = 0; look < 100; look++) {
      await cluster.run(1_000);
      expect(cluster.living.filter(({ node }) => node.notReadyReason() !== null)).toEqual([]);
    }
    for (const met of conflictsMet.values()) expect(met).toBeLessThanOrEqual(1);
    expect(conflictsMet.get(again)).toBe(1);
  });

  test("by force goes on, too: that is what it was told", async () => {
    const cluster = await clusterOf(4, 3);
    const { again } = await foundAgainCutOff(cluster, { ...OPTIONS, bootstrap: "force" });
    cluster.network.heal();
    await cluster.run(60_000);
    expect(again.node.notReadyReason()).toBeNull();
  });
});

describe("a node that starts with the disk of another cluster", () => {
  test("answers nobody, says once what is wrong, and is no trouble to the cluster of its seeds", async () => {
    const cluster = await clusterOf(5, 3);
    const stray = await cluster.startDurable(9, [], OPTIONS);
    expect(await cluster.until(areReady([stray]), 5_000)).toBe(true);
    await cluster.settle(stray.node.cache.put("key", "of another cluster"));
    cluster.kill(stray);
    const members = cluster.living.slice();
    const linesBefore = members.map(({ log }) => log.length);
    const again = await cluster.startDurable(9, [1], OPTIONS);
    for (let look = 0; look < 200; look++) {
      await cluster.run(20);
      expect(again.node.notReadyReason()).not.toBeNull();
      expect(await refusal(cluster, again.node.cache.get("key"))).toMatchObject({ code: "CREMA_NOT_READY" });
    }
    expect(again.node.notReadyReason()).toMatch(/belongs to cluster .*, but its seed/);
    const saidByThen = again.log.length;
    await cluster.run(LONG_MS);
    expect(again.log.slice(saidByThen)).toEqual([]);
    expect(again.log.filter((line) => line.includes(" error "))).toHaveLength(1);
    for (const [at, { log, node }] of members.entries()) {
      expect(log.slice(linesBefore[at]).filter((line) => !line.includes(" debug "))).toEqual([]);
      expect(node.notReadyReason()).toBeNull();
    }
  });

  test("of several members does not show its old copies either, even when it meets another of them", async () => {
    const cluster = new VirtualCluster(6);
    const machines = [1, 2, 3];
    for (const machine of machines) await cluster.startDurable(machine, machines, OPTIONS);
    expect(await cluster.until(() => cluster.ready && cluster.settledWith(3), 30_000)).toBe(true);
    await cluster.settle((cluster.living[0] as VirtualMember).node.cache.put("key", "of another cluster"));
    await cluster.run(1_000);
    for (const member of [...cluster.living]) cluster.kill(member);
    const other = cluster.start(9, [], OPTIONS);
    expect(await cluster.until(areReady([other]), 5_000)).toBe(true);
    const again = await cluster.startDurable(1, [9], OPTIONS);
    await cluster.run(5_000);
    expect(await refusal(cluster, again.node.cache.get("key"))).toMatchObject({ code: "CREMA_NOT_READY" });
    const fellow = await cluster.startDurable(2, [9], OPTIONS);
    await cluster.run(20_000);
    for (const { node } of [again, fellow])
      expect(await refusal(cluster, node.cache.get("key"))).toMatchObject({ code: "CREMA_NOT_READY" });
    expect(other.node.notReadyReason()).toBeNull();
  });

  test("that nobody has written to gives that up, and joins the cluster of its seeds", async () => {
    const cluster = await clusterOf(7, 3);
    const stray = await cluster.startDurable(9, [], OPTIONS);
    expect(await cluster.until(areReady([stray]), 5_000)).toBe(true);
    cluster.kill(stray);
    const again = await cluster.startDurable(9, [1], OPTIONS);
    let isGivenUp = false;
    again.node.hooks.onGiveUp = () => {
      isGivenUp = true;
    };
    expect(await cluster.until(() => isGivenUp, 75_000)).toBe(true);
  });
});

test("a durable node that is alone in its cluster answers nobody before it has listened for a moment", async () => {
  const cluster = new VirtualCluster(8);
  const first = await cluster.startDurable(1, [], OPTIONS);
  expect(await cluster.until(areReady([first]), 5_000)).toBe(true);
  await cluster.settle(first.node.cache.put("key", "value"));
  cluster.kill(first);
  const again = await cluster.startDurable(1, [], OPTIONS);
  await cluster.run(LISTEN_MS - 50);
  expect(again.node.notReadyReason()).toContain("is checking");
  expect(await refusal(cluster, again.node.cache.get("key"))).toMatchObject({ code: "CREMA_NOT_READY" });
  expect(await cluster.until(areReady([again]), 3_000)).toBe(true);
  expect(await cluster.settle(again.node.cache.get("key"))).toBe("value");
});

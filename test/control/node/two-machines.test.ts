/**
 * Two machines, whole nodes in virtual time. One decides, the other stands by: the death of the second stops nothing, either may be
 * stopped in order, and what the first had acknowledged is on the second when the first is lost for good.
 */
import { describe, expect, test } from "vitest";
import { SYSTEM_GROUP } from "../../../src/foundation/base/ids.ts";
import { VirtualCluster, type VirtualMember } from "../../support/virtual-cluster.ts";

/** A request that waits for longer was not answered by a cluster that works. */
const PAUSE_MS_MAX = 1_500;

interface Pair {
  readonly cluster: VirtualCluster;
  readonly first: VirtualMember;
  readonly second: VirtualMember;
}

async function pairOf(seed: number, together = false): Promise<Pair> {
  const cluster = new VirtualCluster(seed);
  const seeds = together ? [1, 2] : [];
  const first = await cluster.startDurable(1, seeds);
  if (!together) expect(await cluster.until(() => cluster.ready, 3_000)).toBe(true);
  const second = await cluster.startDurable(2, together ? seeds : [1]);
  expect(await cluster.until(() => cluster.ready && isPaired(cluster), 30_000)).toBe(true);
  return { cluster, first, second };
}

/** Every group, that of the cluster map too, is decided by the same machine, and the other one keeps up. */
function isPaired(cluster: VirtualCluster): boolean {
  const [one, two] = cluster.living;
  if (one === undefined || two === undefined || !cluster.settledWith(2)) return false;
  const deciding = [one, two].filter(({ node }) =>
    [...node.groups.groups()].every(({ isLeader }) => isLeader),
  );
  return deciding.length === 1;
}

function decider({ cluster }: Pair): VirtualMember {
  return cluster.living.find(({ node }) => node.groups.get(SYSTEM_GROUP)?.isLeader === true) as VirtualMember;
}

/** Writes one key after the other through `member` until told to stop; answers the longest time one took, and how many there are. */
function writeOn(
  cluster: VirtualCluster,
  member: VirtualMember,
): () => Promise<{ keys: number; longestMs: number }> {
  let stopped = false;
  let keys = 0;
  let longestMs = 0;
  const work = (async () => {
    for (; !stopped; keys++) {
      const askedAtMs = cluster.clock.nowMs();
      await member.node.cache.put(`key:${keys}`, String(keys));
      longestMs = Math.max(longestMs, cluster.clock.nowMs() - askedAtMs);
      await new Promise<void>((resolve) => void member.clock.setTimer(10, resolve));
    }
  })();
  return async () => {
    stopped = true;
    await cluster.settle(work);
    return { keys, longestMs };
  };
}

async function countKeys({ cluster }: Pair, keys: number, member: VirtualMember): Promise<number> {
  let found = 0;
  for (let key = 0; key < keys; key++)
    if ((await cluster.settle(member.node.cache.consistentGet(`key:${key}`))) === String(key)) found++;
  return found;
}

describe("two machines", () => {
  for (const together of [false, true]) {
    const how = together ? "start together" : "one joined the other";
    test(`go on when the one that stands by dies, and take it back (${how})`, async () => {
      const pair = await pairOf(together ? 11 : 12, together);
      const { cluster, first, second } = pair;
      const deciding = decider(pair);
      const standby = deciding === first ? second : first;
      const end = writeOn(cluster, deciding);
      await cluster.run(500);
      cluster.kill(standby, "power-lost");
      await cluster.run(20_000);
      const machine = standby === second ? 2 : 1;
      await cluster.startDurable(machine, together ? [1, 2] : [1, 2].filter((seed) => seed !== machine));
      expect(await cluster.until(() => cluster.ready && isPaired(cluster), 30_000)).toBe(true);
      const { keys, longestMs } = await end();
      expect(longestMs).toBeLessThan(PAUSE_MS_MAX);
      expect(keys).toBeGreaterThan(1_000);
      expect(await countKeys(pair, keys, deciding)).toBe(keys);
    });
  }

  test("may both be stopped in order, one after the other, and nobody waits for long", async () => {
    const pair = await pairOf(21);
    const { cluster } = pair;
    for (const which of ["decides", "stands by", "decides", "stands by"] as const) {
      const deciding = decider(pair);
      const standby = cluster.living.find((member) => member !== deciding) as VirtualMember;
      const [stopping, staying] = which === "decides" ? [deciding, standby] : [standby, deciding];
      expect(await cluster.settle(stopping.node.view.unsafeToStopReason())).toBeNull();
      const end = writeOn(cluster, staying);
      await cluster.run(200);
      const askedAtMs = cluster.clock.nowMs();
      await cluster.settle(stopping.node.stop(async () => {}));
      expect(cluster.clock.nowMs() - askedAtMs).toBeLessThan(2_000);
      cluster.kill(stopping);
      await cluster.run(3_000);
      const { keys, longestMs } = await end();
      expect(longestMs, which).toBeLessThan(500);
      expect(await countKeys(pair, keys, staying)).toBe(keys);
      await cluster.startDurable(stopping.address.host.endsWith(".1") ? 1 : 2, [1, 2]);
      expect(await cluster.until(() => cluster.ready && isPaired(cluster), 30_000)).toBe(true);
    }
  });

  for (const seed of [31, 32, 33]) {
    test(`leave nothing acknowledged behind when the first is lost for good: recovery finds it (seed ${seed})`, async () => {
      const pair = await pairOf(seed);
      const { cluster, first, second } = pair;
      expect(decider(pair)).toBe(first);
      const acknowledged = new Map<string, string>();
      const write = async (client: number): Promise<void> => {
        for (let turn = 0; ; turn++) {
          await first.node.cache.put(`key:${client}`, String(turn));
          acknowledged.set(`key:${client}`, String(turn));
        }
      };
      for (let client = 0; client < 20; client++) write(client).catch(() => {});
      await cluster.run(300 + cluster.random.nextBelow(300));
      // What did not reach the second any more was acknowledged to nobody.
      cluster.network.partition(first.address, second.address);
      await cluster.run(100 + cluster.random.nextBelow(600));
      cluster.kill(first, "power-lost");
      const gone = (): boolean => second.node.gossip.member(first.node.nodeId)?.state === "dead";
      expect(await cluster.until(gone, 30_000)).toBe(true);
      expect(second.node.notReadyReason()).toMatch(/crema recover/);
      const { recovery } = second.node.control;
      const plan = await cluster.settle(recovery.plan());
      expect(plan.steps).toHaveLength(17);
      expect(plan.steps.every(({ node, lastIndex }) => node === second.node.nodeId && lastIndex > 0)).toBe(
        true,
      );
      await cluster.settle(recovery.run(plan.lost));
      expect(acknowledged.size).toBe(20);
      for (const [key, value] of acknowledged) {
        const found = await cluster.settle(second.node.cache.consistentGet(key));
        expect(Number(found), key).toBeGreaterThanOrEqual(Number(value));
      }
    });
  }
});

/**
 * Orders to leave at bad moments, on whole nodes in memory, in virtual time: machines die two at a time, and every one that is left is told
 * to leave, by itself or through another. No order that is not forced takes the last copy of an acknowledged key with it.
 */
import { describe, expect, test } from "vitest";
import { refuseLoss } from "../../../../src/control/node/lifecycle/leave-check.ts";
import { drainOther } from "../../../../src/control/node/lifecycle/shutdown-requests.ts";
import { CremaError } from "../../../../src/foundation/base/errors.ts";
import { Random } from "../../../../src/foundation/base/random.ts";
import { ShardMachine } from "../../../../src/requests/replica/shard-machine.ts";
import { VirtualCluster, type VirtualMember } from "../../../support/virtual-cluster.ts";

const KEYS = 120;
const SHARDS = 8;
const SEEDS = Array.from(
  { length: Number(process.env.LEAVE_SEEDS ?? 6) },
  (_, at) => Number(process.env.LEAVE_FIRST ?? 701) + at,
);

/** A member that ends when it has left, as a process does. */
function follow(cluster: VirtualCluster, member: VirtualMember): void {
  member.node.hooks.onDrainAsked = () => {
    const left = member.node.leave(async () => {}, { policy: "until-safe" });
    void left.then(() => member.alive && cluster.kill(member));
  };
}

async function fleetOf(seed: number, size: number, drainTimeoutMs: number): Promise<VirtualCluster> {
  const cluster = new VirtualCluster(seed);
  const options = { shards: SHARDS, drainTimeoutMs };
  cluster.start(1, [], options);
  expect(await cluster.until(() => cluster.ready, 3_000)).toBe(true);
  for (let machine = 2; machine <= size; machine++) cluster.start(machine, [1], options);
  for (const member of cluster.members) follow(cluster, member);
  expect(await cluster.until(() => cluster.ready && cluster.settledWith(3), 60_000)).toBe(true);
  const [writer] = cluster.members as [VirtualMember];
  const keys = Array.from({ length: KEYS }, (_, key) => `key:${key}`);
  await cluster.settle(Promise.all(keys.map((key) => writer.node.cache.put(key, key))));
  return cluster;
}

/** Keys of which some living node has a copy. */
function keysHeld({ living }: VirtualCluster): ReadonlySet<string> {
  const held = new Set<string>();
  for (const { node } of living)
    for (const { machine } of node.groups.groups())
      if (machine instanceof ShardMachine)
        for (let key = 0; key < KEYS; key++)
          if (machine.cache.query({ type: "get", key: `key:${key}` }, null) === `key:${key}`)
            held.add(`key:${key}`);
  return held;
}

describe("an order to leave at a bad moment", () => {
  for (const seed of SEEDS) {
    test(`takes no last copy with it (seed ${seed})`, async () => {
      const random = new Random(seed, 0x1ea5e);
      // Sooner over than gossip notices a death, or later.
      const isShort = random.nextBelow(2) === 0;
      const cluster = await fleetOf(seed, random.nextBetween(4, 6), isShort ? 300 : 10_000);
      const [first, second, ...others] = random.shuffle([...cluster.members]);
      if (first === undefined || second === undefined) throw new Error("no machines");
      cluster.kill(first, isShort ? "power-lost" : "killed");
      if (!isShort && random.nextBelow(3) > 0) await cluster.run(random.nextBelow(400));
      cluster.kill(second, "power-lost");
      await cluster.run(random.nextBelow(isShort ? 100 : 20_000));
      const held = keysHeld(cluster);
      let refused = 0;
      const orders = others.map(async (member, at) => {
        const via = others[(at + random.nextBelow(others.length)) % others.length] ?? member;
        try {
          if (via === member) {
            await refuseLoss(member.node, member.node.nodeId);
            await member.node.control.drain(member.node.nodeId, 5_000);
          } else await drainOther(via.node, member.node.nodeId, 30_000, {});
        } catch (error) {
          if (!(error instanceof CremaError)) throw error;
          if (error.code === "CREMA_LEAVE_REFUSED") refused++;
        }
      });
      // Not all are answered: some are asked through a node that leaves itself.
      void Promise.all(orders);
      await cluster.run(120_000);
      expect([...held].filter((key) => !keysHeld(cluster).has(key))).toEqual([]);
      expect(held.size).toBeGreaterThan(0);
      expect(refused + cluster.living.length).toBeGreaterThan(0);
    });
  }
});

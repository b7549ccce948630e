/** Scripts on a whole cluster: carried out once, and alike on all replicas, while nodes die and new ones are filled. */
import { expect, test } from "vitest";
import { ShardMachine } from "../../../src/requests/replica/shard-machine.ts";
import type { Router } from "../../../src/requests/routing/router.ts";
import type { Reply } from "../../../src/storage/shard/reply.ts";
import { sha1 } from "../../support/script-name.ts";
import { SCRIPT_ORDER } from "../../support/script-order.ts";
import { VirtualCluster, type VirtualMember } from "../../support/virtual-cluster.ts";

const COUNT = `
  local n = redis.call('incr', KEYS[1])
  redis.call('hset', KEYS[1] .. ':log', n, math.random() .. tostring({}) .. redis.call('time')[2])
  if n % 5 == 0 then error('five') end
  return n`;

function count(router: Router, key: string, seed: number, source: string | null): Promise<Reply> {
  const shard = router.shardOf(key);
  const place = { keys: [key], shard, ...router.shardMap.layout };
  const order = { ...SCRIPT_ORDER, name: sha1(COUNT), seed, atMs: 1_000, ...place };
  const command = { type: "run-script", source, order } as const;
  return new Promise((resolve, reject) =>
    router.write(shard, command, 20_000, { reply: resolve, fail: reject }),
  );
}

function digests({ node }: VirtualMember): ReadonlyMap<number, string> {
  const found = new Map<number, string>();
  for (const group of node.groups.groups()) {
    if (group.machine instanceof ShardMachine) found.set(group.id, group.machine.cache.digest());
  }
  return found;
}

test("replicas agree on what scripts did, also those that came later", async () => {
  const cluster = new VirtualCluster(71);
  for (const number of [1, 2, 3]) cluster.start(number, number === 1 ? [] : [1], { shards: 2 });
  expect(await cluster.until(() => cluster.ready && cluster.settledWith(3), 60_000)).toBe(true);
  const keys = ["{a}", "{b}", "{c}", "{d}"];
  let asked = 0;
  const ask = async (members: readonly VirtualMember[], source: string | null): Promise<void> => {
    const work = members.flatMap(({ node }) => keys.map((key) => count(node.router, key, ++asked, source)));
    await cluster.settle(Promise.all(work), 60_000);
  };
  await ask(cluster.members, COUNT);
  const [, , last] = cluster.members;
  if (last === undefined) throw new Error("three members were started");
  // Those that live know the script by its name.
  const dying = ask(cluster.members.slice(0, 2), null);
  cluster.kill(last);
  await dying;
  cluster.start(4, [1], { shards: 2 });
  expect(await cluster.until(() => cluster.ready && cluster.settledWith(3), 120_000)).toBe(true);
  await ask(cluster.living, null);
  await cluster.run(2_000);

  const [first, ...others] = cluster.living.map(digests);
  expect(first?.size).toBe(2);
  for (const other of others) expect(other).toEqual(first);
  const { cache } = (cluster.living[0] as VirtualMember).node;
  for (const key of keys) expect(await cluster.settle(cache.get(key))).toBe(String(asked / keys.length));
});

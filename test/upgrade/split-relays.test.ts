/** The client of release 0.2.0 in virtual time, on five nodes whose shards split while their leaders change. */
// @tier full-compute
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, test } from "vitest";
import { groupOfShard } from "../../src/foundation/base/ids.ts";
import { fleet, KEYS } from "../control/reshard/split-fleet.ts";
import { amount } from "../support/amount.ts";
import { oldRelease } from "./old-release.ts";

const CLIENT_MACHINE = 9;

async function oldClient(context, cluster) {
  const load = (file) => import(pathToFileURL(join(oldRelease(context, "0.2.0"), "dist/src", file)).href);
  const { ClusterClient } = await load("client/cluster-client.js");
  const keyHash = await (await load("placement/key-hash.js")).loadKeyHash();
  const streams = cluster.network.streams(cluster.address(CLIENT_MACHINE));
  const client = new ClusterClient(
    { clock: cluster.clock.process(), random: cluster.random.fork(), streams, keyHash },
    { nodes: [cluster.address(1)], requestTimeoutMs: 5_000, defaultTtlMs: 0 },
  );
  await cluster.settle(client.connect(5_000));
  const { CremaCache } = await load("crema-cache.js");
  return new CremaCache(() => client);
}

/** Hands a shard that the client knows to another of its voters. */
function changeLeader({ living, random }) {
  const id = groupOfShard(random.nextBelow(2));
  const leader = living.find(({ node }) => node.groups.get(id)?.isReadyLeader === true)?.node;
  if (leader === undefined) return;
  const others = leader.groups.get(id).raft.configuration.voters.filter((voter) => voter !== leader.nodeId);
  leader.groups.get(id).raft.transferLeader(others[random.nextBelow(others.length)]);
  leader.groups.markDirty(id);
}

const pause = (cluster, ms) => new Promise((resolve) => cluster.clock.setTimer(ms, resolve));

/** Repeats each of `calls` with the number of its round, from before a split until after it. `disturb` is called meanwhile. */
async function duringSplit({ cluster, node }, calls, disturb) {
  let isOver = false;
  const repeat = async (call, pauseMsMax) => {
    for (let round = 1; !isOver; round++) {
      await pause(cluster, 1 + cluster.random.nextBelow(pauseMsMax));
      await call(round);
    }
  };
  const split = async () => {
    await pause(cluster, 200);
    const splitting = node.resharding.run({ shards: 8 }, {}).then(async () => {
      await pause(cluster, 500);
      isOver = true;
    });
    await Promise.all([splitting, repeat(disturb, 200)]);
  };
  await cluster.settle(Promise.all([...calls.map((call) => repeat(call, 50)), split()]), 60_000);
}

/** Each gets a key of its own, and checks its result. */
const CALLS = {
  async pipeline(cache, key, round) {
    const values = await Promise.all([cache.increment(key), cache.increment(key), cache.consistentGet(key)]);
    expect(values.map(Number)).toEqual([2 * round - 1, 2 * round, 2 * round]);
  },
  async ownWrite(cache, key, round) {
    await cache.put(key, `${round}`);
    expect(await cache.get(key)).toBe(`${round}`);
  },
  async pop(cache, key, round) {
    const list = cache.list(key);
    const [popped] = await Promise.all([list.shift({ waitMs: 5_000 }), list.push(`${round}`)]);
    expect(popped).toBe(`${round}`);
  },
  async lock(cache, key) {
    const lock = await cache.lock(key, { timeoutMs: 0 });
    expect(await lock.release()).toBe(true);
  },
  async load(cache, key, round) {
    expect(await cache.getOrSet(`${key}-${round}`, () => round)).toBe(round);
  },
};

const SEEDS = Array.from(
  { length: Number(process.env.CREMA_SPLIT_SEEDS ?? amount(1, 10)) },
  (_, at) => 1 + at,
);
const HASHES = ["xxhash64", "crc16"];
const CASES = HASHES.flatMap((keyHash) => SEEDS.map((seed) => [keyHash, seed]));
const fleetOf = (keyHash, seed) =>
  fleet(seed, { machines: 5, options: { keyHash }, durable: seed % 2 === 1 });

test.for(CASES)(
  "with %s, every call succeeds once and in order (seed %i)",
  async ([keyHash, seed], context) => {
    const nodes = await fleetOf(keyHash, seed);
    const { cluster } = nodes;
    const cache = await oldClient(context, cluster);
    cluster.network.setConditions({ tailRate: 0.02, tailDelayMs: 2 });
    const calls = Object.values(CALLS).flatMap((call) =>
      [0, 1, 2, 3].map((at) => (round) => call(cache, `${call.name}-${at}`, round)),
    );
    await duringSplit(nodes, calls, () => changeLeader(cluster));
  },
);

test.for(CASES)("with %s, a leader's death repeats no write (seed %i)", async ([keyHash, seed], context) => {
  const nodes = await fleetOf(keyHash, seed);
  const { cluster, node } = nodes;
  const cache = await oldClient(context, cluster);
  const counters = Array.from({ length: 16 }, (_, at) => ({ key: `count-${at}`, value: 0, inDoubt: 0 }));
  const increment = async (counter) => {
    let value = 0;
    try {
      value = Number(await cache.increment(counter.key));
    } catch (error) {
      if (error.ambiguous) counter.inDoubt++;
      else expect(error).toMatchObject({ retryable: true });
      return;
    }
    const unacknowledged = value - counter.value - 1;
    expect(unacknowledged).toBeGreaterThanOrEqual(0);
    expect(unacknowledged).toBeLessThanOrEqual(counter.inDoubt);
    Object.assign(counter, { value, inDoubt: counter.inDoubt - unacknowledged });
  };
  const killOrChangeLeader = () => {
    const id = cluster.leaderOf(groupOfShard(0));
    const leader = cluster.living.find((member) => member.node.nodeId === id && member.node !== node);
    const isDue = cluster.living.length === 5 && node.control.map.shardCount > 2;
    if (isDue && leader !== undefined) cluster.kill(leader);
    else changeLeader(cluster);
  };
  const calls = counters.map((counter) => () => increment(counter));
  await duringSplit(nodes, calls, killOrChangeLeader);
  expect(cluster.living).toHaveLength(4);
  const inDoubt = counters.map((counter) => counter.inDoubt);
  await cluster.settle(Promise.all(counters.map(increment)));
  for (const [at, counter] of counters.entries()) expect(counter.inDoubt).toBeLessThanOrEqual(inDoubt[at]);
});

test("with crc16, no key lands in the first shard while its split is delayed", async (context) => {
  const { cluster, node } = await fleetOf("crc16", 2);
  const splitting = node.resharding.run({ shards: 4 }, {});
  const id = groupOfShard(0);
  const leader = cluster.living.find((member) => member.node.nodeId === cluster.leaderOf(id));
  await cluster.until(() => node.control.map.shardCount === 4, 5_000);
  cluster.kill(leader);
  const cache = await oldClient(context, cluster);
  await cluster.settle(Promise.all([splitting, ...KEYS.map((key) => cache.put(key, "new"))]));
  const values = await cluster.settle(Promise.all(KEYS.map((key) => node.cache.consistentGet(key))));
  expect(values).toEqual(KEYS.map(() => "new"));
});

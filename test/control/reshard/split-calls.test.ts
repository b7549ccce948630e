/** Without faults, a split or a merge fails no call and delays none for long. Two of the five nodes, and the client, have no replica of a shard. */
// @tier full-compute
import { expect, test } from "vitest";
import { ANY_SHARD } from "../../../src/foundation/base/ids.ts";
import { CremaCache } from "../../../src/library/api/crema-cache.ts";
import { promisedReply } from "../../../src/requests/contracts/promised-reply.ts";
import { needsOtherShards } from "../../../src/storage/shard/reply.ts";
import { amount } from "../../support/amount.ts";
import { sha1 } from "../../support/script-name.ts";
import { connected } from "../../support/virtual-client.ts";
import { fleet, halved, KEYS } from "./split-fleet.ts";

const TIMEOUT_MS = 5_000;
/** Longer than a contended call of several steps takes on disks, and shorter than any timeout that ends a stall. */
const WAIT_MS_MAX = 750;
const READ = KEYS.slice(0, 8);

const acrossShards = ({ router }, command) =>
  promisedReply((sink) => router.write(ANY_SHARD, command, TIMEOUT_MS, sink));

/** As the Redis port does: on the shard of the declared key first, and across shards if the script leaves it. */
async function runScript(caller, source, key, args) {
  const { router } = caller;
  const shard = router.shardOf(key);
  const facts = { database: 0, isReadOnly: false, seed: 1, atMs: Math.floor(router.wallMs()), rights: "" };
  const order = { name: sha1(source), keys: [key], args, shard, ...facts, ...router.shardMap.layout };
  const command = { type: "run-script", source, order };
  const reply = await new Promise((reply, fail) => router.write(shard, command, TIMEOUT_MS, { reply, fail }));
  return (needsOtherShards(reply) ? await acrossShards(caller, command) : reply)[1];
}

/** Each call gets its caller and the number of its round, and checks its own result. */
const CALLS = {
  "commands across shards": {
    async read({ router }) {
      if (router.crossShard === null) return "skipped";
      const steps = READ.map((key) => ({ shard: ANY_SHARD, command: null, query: { type: "get", key } }));
      expect(await promisedReply((sink) => router.transact(steps, [], TIMEOUT_MS, sink))).toEqual(READ);
    },
    async rename(caller, round) {
      if (caller.router.crossShard === null) return "skipped";
      const { cache, name } = caller;
      const [from, to] = [`from-${name}-${round}`, `to-${name}-${round}`];
      await cache.put(from, "moved");
      await acrossShards(caller, { type: "rename", from, to, onlyIfAbsent: false });
      expect([await cache.consistentGet(from), await cache.consistentGet(to)]).toEqual([null, "moved"]);
    },
    async transaction({ cache, name }, round) {
      const counters = [0, 1, 2, 3].map((at) => ({ type: "increment", key: `count-${name}-${at}` }));
      expect((await cache.transaction(counters)).map(Number)).toEqual([round, round, round, round]);
    },
  },

  "contended keys": {
    async move(caller, round) {
      if (caller.router.crossShard === null) return "skipped";
      const [from, to] = [`belt:${round % 5}`, `belt:${(round + 1) % 5}`];
      await caller.cache.list(from).push("item");
      const moved = await acrossShards(caller, { type: "call", args: ["rpoplpush", from, to] });
      expect(moved).not.toBeNull();
    },
    async transfer({ cache }) {
      const steps = [1, -1, 1, -1].map((by, at) => ({ type: "increment", key: `account-${at}`, by }));
      expect((await cache.transaction(steps)).reduce((sum, value) => sum + Number(value), 0)).toBe(0);
    },
  },

  scripts: {
    async undeclaredKeys(caller, round) {
      if (caller.router.crossShard === null) return "skipped";
      const source =
        "redis.call('INCR', ARGV[1]) redis.call('INCR', ARGV[2]) return tostring(redis.call('INCR', KEYS[1]))";
      const args = [`a${round % 9}`, `b${round % 7}`];
      expect(await runScript(caller, source, `runs-${caller.name}`, args)).toBe(`${round}`);
    },
    async allShards(caller) {
      // Several callers would mostly wait for each other.
      if (caller.name !== 0) return "skipped";
      const source = "return tostring(#redis.call('KEYS', 'key-*'))";
      expect(await runScript(caller, source, "any", [])).toBe(`${KEYS.length}`);
    },
    async manyKeys({ cache, name }, round) {
      const space = cache.namespace(`many-${name}`);
      await space.setMany(READ.map((key) => [key, round]));
    },
  },

  "locks and blocking": {
    async lock({ cache }, round) {
      const lock = await cache.lock(`lock-${round % 7}`);
      expect(await lock.release()).toBe(true);
    },
    async semaphore({ cache }, round) {
      const permit = await cache.semaphore(`permits-${round % 7}`, 3);
      expect(await permit.release()).toBe(true);
    },
    async pop({ cache, name }, round) {
      const list = cache.list(`queue-${name}-${round}`);
      const [popped] = await Promise.all([list.shift({ waitMs: TIMEOUT_MS }), list.push("job")]);
      expect(popped).toBe("job");
    },
    async blockingMove({ cache, name, router }, round) {
      if (router.crossShard === null) return "skipped";
      const [from, to] = [`in-${name}-${round}`, `out-${name}-${round}`];
      const args = ["blmove", from, to, "left", "right", "5"];
      const moved = promisedReply((sink) => router.wait(ANY_SHARD, { args }, TIMEOUT_MS, TIMEOUT_MS, sink));
      await Promise.all([moved, cache.list(from).push("job")]);
      expect(await cache.list(to).shift()).toBe("job");
    },
  },

  caching: {
    async ownWrite({ cache, name }, round) {
      await cache.put(`own-${name}-${round % 16}`, `${round}`);
      expect(await cache.get(`own-${name}-${round % 16}`)).toBe(`${round}`);
    },
    async many({ cache, name }, round) {
      const space = cache.namespace(`many-${name}`);
      await space.setMany(READ.map((key) => [key, round]));
      expect(await space.getMany(READ)).toEqual(READ.map(() => round));
    },
    async tags({ cache, name }, round) {
      const [key, tag] = [`computed-${name}-${round}`, `tag-${name}-${round}`];
      expect(await cache.getOrSet(key, () => round, { tags: [tag] })).toBe(round);
      expect(await cache.invalidateTag(tag)).toBe(1);
    },
    async loads({ cache, name }, round) {
      const keys = READ.map((key) => `${key}-${name}-${round}`);
      expect(await cache.getOrSetMany(keys, (missing) => missing)).toEqual(keys);
    },
    async rateLimit({ cache, name }, round) {
      const limit = cache.rateLimit(`limit-${name}-${round}`, { limit: 1, perMs: 60_000 });
      expect([(await limit.take()).allowed, (await limit.take()).allowed]).toEqual([true, false]);
    },
  },

  "all shards": {
    async count({ cache }) {
      expect(await cache.entryCount()).toBe(KEYS.length);
    },
    async stats({ cache }) {
      expect((await cache.stats()).shards.length).toBeGreaterThan(1);
    },
    async position({ cache }) {
      expect(await cache.position()).toBeTypeOf("string");
    },
    async keys({ cache }) {
      for await (const key of cache.namespace("empty").keys()) expect.unreachable(key);
    },
    async watch({ cache }) {
      const watch = cache.watch("key-");
      await watch.started;
      await watch.return();
    },
  },
};

class Cache extends CremaCache {}

const SEEDS = Array.from(
  { length: Number(process.env.CREMA_SPLIT_SEEDS ?? amount(1, 10)) },
  (_, at) => 1 + at,
);
const CASES = Object.keys(CALLS).flatMap((kind) =>
  SEEDS.flatMap((seed) => [
    [kind, 2, 16, seed],
    [kind, 4, 2, seed],
  ]),
);

test.each(CASES)("%s, while %i shards become %i (seed %i)", async (kind, from, shards, seed) => {
  const options = { keyHash: seed % 4 === 0 ? "crc16" : "xxhash64" };
  const { cluster, node, split } = await fleet(seed, { machines: 5, options, durable: seed % 3 === 0 });
  await split(from);
  const callers = [...cluster.members.map((member) => member.node), await connected(cluster, 9)].map(
    (source, name) => ({ name, cache: new Cache(() => source), router: source.router }),
  );
  let isSplit = false;
  const slow = [];
  const repeat = async (call, caller) => {
    for (let round = 1; !isSplit; round++) {
      const beganMs = cluster.clock.nowMs();
      if ((await call(caller, round)) === "skipped") return;
      const tookMs = cluster.clock.nowMs() - beganMs;
      if (tookMs > WAIT_MS_MAX)
        slow.push(`${call.name} of caller ${caller.name} at ${beganMs}: ${tookMs} ms`);
      await new Promise((resolve) => cluster.clock.setTimer(cluster.random.nextBelow(4), resolve));
    }
  };
  const calling = callers.flatMap((caller) => Object.values(CALLS[kind]).map((call) => repeat(call, caller)));
  const splitting = (shards < from ? halved(cluster, shards) : node.resharding.run({ shards }, {})).then(
    () => {
      isSplit = true;
    },
  );
  await cluster.settle(Promise.all([...calling, splitting]), 60_000);
  expect(slow).toEqual([]);
});

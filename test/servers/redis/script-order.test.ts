/** A script may use any key, so it keeps its place in a pipeline with respect to all of them. */
import { beforeAll, describe, expect, test } from "vitest";
import { fleet, KEYS } from "../../control/reshard/split-fleet.ts";
import { redisOf, serve } from "../../support/virtual-redis.ts";

describe.each([
  [1, 1],
  [5, 4],
])("on %i nodes with %i shards", (machines, shards) => {
  let cluster = null;
  let router = null;
  let send = null;
  beforeAll(async () => {
    ({ cluster } = await fleet(1, { machines, options: { shards } }));
    const { node } = cluster.members.at(-1);
    const connection = (await redisOf(node))();
    router = node.router;
    send = (...commands) => serve(cluster, connection(...commands));
  });

  /** A script that increments an undeclared key, and has so far stayed on the shard of `{name}`. */
  async function trusted(name) {
    const increment = (key) => ["EVAL", `return redis.call('INCR', ARGV[1]) -- ${name}`, 1, `{${name}}`, key];
    await send(...Array(20).fill(increment(`{${name}}:runs`)));
    const keys = KEYS.map((key) => name + key);
    const far = keys.find((key) => router.shardOf(key) !== router.shardOf(name)) ?? keys[0];
    return { increment, near: `{${name}}:count`, far };
  }

  test("a read does not see a later script", async () => {
    const { increment, near } = await trusted("read");
    expect(await send(`GET ${near}`, increment(near), `GET ${near}`, increment(near))).toEqual([
      null,
      1,
      "1",
      2,
    ]);
  });

  test("no command overtakes a script that leaves its shard for the first time", async () => {
    const { increment, far } = await trusted("leave");
    expect(await send(`INCR ${far}`, increment(far), `INCR ${far}`, `GET ${far}`)).toEqual([1, 2, 3, "3"]);
  });

  test("nor does a script on the same shard", async () => {
    const { near, far } = await trusted("chain");
    const count = (key) => [
      "EVAL",
      "redis.call('GET', ARGV[1]) return redis.call('INCR', KEYS[1])",
      1,
      near,
      key,
    ];
    const keys = Array.from({ length: 40 }, (_, at) => (at === 25 || at === 30 ? far : near));
    expect(await send(...keys.map(count))).toEqual(keys.map((_, at) => at + 1));
  });

  test("scripts on one shard share log entries", async () => {
    const { increment, near } = await trusted("batch");
    const index = () => router.floorOf(router.shardOf(near));
    const before = index();
    expect((await send(...Array(100).fill(increment(near)))).at(-1)).toBe(100);
    expect(index() - before).toBeLessThan(10);
  });

  test("so do scripts on all shards that use only their declared keys", async () => {
    const increment = (key) => ["EVAL", "return redis.call('INCR', KEYS[1])", 1, `declared-${key}`];
    await send(...KEYS.map(increment));
    const before = router.floorOf(0);
    expect(await send(...KEYS.map(increment))).toEqual(KEYS.map(() => 2));
    expect(router.floorOf(0) - before).toBeLessThan(10);
  });

  if (machines > 1)
    test("scripts stay in order when their leader pauses", async () => {
      const shard = router.shardMap.ids.find((id) => !cluster.members.at(-1).node.shards.group(id)?.isLeader);
      const leader = cluster.members.find(({ node }) => node.shards.group(shard)?.isLeader);
      const { increment, near } = await trusted(KEYS.find((key) => router.shardOf(key) === shard));
      leader.clock.pause();
      expect(await send(...Array(30).fill(increment(near)))).toEqual(
        Array.from({ length: 30 }, (_, at) => at + 1),
      );
      leader.clock.resume();
    });

  test("a local read sees what a script wrote while it held all shards", async () => {
    const script = "redis.call('DBSIZE') for _, key in ipairs(ARGV) do redis.call('SET', key, KEYS[1]) end";
    const keys = KEYS.slice(0, 8);
    await send("READONLY");
    for (const key of keys)
      expect(await send(["EVAL", script, 1, `for-${key}`, ...keys], `GET ${key}`)).toEqual([
        null,
        `for-${key}`,
      ]);
    await send("READWRITE");
  });
});

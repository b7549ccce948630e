/** WATCH of a missing key aborts its transaction exactly if that key has been created since, even if it is gone again. */
import { expect, test } from "vitest";
import { openNode, openReplica, redisOf } from "../../library/read-replica/sources.ts";

const KEYS = Array.from({ length: 12 }, (_, at) => `key${at}`);
const FOR_EACH = (call) => `for _, key in ipairs(ARGV) do redis.call(${call}) end`;

async function commits(redis, ...command) {
  await redis("MULTI");
  await redis(...command);
  const replies = await redis("EXEC");
  expect(replies === null || Array.isArray(replies), String(replies)).toBe(true);
  return replies !== null;
}

test.each([1, 4])("every way to create and remove the key aborts, with %i shards", async (shards) => {
  const node = await openNode({ shards });
  const [watcher, other] = [await redisOf(node), await redisOf(node)];
  for (const changes of [
    ["SET k v", "DEL k"],
    ["INCR k", "GETDEL k"],
    ["RPUSH k v", "LPOP k"],
    ["SET k v PX 1"],
    ["HSET k f v", "FLUSHALL"],
    ["MSET a 1 b 2 k 3", "UNLINK a b k"],
    ["SET a v", "RENAME a k", "RENAME k b"],
    ["MULTI", "SADD k v", "SREM k v", "EXEC"],
    ["SELECT 1", "SET k v", "SWAPDB 0 1", "SWAPDB 0 1", "SELECT 0"],
  ]) {
    await watcher("WATCH k");
    for (const change of changes) await other(change);
    await expect.poll(() => other("EXISTS k")).toBe(0);
    expect(await commits(watcher, "PING"), changes.join()).toBe(false);
  }
  await watcher("WATCH k");
  for (const change of ["DEL k", "SET k v XX", "SET a v", "DEL a", "FLUSHALL", "WATCH k"])
    await other(change);
  expect(await commits(watcher, "PING")).toBe(true);
});

test.each([
  ["on one shard", ["SET k v"]],
  ["in two phases", ["MSET", ...KEYS]],
  ["across shards", ["EVAL", FOR_EACH("'SET', key, 1"), "0", ...KEYS]],
  ["across shards without a write", ["SUNION k a b c"]],
  [
    "again after its own creation of the key was undone",
    ["EVAL", FOR_EACH("'SET', key, 1"), "1", "k", "k", ...KEYS],
  ],
])("the mark decides a transaction that runs %s", async (_, command) => {
  const node = await openNode({ shards: 4 });
  const [watcher, other] = [await redisOf(node), await redisOf(node)];
  await watcher("WATCH k");
  expect(await commits(watcher, ...command)).toBe(true);
  await other("FLUSHALL");
  await watcher("WATCH k");
  for (const change of ["SET k v", "DEL k", "WATCH k"]) await other(change);
  expect(await commits(watcher, ...command)).toBe(false);
  expect(await other("DBSIZE")).toBe(0);
});

test("marks follow their keys through a split and a merge, also on a read replica", async () => {
  const node = await openNode({ shards: 2 });
  const replica = await openReplica(node, {});
  const other = await redisOf(node);
  const watchers = [];
  for (const server of [node, replica])
    for (const key of KEYS) {
      watchers.push(await redisOf(server));
      await watchers.at(-1)("WATCH", key);
    }
  await node.reshard({ shards: 4 });
  for (const key of KEYS.slice(0, 3)) for (const change of ["INCR", "DEL"]) await other(change, key);
  await other("EVAL", FOR_EACH("'INCR', key) redis.call('DEL', key"), "0", ...KEYS.slice(3, 6));
  await node.reshard({ shards: 2 });
  await replica.waitFor(await node.position());
  const expected = KEYS.map((_, at) => at >= 6);
  expect(await Promise.all(watchers.map((each) => commits(each, "PING")))).toEqual([
    ...expected,
    ...expected,
  ]);
});

/** Placement rules through the ports of nodes in this process. */
// @tier main-timing

import { expect, it, onTestFinished } from "vitest";
import { loadKeyHash } from "../../src/foundation/sharding/key-hash.ts";
import { ShardMap } from "../../src/foundation/sharding/shard-map.ts";
import { http, newFolder, openNode, openReplica, redisOf } from "../library/read-replica/sources.ts";
import { waitUntil } from "./wait-until.ts";

const KEYS = Array.from({ length: 12 }, (_, at) => `q:a:${at}`);
const PAIRS = KEYS.flatMap((key) => [key, key]);
const post = (node, path, pattern) =>
  http(node, path, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify({ pattern }),
  });

it.each(["xxhash64", "crc16"])(
  "suggests a rule, names what prevents it, and keeps it over a restart (%s)",
  async (keyHash) => {
    const options = { keyHash, dataDir: newFolder() };
    const node = await openNode(options);
    const [redis, blocked] = [await redisOf(node), await redisOf(node)];
    await redis("SELECT 2");
    await Promise.all(
      Array.from({ length: 100 }, (_, at) => redis("MSET", ...PAIRS.map((key) => key.replace("a", `${at}`)))),
    );
    expect((await (await http(node, "/status")).json()).suggestedRules).toEqual([
      { pattern: "q:*:", operations: 100 },
    ]);
    const refused = await post(node, "/placement/add", "q:*:");
    expect([refused.status, await refused.text()]).toEqual([
      409,
      expect.stringContaining("in database 2 exists"),
    ]);
    await redis("FLUSHALL");
    const plain = new ShardMap({ shardCount: 4, keyHash }, (await loadKeyHash()).modulo);
    const moving = KEYS.find((key) => plain.shardOf(key) !== plain.shardOf("q:a:"));
    const popped = blocked("BLPOP", moving, "0");
    await waitUntil("the client is blocked", 5_000, async () =>
      /blocked_clients:1/.test(await redis("INFO clients")),
    );
    await expect(node.placement.add("q:*:")).rejects.toThrow("a blocked client waits");
    await redis("SELECT 0");
    await redis("RPUSH", moving, "1");
    await popped;
    expect((await post(node, "/placement/add", "q:*")).status).toBe(400);
    expect((await post(node, "/placement/remove", "q:*:")).status).toBe(400);
    expect((await post(node, "/placement/add", "q:*:")).status).toBe(200);
    await redis("EVAL", "for at = 0, 11 do redis.call('SET', 'q:a:' .. at, at) end", "1", "q:a:0");
    expect(await node.getOrSet("q:a:computed", () => 7, { tags: ["tag"] })).toBe(7);
    expect(await redis("DEBUG RELOAD")).toBe("OK");
    await node.close();

    const again = await openNode(options);
    expect(await (await http(again, "/placement")).json()).toEqual(["q:*:"]);
    const restarted = await redisOf(again);
    for (const [at, key] of KEYS.entries()) expect(await restarted("GET", key)).toBe(`${at}`);
  },
);

it("reaches a read replica with the data, and survives its restart and promotion", async () => {
  const source = await openNode();
  const dataDir = newFolder();
  const first = await openReplica(source, { dataDir });
  await source.placement.add("q:*:");
  await (await redisOf(source))("MSET", ...PAIRS);
  await first.catchUp();
  const atReplica = await redisOf(first);
  expect(await atReplica("MGET", ...KEYS)).toEqual(KEYS);
  expect(
    await atReplica("EVAL_RO", "return redis.call('MGET', unpack(ARGV))", "1", KEYS[0], ...KEYS),
  ).toEqual(KEYS);
  await first.close();
  const [replica, late] = [await openReplica(source, { dataDir }), await openReplica(source)];
  expect(await (await redisOf(late))("MGET", ...KEYS)).toEqual(KEYS);
  await source.terminate();

  const node = await replica.promote({ port: 0 });
  onTestFinished(() => node.terminate());
  await waitUntil("the map has the rules", 5_000, () => node.placement.list().length > 0);
  expect(await (await redisOf(node))("MGET", ...KEYS)).toEqual(KEYS);
});

it("returns with an automatic backup, also into another number of shards", async () => {
  const folder = newFolder();
  const options = { backupTo: folder, restoreFrom: folder, backupIntervalMs: 100 };
  const first = await openNode(options);
  await first.placement.add("q:*:");
  await (await redisOf(first))("MSET", ...PAIRS);
  await first.close();
  const second = await openNode({ ...options, shards: 3 });
  expect(second.placement.list()).toEqual(["q:*:"]);
  expect(await (await redisOf(second))("MGET", ...KEYS)).toEqual(KEYS);
});

it("never applies half of a script or a cross-shard command while a rule comes and goes", async () => {
  const node = await openNode();
  const SCRIPT = `redis.call('INCR', KEYS[1]) redis.call('SET', ARGV[1], 1, 'EX', 99)
    redis.call('DEL', ARGV[1]) return redis.call('INCR', KEYS[2])`;
  let isChanging = true;
  let applied = 0;
  const clients = KEYS.slice(0, 4).map(async (key) => {
    const redis = await redisOf(node);
    while (isChanging) {
      const reply = await redis("EVAL", SCRIPT, "2", "{n}before", "{n}after", key);
      if (typeof reply === "number") applied++;
      else expect(reply).toMatch(/^-TRYAGAIN/);
      expect(await redis("SUNIONSTORE", key, "absent", "{n}absent")).toSatisfy(
        (stored) => stored === 0 || /^-TRYAGAIN/.test(stored),
      );
    }
  });
  for (let round = 0; round < 10; round++) await node.placement[round % 2 === 0 ? "add" : "remove"]("q:*:");
  isChanging = false;
  await Promise.all(clients);
  const redis = await redisOf(node);
  expect(applied).toBeGreaterThan(0);
  expect(await redis("MGET {n}before {n}after")).toEqual([`${applied}`, `${applied}`]);
  expect(await redis("INFO keyspace")).toContain("db0:keys=2,expires=0,");
});

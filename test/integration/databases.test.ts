/** Redis databases on three nodes with disks: keys stay apart for every client, through restarts, and in a backup. */
import { join } from "node:path";
import { expect, it } from "vitest";
import { crema, redisAt, testFolder } from "./durability/backup-process.ts";
import { DurableFleet } from "./durability/durable-fleet.ts";
import { TestCluster } from "./harness.ts";
import type { NodeProcess } from "./node-process.ts";
import { waitUntil } from "./wait-until.ts";

const KEYS = Array.from({ length: 200 }, (_, at) => `key:${at}`);

async function clientOf(node: NodeProcess, database: number): Promise<ReturnType<typeof redisAt>> {
  const redis = redisAt(node);
  await redis.select(database);
  return redis;
}

/** Every key is in databases 0 to 2, and tells there in which. */
async function expectApart(node: NodeProcess): Promise<void> {
  for (const database of [0, 1, 2]) {
    const redis = await clientOf(node, database);
    expect(await redis.mget(KEYS)).toEqual(KEYS.map((key) => `${database}:${key}`));
    expect(await redis.dbsize()).toBe(KEYS.length);
  }
  expect(await (await clientOf(node, 3)).dbsize()).toBe(0);
}

it("databases stay apart on all nodes, after a restart of all of them, and in a backup", async () => {
  const fleet = await DurableFleet.start(3, { shards: "3" });
  const nodes = () => [0, 1, 2].map((member) => fleet.node(member));
  await Promise.all(
    nodes().map(async (node, database) => {
      const redis = await clientOf(node, database);
      await Promise.all(KEYS.map((key) => redis.set(key, `${database}:${key}`)));
    }),
  );
  for (const node of nodes()) await expectApart(node);

  await fleet.kill([0, 1, 2]);
  await fleet.startStopped();
  for (const node of nodes()) await expectApart(node);

  const path = join(await testFolder(), "databases.crema");
  expect(await crema(fleet.node(0), "backup", "--out", path)).toMatchObject({ code: 0, errors: "" });
  const [target] = await new TestCluster().start(1, { shards: "3" });
  if (target === undefined) throw new Error("one node was started");
  expect(await crema(target, "restore", "--in", path)).toMatchObject({ code: 0, errors: "" });
  await expectApart(target);
});

it("what waits, listens, watches and swaps keeps to its database, whichever node it asks", async () => {
  const cluster = new TestCluster();
  const [first, second, third] = await cluster.start(3, { shards: "4", "keyspace-events": "KEA" });
  if (!first || !second || !third) throw new Error("three nodes were started");
  const [here, there, listener] = [
    await clientOf(first, 4),
    await clientOf(second, 4),
    await clientOf(third, 4),
  ];
  const elsewhere = redisAt(second);
  const heard: string[] = [];
  listener.on("message", (channel, text) => heard.push(`${channel} ${text}`));
  await listener.subscribe("__keyspace@4__:queue", "__keyspace@0__:queue");

  const popped = here.blpop("queue", 0);
  await waitUntil("it waits", 10_000, async () =>
    (await redisAt(first).info("clients")).includes("blocked_clients:1\r\n") ? true : null,
  );
  await elsewhere.rpush("queue", "of 0");
  await there.rpush("queue", "of 4");
  expect(await popped).toEqual(["queue", "of 4"]);
  await waitUntil("both events are heard", 10_000, () =>
    heard.some((line) => line.startsWith("__keyspace@4__:queue ")) &&
    heard.includes("__keyspace@0__:queue rpush")
      ? true
      : null,
  );

  await here.watch("watched");
  await elsewhere.set("watched", "of 0");
  expect(await here.multi().set("watched", "of 4").set("other", "of 4").exec()).not.toBeNull();
  await here.watch("watched");
  await there.set("watched", "changed");
  expect(await here.multi().set("watched", "late").exec()).toBeNull();

  expect(await there.call("SWAPDB", "0", "4")).toBe("OK");
  expect([await here.get("watched"), await elsewhere.get("watched"), await elsewhere.get("other")]).toEqual([
    "of 0",
    "changed",
    "of 4",
  ]);
  await here.flushdb();
  expect([await here.dbsize(), await elsewhere.dbsize()]).toEqual([0, 2]);
});

it("the longest key of database 0 is expired, evicted and restored after SWAPDB has moved it", async () => {
  const [node] = await new TestCluster().start(1, { shards: "1", "max-entries": "100", eviction: "lru" });
  const [zero, one] = [await clientOf(node, 0), await clientOf(node, 1)];
  const [expiring, lasting] = ["e", "l"].map((letter) => letter.repeat(65_535));
  await zero.multi().set(lasting, "v").set(expiring, "v", "PX", 300).exec();
  await zero.swapdb(0, 1);
  await waitUntil("the key expires", 20_000, async () => (await one.dbsize()) === 1 || null);

  const path = join(await testFolder(), "long.crema");
  expect(await crema(node, "backup", "--out", path)).toMatchObject({ code: 0, errors: "" });
  await zero.flushall();
  expect(await crema(node, "restore", "--in", path)).toMatchObject({ code: 0 });
  await zero.swapdb(0, 1);
  expect(await zero.get(lasting)).toBe("v");

  await zero.swapdb(0, 1);
  let added = 0;
  await waitUntil("the key is evicted", 20_000, async () => {
    await Promise.all(Array.from({ length: 20 }, () => zero.set(`key:${added++}`, "v")));
    return (await one.dbsize()) === 0 || null;
  });
});

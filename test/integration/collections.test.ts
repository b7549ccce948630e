/** Hashes, lists, sets and streams of all sizes, and functions, survive what strings survive: a restart from disk, and a backup that another cluster restores. */
// @tier main-timing
import { join } from "node:path";
import type { Redis } from "ioredis";
import { expect, it } from "vitest";
import { crema, redisAt, testFolder } from "./durability/backup-process.ts";
import { DurableFleet } from "./durability/durable-fleet.ts";
import { TestCluster } from "./harness.ts";

/** Of each large one: enough for many parts of a snapshot and blocks of a backup. */
const MEMBERS = 30_000;
/** Of the stream, which are longer. */
const ENTRIES = 1_000;

/** A library of functions. */
const GREETING = "#!lua name=greeting\nredis.register_function('greet', function() return 'hello' end)";

function numbered(name: string): readonly string[] {
  return Array.from({ length: MEMBERS }, (_, at) => `${name}:${at}`);
}

async function fill(client: Redis): Promise<void> {
  await client.call("function", "load", GREETING);
  await client.hset("{small}hash", { a: "1", b: "", c: "x".repeat(300) });
  await client.rpush("{small}list", "b", "a", "b");
  await client.sadd("{small}set", "1", "2");
  await client.pexpire("{small}set", 3_600_000);
  await client.hset("large hash", ...numbered("field").flatMap((field) => [field, `value of ${field}`]));
  await client.hset("large hash", "largest", "y".repeat(3_000_000));
  await client.rpush("large list", ...numbered("element"));
  await client.sadd("large set", ...numbered("member"));
  await client.set("string", "text");
  await client.xgroup("CREATE", "large stream", "readers", "0", "MKSTREAM");
  const adds = client.pipeline();
  for (let at = 0; at < ENTRIES; at++) adds.xadd("large stream", "*", "name", `${at}`.padStart(200, "."));
  await adds.exec();
  await client.xreadgroup("GROUP", "readers", "one", "COUNT", ENTRIES / 2, "STREAMS", "large stream", ">");
}

function withoutIdleTimes(pending: unknown[]): unknown[] {
  return (pending as unknown[][]).map(([id, consumer, , deliveries]) => [id, consumer, deliveries]);
}

async function contentsOf(client: Redis): Promise<unknown> {
  const sorted = async (members: Promise<string[]>): Promise<string> => (await members).sort().join(" ");
  return {
    hashes: [await client.hgetall("{small}hash"), await client.hgetall("large hash")],
    lists: [await client.lrange("{small}list", 0, -1), (await client.lrange("large list", 0, -1)).join(" ")],
    sets: [await sorted(client.smembers("{small}set")), await sorted(client.smembers("large set"))],
    string: await client.get("string"),
    function: await client.call("fcall", "greet", "0"),
    stream: [
      await client.xrange("large stream", "-", "+"),
      await client.xpending("large stream", "readers", "-", "+", ENTRIES).then(withoutIdleTimes),
      await client.call("xinfo", "groups", "large stream"),
    ],
    expires: (await client.pttl("{small}set")) > 3_000_000,
    keys: await client.dbsize(),
  };
}

it("a backup of collections is restored whole, and once", async () => {
  const [from] = await new TestCluster().start(1, { shards: "2" });
  const [to] = await new TestCluster().start(1, { shards: "3" });
  if (from === undefined || to === undefined) throw new Error("a node is missing");
  await fill(redisAt(from));
  const expected = await contentsOf(redisAt(from));
  const path = join(await testFolder(), "backup.crema");
  const taken = await crema(from, "backup", "--out", path);
  expect(taken, taken.errors).toMatchObject({ code: 0 });
  expect(taken.output).toContain("8 keys");
  for (const options of [[], ["--merge"]]) {
    const restored = await crema(to, "restore", "--in", path, ...options);
    expect(restored, restored.errors).toMatchObject({ code: 0 });
    expect(await contentsOf(redisAt(to))).toEqual(expected);
  }
});

it("collections come back from the disk as they were", async () => {
  const fleet = await DurableFleet.start(1);
  await fill(redisAt(fleet.node(0)));
  const expected = await contentsOf(redisAt(fleet.node(0)));
  await fleet.stop(0);
  await fleet.startStopped();
  expect(await contentsOf(redisAt(fleet.node(0)))).toEqual(expected);
});

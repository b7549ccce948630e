/** An import with --follow is complete or fails, and a failure never blocks the next attempt. */
// @tier long
import { expect, test } from "vitest";
import { amount } from "../../support/amount.ts";
import { lacksPrograms } from "../../support/requirements.ts";
import { oldRelease } from "../../upgrade/old-release.ts";
import { contents } from "./contents.ts";
import { failure, Importer, runImport, success, VERIFIED } from "./importer.ts";
import { writeAtRandom } from "./random-writes.ts";
import { clientAt, startRedis } from "./redis-process.ts";
import { sharedNode } from "./target-node.ts";

const SERVER = "redis-server";
const it = test.skipIf(lacksPrograms(SERVER));
const node = sharedNode();
const LAST_BIT = 8 * 16 * 1024 * 1024 - 1;

async function start(settings: Record<string, string> = {}) {
  const source = await startRedis(SERVER, settings);
  const [redis, crema] = [clientAt(source.port), clientAt(node.respPort)];
  let marks = 0;
  /** Waits until all writes so far are applied. */
  const caughtUp = async (importer: Importer): Promise<void> => {
    await redis.set("in:mark", ++marks);
    await importer.until("it has caught up", async () => (await crema.get("in:mark")) === `${marks}`);
  };
  const follow = async (...flags: string[]): Promise<Importer> => {
    const importer = new Importer(node, [source.url, "--follow", ...flags]);
    await importer.untilFollowing();
    return importer;
  };
  return { source, redis, crema, caughtUp, follow };
}

it("stops before the transaction of a refused write, and --skip-unsupported leaves out only its key", async () => {
  const { source, redis, crema, follow } = await start();
  await redis.setbit("full", LAST_BIT, 1);
  const importer = await follow();
  // Only the cluster refuses the APPEND below.
  await crema.setbit("full", 2 ** 32 - 1, 1);
  await redis.pipeline().incr("n").multi().incr("n").append("full", "x").incr("n").exec().incr("n").exec();
  expect(await importer.ended).toEqual(failure("Add --skip-unsupported"));
  expect(await crema.get("n")).toBe("1");
  expect(await runImport(node, "--finish")).toEqual(failure("the copy is incomplete"));

  await redis
    .pipeline()
    .setbit("full", 1, 1)
    .rpush("list", "x".repeat(2 ** 24 + 1))
    .set("list", "small")
    .exec();
  expect(await runImport(node, source.url, "--finish", "--skip-unsupported")).toEqual(success("left out: 2"));
  expect(await crema.mget("n", "full", "list")).toEqual(["4", null, "small"]);
});

it("copies and follows strings of more than 16 MiB", async () => {
  const { source, redis, crema, follow, caughtUp } = await start();
  const value = "0123456789abc".repeat(1_300_000);
  await redis.set("copied", value, "EX", 1_000);
  const importer = await follow();
  await redis
    .pipeline()
    .set("followed", value)
    .setbit("copied", LAST_BIT + 1, 1)
    .exec();
  await caughtUp(importer);
  await importer.kill();
  expect(await runImport(node, source.url, "--finish", "--verify")).toEqual(VERIFIED);
  expect([await crema.strlen("copied"), await crema.strlen("followed")]).toEqual([
    value.length,
    value.length,
  ]);
});

it("continues an import of release 0.3.0, and --resync gets past the write at which it stops", async (context) => {
  const { source, redis, crema, caughtUp } = await start();
  await redis.set("n", 0, "EX", 1_000);
  const old = new Importer(node, [source.url, "--follow"], {}, oldRelease(context, "0.3.0"));
  // A mark that is written earlier can arrive in the snapshot, before the copy is recorded as complete.
  await old.untilFollowing();
  await caughtUp(old);
  await old.kill();
  await redis.pipeline().incr("n").set("x".repeat(70_000), 1).del("x".repeat(70_000)).incr("n").exec();
  expect(await runImport(node, source.url, "--follow")).toEqual(failure("a key name that is"));
  expect([await crema.get("n"), await redis.info("stats")]).toEqual([
    "1",
    expect.stringContaining("sync_full:1\r"),
  ]);
  expect(await runImport(node, source.url, "--finish", "--resync", "--verify")).toEqual(VERIFIED);
  expect(await crema.ttl("n")).toBeLessThanOrEqual(1_000);
});

it("repeats a failed copy without --resync, unless clients have added keys, and keeps its checkpoint from the source's keys", async () => {
  const { source, redis, crema, follow, caughtUp } = await start();
  await redis.mset("a", "x".repeat(2_000_000));
  await clientAt(source.port, { db: 1 }).rpush("crema:import:0", 1);
  expect(await runImport(node, source.url, "--follow")).toEqual(failure("reserved"));
  expect(await runImport(node, "--finish")).toEqual(failure("not all keys were copied"));
  await crema.set("own", 1);
  expect(await runImport(node, source.url, "--follow")).toEqual(failure("Add --resync"));
  await crema.del("own");
  const importer = await follow("--skip-unsupported");
  await redis.pipeline().swapdb(0, 1).rpush("crema:import:0", 2).flushdb().exec();
  // Crema cannot run these in one transaction.
  await redis
    .multi()
    .rpush("l", 1, 2, 3)
    .rpoplpush("l", "m")
    .rpoplpush("l", "n")
    .rpoplpush("l", "o")
    .swapdb(0, 2)
    .exec();
  await caughtUp(importer);
  expect(await runImport(node, source.url, "--verify")).toEqual(VERIFIED);

  await crema.mset("x", 1, "y", 1, "z", 1);
  expect(await runImport(node, source.url, "--finish", "--verify")).toEqual(failure("3 differences"));
  expect(await runImport(node, "--finish")).toEqual(failure("--verify has found differences"));
});

it("survives eviction, and then finishes only with --partial", async () => {
  const { redis, crema, follow, caughtUp } = await start();
  const importer = await follow();
  await crema.config("SET", "max-entries", "20", "maxmemory-policy", "allkeys-lru");
  for (let at = 0; at < 200; at++) await crema.set(`other:${at}`, 1);
  await crema.config("SET", "max-entries", "0");
  await redis.set("expires", 1, "EX", 1_000);
  await caughtUp(importer);
  expect(await runImport(node, "--finish")).toEqual(failure("has evicted keys"));
  await caughtUp(importer);
  await crema.del("crema:import:0");
  expect(await runImport(node, "--finish", "--partial")).toEqual(success("but the copy is incomplete"));
  expect(await crema.ttl("expires")).toSatisfy((seconds) => seconds > 0 && seconds <= 1_000);
});

it("records a stop at the memory limit, skips nothing for it, and can copy again on the full node", async () => {
  const { source, redis, crema, follow } = await start();
  await redis.set("large", "x".repeat(2_000_000));
  const importer = await follow("--skip-unsupported");
  await crema.config("SET", "maxmemory", "1mb");
  await redis.rpush("list", 1);
  expect(await importer.ended).toEqual(failure("OOM"));
  expect(await runImport(node, "--finish")).toEqual(failure("stopped at a write"));
  await redis.del("large");
  expect(await runImport(node, source.url, "--finish", "--resync", "--verify")).toEqual(VERIFIED);
});

it("does not take a replica without a link to its primary for up to date", async () => {
  const primary = await startRedis(SERVER, { "repl-ping-replica-period": "1" });
  const { source, redis, follow } = await start({ replicaof: `127.0.0.1 ${primary.port}` });
  await clientAt(primary.port).set("k", 1);
  await expect.poll(() => redis.get("k")).toBe("1");
  const importer = await follow();
  await primary.kill();
  await importer.until("it reports the link", () => importer.output.includes("to its primary is down"));
  for (const argv of [
    ["--finish"],
    [source.url, "--finish"],
    [source.url, "--verify"],
    [source.url, "--scan", "--dry-run"],
  ])
    expect(await runImport(node, ...argv)).toEqual(failure("link to its primary"));
  await redis.replicaof("NO", "ONE");
  expect(await runImport(node, source.url, "--finish", "--verify")).toEqual(VERIFIED);
});

it("with a filter, each selected key is equal to the source's or is known to be left out", async () => {
  const { source, redis, crema, follow, caughtUp } = await start();
  const importer = await follow("--prefix", "in:", "--skip-unsupported");
  for (let seed = 0; seed < amount(15, 300); seed++) {
    await writeAtRandom(source.port, seed, 30, ["in:a", "in:b", "out"]);
    await caughtUp(importer);
    const leftOut = JSON.parse((await crema.get("crema:import:0")) ?? "").leftOut.map((key) => key.join(" "));
    const values = async (port: number, isWanted: (key: string) => boolean) =>
      new Map(
        Object.entries(await contents(port)).flatMap(([key, [value]]) =>
          isWanted(key) ? [[key, value]] : [],
        ),
      );
    expect(await values(node.respPort, (key) => !key.includes("crema:"))).toEqual(
      await values(source.port, (key) => key.includes(" in:") && !leftOut.includes(key)),
    );
  }
  expect(await runImport(node, source.url, "--follow", "--prefix", "other")).toEqual(
    failure("began with another"),
  );
  const otherClient = setInterval(() => redis.incr("busy"), 50);
  const finished = await runImport(node, source.url, "--finish").finally(() => clearInterval(otherClient));
  expect([finished.code, await redis.exists("busy"), await crema.exists("busy")]).toEqual([0, 1, 0]);
});

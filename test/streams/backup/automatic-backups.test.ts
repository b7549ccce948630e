/** Automatic backups of single nodes in this process, in a directory. The simulator and test/integration/durability cover fleets. */
// @tier main-timing
import { randomBytes } from "node:crypto";
import { cp, readdir, rm, truncate, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { Redis } from "ioredis";
import { expect, it, onTestFinished } from "vitest";
import { CremaNode } from "../../../src/index.ts";
import { findArchivedState } from "../../../src/streams/backup/archive/archive-reader.ts";
import { openLocation } from "../../../src/streams/buckets/open-location.ts";
import { crema, testFolder } from "../../integration/durability/backup-process.ts";
import type { NodeProcess } from "../../integration/node-process.ts";
import { waitUntil } from "../../integration/wait-until.ts";
import { freePorts } from "../../support/free-ports.ts";

const LIBRARY = "#!lua name=lib\nredis.register_function('one', function() return 1 end)";

async function start({ signal, ...options }: Record<string, unknown> = {}, lines: string[] = []) {
  const node = await CremaNode.open(
    { port: 0, respPort: 0, httpPort: 0, shards: 3, backupIntervalMs: 100, ...options },
    {
      signal,
      onEvent: ({ type }) => void lines.push(`event: ${type}`),
      onLog: (level, message) => void lines.push(`${level}: ${message}`),
    },
  );
  onTestFinished(() => node.close());
  const redis = new Redis({ host: "127.0.0.1", port: node.respAddress?.port, retryStrategy: () => null });
  redis.on("error", () => undefined);
  onTestFinished(() => redis.disconnect());
  const target = { ready: { http: `127.0.0.1:${node.httpAddress?.port}` } } as NodeProcess;
  return { node, redis, lines, run: (...argv: string[]) => crema(target, ...argv) };
}

const logged = (lines: readonly string[], pattern: RegExp) =>
  waitUntil(`${pattern} is logged`, 5_000, () => lines.find((line) => pattern.test(line)) ?? null);

/** An idle cluster stores nothing, so this keeps writing. */
async function untilStored(folder: string, redis: Redis): Promise<void> {
  const nowMs = Date.now();
  await waitUntil("the backup is up to date", 5_000, async () => {
    await redis.multi().set("tick", "").del("tick").exec();
    return ((await findArchivedState(openLocation(folder, "", [])))?.point.asOfMs ?? 0) > nowMs ? true : null;
  });
}

it("a stopped cluster returns with everything, from its backup location and from a backup file", async () => {
  const [folder, files] = [await testFolder(), await testFolder()];
  const [backupKeyFile, file] = [join(files, "key"), join(files, "cut.crema")];
  await writeFile(backupKeyFile, randomBytes(32).toString("base64"), { mode: 0o600 });
  const options = { backupTo: folder, restoreFrom: folder, backupKeyFile };
  const first = await start(options);
  const members = Array.from({ length: 20_000 }, (_, at) => `member ${at}`);
  await first.redis
    .pipeline()
    .rpush("list", ...members)
    .sadd("set", ...members)
    .set("gone", "1")
    .exec();
  await first.node.eventual("space").put("old", "1");
  await first.node.close();

  const second = await start({ ...options, shards: 2 });
  await logged(second.lines, /completed the full backup/);
  await second.redis
    .pipeline()
    .lpop("list")
    .del("gone")
    .set("ttl", "1", "EX", 600)
    .function("LOAD", LIBRARY)
    .exec();
  await second.node.eventual("space").put("new", "2");
  expect(await second.run("user", "set", "alice", "on", ">secret", "+get", "~*")).toMatchObject({ code: 0 });
  expect(await second.run("backup", "--out", file)).toMatchObject({ code: 0 });
  const { token } = await second.node.lock("lock");
  const version = (await second.node.getVersioned("ttl"))?.version ?? Number.NaN;
  await second.node.close();

  const [restored, filled] = [await start({ restoreFrom: folder, backupKeyFile }), await start()];
  expect((await filled.run("restore", file)).output).toMatch(
    /2 eventual records, 1 user.*created users.*: alice\n/s,
  );
  for (const { node, redis } of [restored, filled]) {
    expect((await redis.keys("*")).sort()).toEqual(["list", "set", "ttl"]);
    expect(await redis.lrange("list", 0, -1)).toEqual(members.slice(1));
    expect(await redis.scard("set")).toBe(members.length);
    expect(await redis.ttl("ttl")).toBeGreaterThan(500);
    expect(await redis.fcall("one", 0)).toBe(1);
    expect([await node.eventual("space").get("old"), await node.eventual("space").get("new")]).toEqual([
      "1",
      "2",
    ]);
    expect((await node.lock("lock")).token).toBeGreaterThan(token);
    expect((await node.getVersioned("ttl"))?.version).toBeGreaterThan(version);
    expect(await redis.auth("alice", "secret")).toBe("OK");
  }
  await expect(findArchivedState(openLocation(folder, "", []))).rejects.toThrow("is encrypted");
  await expect(findArchivedState(openLocation(folder, "", [randomBytes(32)]))).rejects.toThrow(
    "not in the key file",
  );
}, 60_000);

it("a restore leaves out the keys of a lease, unless they were written again", async () => {
  const [backupTo, file] = [await testFolder(), join(await testFolder(), "cut.crema")];
  const { node, redis, run } = await start({ backupTo });
  const lease = await node.lease({ ttlMs: 60_000 });
  for (const key of ["leased", "detached"]) await node.put(key, "1", { lease });
  await node.put("detached", "2");
  expect((await run("backup", "--out", file)).code).toBe(0);
  await untilStored(backupTo, redis);
  await node.terminate();

  const [fromLocation, fromFile] = [await start({ restoreFrom: backupTo }), await start()];
  expect((await fromFile.run("restore", file)).code).toBe(0);
  for (const restored of [fromLocation, fromFile])
    expect(await restored.redis.mget("leased", "detached")).toEqual([null, "2"]);
});

it("a restore stops at a moment, or before a damaged object, and another cluster leaves the history alone", async () => {
  const folder = await testFolder();
  const { node, redis, run, lines } = await start({ backupTo: folder });
  await logged(lines, /completed the full backup/);
  await redis.mset("a", "1", "b", "1");
  await untilStored(folder, redis);
  const at = new Date().toISOString();
  await waitUntil("the moment has passed", 1_000, () => (Date.now() > Date.parse(at) + 20 ? true : null));
  await redis.flushall();
  await untilStored(folder, redis);
  expect(await run("restore", "--from", folder, "--at", at)).toMatchObject({ code: 0, errors: "" });
  expect(await redis.mget("a", "b")).toEqual(["1", "1"]);
  await untilStored(folder, redis);
  await redis.set("a", "2");
  await untilStored(folder, redis);
  await redis.set("a", "3");
  await node.close();
  await expect(findArchivedState(openLocation(folder, "", []), 1)).rejects.toThrow("no backup is that old");

  const names = await readdir(folder, { recursive: true });
  const stranger = await start({ backupTo: folder, backupRetentionMs: 1_000 });
  await logged(stranger.lines, /^error: .*holds the backups of cluster/);
  await stranger.node.close();
  expect(await readdir(folder, { recursive: true })).toEqual(names);

  const segments = names.filter((name) => /^chains.+[/\\]\d{9}-/.test(name)).sort();
  for (const damage of [(path: string) => truncate(path, 20), (path: string) => rm(path)]) {
    const copy = await testFolder();
    await cp(folder, copy, { recursive: true });
    await damage(join(copy, segments.at(-2) as string));
    const restored = await start({ restoreFrom: copy });
    await logged(
      restored.lines,
      /^error: chains.* is (truncated|missing); restoring the last complete state/,
    );
    expect(await restored.redis.get("b")).toBe("1");
    await damage(join(copy, segments[0] as string));
    await expect(findArchivedState(openLocation(copy, "", []))).rejects.toThrow("no backup is complete");
  }
}, 60_000);

it("a location that cannot be read keeps a new cluster from serving", async () => {
  const lines: string[] = [];
  const stop = new AbortController();
  const starting = start({ restoreFrom: join(await testFolder(), "unmounted"), signal: stop.signal }, lines);
  await logged(lines, /^error: the restore failed .*unmounted does not exist/);
  stop.abort();
  await expect(starting).rejects.toMatchObject({ code: "CREMA_ABORTED" });
  await expect(start({ backupTo: "gs://bucket" })).rejects.toThrow("s3://bucket/prefix or a directory");
});

it("a location without a backup keeps a new cluster from serving, unless the cluster writes to it", async () => {
  const lines: string[] = [];
  const stop = new AbortController();
  const options = { restoreFrom: await testFolder(), backupTo: await testFolder(), signal: stop.signal };
  const starting = start(options, lines);
  await logged(lines, /^error: the restore failed .*holds no backup: correct --restore-from/);
  stop.abort();
  await expect(starting).rejects.toMatchObject({ code: "CREMA_ABORTED" });
  expect(await readdir(options.backupTo)).toEqual([]);
});

it("a cold start is reported only if the location holds no backup", async () => {
  const folder = await testFolder();
  const [port] = await freePorts(1);
  const options = {
    backupTo: folder,
    restoreFrom: folder,
    port,
    seeds: [`127.0.0.1:${port}`],
    bootstrap: "force",
  };
  const empty = await start(options);
  await logged(empty.lines, /completed the full backup/);
  expect(empty.lines.filter((line) => line === "event: cold-start")).toHaveLength(1);
  await empty.node.close();
  const restored = await start(options);
  await logged(restored.lines, /restored the state/);
  expect(restored.lines).not.toContain("event: cold-start");
});

it("renaming keys that exceed the backlog leaves no hole in the history", async () => {
  const folder = await testFolder();
  const { redis, lines } = await start({ backupTo: folder, changeBacklogBytes: 4 * 2 ** 20 });
  await logged(lines, /completed the full backup/);
  const value = randomBytes(3_000_000);
  // A string this long is also stored in parts. Its zeros cost nothing.
  const offset = 48 * 2 ** 20;
  await redis.setrange("string", offset, value.subarray(0, 1_500_000));
  await redis.append("string", value.subarray(1_500_000));
  await untilStored(folder, redis);
  await redis.rpush("{a}list", value, "last");
  await untilStored(folder, redis);
  const moment = async (): Promise<string> => {
    const atMs = Date.now() + 20;
    await waitUntil("the moment has passed", 1_000, () => (Date.now() > atMs + 20 ? true : null));
    return new Date(atMs).toISOString();
  };
  const before = await moment();
  await redis
    .multi()
    .rename("string", "{string}moved")
    .rename("{a}list", "{a}moved")
    .rpush("{a}moved", "more")
    .exec();
  const after = await moment();
  await redis.flushall();
  await untilStored(folder, redis);
  for (const [restoreAt, string, list, rest] of [
    [before, "string", "{a}list", ["last"]],
    [after, "{string}moved", "{a}moved", ["last", "more"]],
  ]) {
    const restored = (await start({ restoreFrom: folder, restoreAt })).redis;
    expect(await restored.dbsize()).toBe(2);
    expect(value.equals(await restored.getrangeBuffer(string, offset, -1))).toBe(true);
    expect(await restored.lrange(list, 1, -1)).toEqual(rest);
  }
}, 60_000);

/**
 * `npm run bench -- restore-overwrites --seconds N --keys N`: a client overwrites strings and hashes at full speed, and the node is killed.
 * It fails unless the location then restores within three times the time of a full backup of the same state.
 */
import { deepEqual, ok } from "node:assert/strict";
import { mkdir, mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { Redis } from "ioredis";
import { CremaProcess } from "./clusters/crema-process.ts";
import { waitUntil } from "./wait-until.ts";

const WRITES_AT_ONCE = 2_000;
const VALUE_BYTES = 100;
const ROUNDS = 3;
const RATIO_MAX = 3;
const LIMIT_MS = 600_000;

const { values } = parseArgs({
  options: { seconds: { type: "string", default: "600" }, keys: { type: "string", default: "2000" } },
});
const [seconds, keys] = [Number(values.seconds), Number(values.keys)];
if (!(seconds > 0) || !Number.isInteger(keys) || keys < 1)
  throw new RangeError("--seconds and --keys must be positive numbers");

const folder = await mkdtemp(join(tmpdir(), "crema-restore-"));
const [busy, fresh] = [join(folder, "busy"), join(folder, "fresh")];
try {
  await Promise.all([mkdir(busy), mkdir(fresh)]);
  const written = await withNode({ "backup-to": busy }, async (node, redis) => {
    const writes = await overwrite(redis);
    await untilStored(node);
    const fulls = (await readdir(join(busy, "heads"))).length;
    console.log(`${writes} writes to ${keys} keys in ${seconds} s, with ${fulls} full backups`);
    return sampleOf(redis);
  });
  await withNode({ "restore-from": busy, "backup-to": fresh }, untilStored);
  const times: [number[], number[]] = [[], []];
  for (let round = 0; round < ROUNDS; round++)
    for (const [at, location] of [busy, fresh].entries()) {
      const startedAtMs = performance.now();
      await withNode({ "restore-from": location }, async (_, redis) => {
        times[at]?.push(performance.now() - startedAtMs);
        deepEqual(await sampleOf(redis), written);
      });
    }
  const [busyMs = 0, freshMs = 0] = times.map((each) => Math.round(Math.min(...each)));
  const ratio = busyMs / freshMs;
  console.log(
    `ready after ${busyMs} ms, and after ${freshMs} ms from a full backup: ${ratio.toFixed(2)} times`,
  );
  ok(ratio <= RATIO_MAX, "the overwrites prolong the restore too much");
} finally {
  await rm(folder, { recursive: true });
}

/** Calls `work` when the node serves, and kills the node afterwards. */
async function withNode<Result>(
  flags: Readonly<Record<string, string>>,
  work: (node: CremaProcess, redis: Redis) => Promise<Result>,
): Promise<Result> {
  const node = new CremaProcess("the node", flags);
  let redis: Redis | null = null;
  try {
    await waitUntil("the node serves", LIMIT_MS, async () => {
      node.server.expectRunning();
      const response = await fetch(`http://${node.ready.http}/readyz`);
      return response.ok ? null : response.text();
    });
    redis = new Redis({ host: "127.0.0.1", port: node.respPort });
    return await work(node, redis);
  } finally {
    redis?.disconnect();
    await node.server.kill();
  }
}

async function overwrite(redis: Redis): Promise<number> {
  let writes = 0;
  for (const untilMs = performance.now() + seconds * 1_000; performance.now() < untilMs;) {
    const pipeline = redis.pipeline();
    const value = String(writes).padEnd(VALUE_BYTES, ".");
    for (const end = writes + WRITES_AT_ONCE; writes < end; writes++) {
      const number = writes % keys;
      if (number % 2 === 0) pipeline.set(`page:${number}`, value);
      else pipeline.hset(`session:${number}`, "seen", value);
    }
    for (const [error] of (await pipeline.exec()) ?? []) if (error !== null) throw error;
  }
  return writes;
}

function untilStored(node: CremaProcess): Promise<void> {
  const sinceMs = performance.now();
  return waitUntil("the backup has all writes", LIMIT_MS, async () => {
    const waitedMs = performance.now() - sinceMs;
    return ((await node.status()).backup?.ageMs ?? waitedMs) < waitedMs ? null : "it is older";
  });
}

function sampleOf(redis: Redis): Promise<unknown[]> {
  return Promise.all([redis.dbsize(), redis.get("page:0"), redis.hgetall("session:1")]);
}

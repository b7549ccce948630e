/**
 * `npm run bench -- restore --megabytes N`: five nodes hold N MiB, written among short-lived keys. All are killed, and return one by one
 * from SeaweedFS. It fails unless the contents are equal and the peak memory stays below 1.5 times that of a serving node. Needs Linux.
 *
 * With `--against-drain`, one node holds the data. It is drained into a second, which is killed and restored. That fails if the restore
 * takes more than three times as long as the drain. `--value-bytes` sizes the values, and `--profile DIR` profiles the restoring node.
 */
import { equal, ok } from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { parseArgs } from "node:util";
import { Redis } from "ioredis";
import { freePorts } from "../support/free-ports.ts";
import { CremaProcess } from "./clusters/crema-process.ts";
import { startSeaweed } from "./clusters/seaweed.ts";
import { missingToSettle } from "./clusters/settled.ts";
import { waitUntil } from "./wait-until.ts";

const NODES = 5;
const MIB = 2 ** 20;
const KEYS_AT_ONCE = 256;
/** Three replicas on five nodes fit into this share of the data, and on four they do not. */
const LIMIT_SHARE = 0.72;
const DRAINS_MAX = 3;
const RETURN_EVERY_MS = 3_000;
const LIMIT_MS = 1_200_000;

const { values } = parseArgs({
  options: {
    megabytes: { type: "string", default: "1024" },
    "against-drain": { type: "boolean" },
    "value-bytes": { type: "string", default: "4096" },
    profile: { type: "string" },
  },
});
const megabytes = Number(values.megabytes);
if (!Number.isInteger(megabytes) || megabytes < 32)
  throw new RangeError("--megabytes must be a whole number from 32");
const VALUE_BYTES = Number(values["value-bytes"]);
const keys = Math.ceil((megabytes * MIB) / VALUE_BYTES / KEYS_AT_ONCE) * KEYS_AT_ONCE;

/** Values are distinct, and do not compress. */
const noise = randomBytes(64 * MIB + VALUE_BYTES);
const valueAt = (number: number): Buffer =>
  noise.subarray((number * 4_099) % (64 * MIB)).subarray(0, VALUE_BYTES);

const folder = await mkdtemp(join(tmpdir(), "crema-restore-"));
const { server, endpoint } = await startSeaweed(folder);
const BACKUP_FLAGS = {
  "backup-to": "s3://backups/bench",
  "restore-from": "s3://backups/bench",
  "backup-endpoint": endpoint,
};
const nodes: CremaProcess[] = [];
try {
  await (values["against-drain"] ? compareWithDrain() : restoreFleet());
} catch (error) {
  for (const node of nodes) console.error(node.server.lines.slice(-10).join("\n"));
  throw error;
} finally {
  await killFleet();
  await server.kill();
  await rm(folder, { recursive: true });
}

async function restoreFleet(): Promise<void> {
  const writer = await startFleet(0);
  await untilSettled(writer);
  await fill(writer);
  const serving = memoryOf("VmRSS");
  console.log(`resident memory while serving: ${serving.join(", ")} MiB`);
  await killFleet();

  const startedAtMs = performance.now();
  const restorer = await startFleet(RETURN_EVERY_MS);
  const seconds = (performance.now() - startedAtMs) / 1_000;
  await untilSettled(restorer);
  const peaks = memoryOf("VmHWM");
  const ratio = Math.max(...peaks) / (serving.reduce((sum, each) => sum + each) / NODES);
  console.log(
    `ready ${seconds.toFixed(0)} s after the first node started: ${(megabytes / seconds).toFixed(1)} MiB/s`,
  );
  console.log(
    `peak memory: ${peaks.join(", ")} MiB; at most ${ratio.toFixed(2)} times the mean serving node`,
  );
  await expectAllKeys(restorer);
  ok(ratio < 1.5, "the restore takes too much memory");
}

/** Each time includes the start of the receiving process. */
async function compareWithDrain(): Promise<void> {
  const start = (label: string, flags: Record<string, string>, profileDirectory: string | null = null) => {
    const all = { ...BACKUP_FLAGS, shards: "10", "max-memory": "64gb", "drain-timeout": "10m", ...flags };
    nodes.push(new CremaProcess(label, all, { onLine: printProgress, profileDirectory }));
    return nodes.at(-1) as CremaProcess;
  };
  const first = start("the first node", {});
  await untilReady(first);
  await fill(first);

  let startedAtMs = performance.now();
  const second = start("its replacement", { seed: first.ready.cluster });
  await waitUntil("the replacement has joined", LIMIT_MS, () =>
    second.server.lines.some((line) => line.includes("joined cluster")) ? null : "it has not",
  );
  first.server.signal("SIGTERM");
  await waitUntil("the first node has left", LIMIT_MS, () => (first.server.isRunning ? "it runs" : null));
  const drainSeconds = (performance.now() - startedAtMs) / 1_000;
  const received = processorSecondsOf(second);
  await untilBackedUp(second);
  await killFleet();

  startedAtMs = performance.now();
  const restorer = start("the restoring node", { "drain-timeout": "0" }, values.profile ?? null);
  await untilReady(restorer);
  const restoreSeconds = (performance.now() - startedAtMs) / 1_000;
  const describe = (seconds: number) => `${seconds.toFixed(1)} s, ${(megabytes / seconds).toFixed(1)} MiB/s`;
  const ratio = restoreSeconds / drainSeconds;
  console.log(
    `drain: ${describe(drainSeconds)}; restore: ${describe(restoreSeconds)}; ratio ${ratio.toFixed(2)}`,
  );
  console.log(
    `processor time of the receiver: ${received} s in the drain, ${processorSecondsOf(restorer)} s in the restore`,
  );
  if (values.profile === undefined) await expectAllKeys(restorer);
  else await restorer.server.stop();
  ok(ratio <= DRAINS_MAX, "the restore takes too long");
}

async function fill(writer: CremaProcess): Promise<void> {
  await forAllKeys(writer, async (redis, number) => {
    await Promise.all([
      redis.set(`key:${number}`, valueAt(number)),
      redis.set(`session:${number}`, "open", "PX", 200),
    ]);
  });
  await untilBackedUp(writer);
}

async function untilBackedUp(writer: CremaProcess): Promise<void> {
  const writtenAtMs = performance.now();
  await waitUntil("the backup has all writes", LIMIT_MS, async () => {
    const sinceMs = performance.now() - writtenAtMs;
    return (await writer.metrics())("crema_backup_age_seconds") * 1_000 < sinceMs - 1_000
      ? null
      : "it is older";
  });
}

async function expectAllKeys(restorer: CremaProcess): Promise<void> {
  await forAllKeys(restorer, async (redis, number) => {
    if (number === 0) equal(await redis.dbsize(), keys);
    ok((await redis.getBuffer(`key:${number}`))?.equals(valueAt(number)), `key:${number} differs`);
  });
  console.log(`all ${keys} keys are equal`);
}

/** Resolves with the first node when all are ready. */
async function startFleet(everyMs: number): Promise<CremaProcess> {
  const ports = await freePorts(NODES);
  for (const [at, port] of ports.entries()) {
    const flags = {
      port: String(port),
      ...(at === 0 ? {} : { seed: `127.0.0.1:${ports[0]}` }),
      shards: "10",
      "max-memory": String(Math.round(megabytes * MIB * LIMIT_SHARE)),
      eviction: "lru",
      ...BACKUP_FLAGS,
    };
    if (at > 0) await delay(everyMs);
    nodes.push(new CremaProcess(`node ${at + 1}`, flags, { onLine: printProgress }));
  }
  for (const node of nodes) await untilReady(node);
  return nodes[0] as CremaProcess;
}

async function untilReady(node: CremaProcess): Promise<void> {
  await waitUntil(`${node.server.label} is ready`, LIMIT_MS, async () => {
    node.server.expectRunning();
    const response = await fetch(`http://${node.ready.http}/readyz`);
    return response.ok ? null : response.text();
  });
}

function printProgress(line: string): void {
  const message = /"((?:the restore|restoring the state|restored)[^"]*)"/.exec(line)?.[1];
  if (message !== undefined) console.log(`${process.uptime().toFixed(0).padStart(5)} s  ${message}`);
}

function untilSettled(node: CremaProcess): Promise<void> {
  return waitUntil("the replicas are in place", LIMIT_MS, async () =>
    (await node.rebalanceStatus()).replicasToMove > 0
      ? "some move"
      : missingToSettle(await node.status(), NODES),
  );
}

async function killFleet(): Promise<void> {
  await Promise.all(nodes.splice(0).map((node) => node.server.kill()));
}

/** Repeats a batch that fails, since requests can time out when all nodes share one machine. */
async function forAllKeys(
  node: CremaProcess,
  work: (redis: Redis, number: number) => Promise<void>,
): Promise<void> {
  const redis = new Redis({ host: "127.0.0.1", port: node.respPort, enableAutoPipelining: true });
  try {
    for (let first = 0; first < keys; first += KEYS_AT_ONCE)
      await waitUntil("a batch of requests succeeds", 60_000, async () => {
        await Promise.all(Array.from({ length: KEYS_AT_ONCE }, (_, at) => work(redis, first + at)));
        return null;
      });
  } finally {
    redis.disconnect();
  }
}

/** In MiB, for each node: resident now, or at the most. */
function memoryOf(field: "VmRSS" | "VmHWM"): number[] {
  const pattern = new RegExp(String.raw`${field}:\s+(\d+)`);
  return nodes.map(({ server: { pid } }) =>
    Math.round(Number(pattern.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]) / 1_024),
  );
}

function processorSecondsOf({ server: { pid } }: CremaProcess): number {
  const [user, system] = readFileSync(`/proc/${pid}/stat`, "utf8").split(" ").slice(13, 15);
  return (Number(user) + Number(system)) / 100;
}

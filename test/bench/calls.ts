/**
 * `npm run bench -- calls` counts the function calls of one operation, summed over three nodes with one shard. Unlike a time, the count
 * hardly depends on the machine. One client sends each operation to a follower and waits for the reply, so nothing is batched. The calls
 * that idle nodes make in the same time are subtracted. It exits with 1 if a count of this checkout exceeds its recorded value.
 */
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import { Queue, Worker } from "bullmq";
import { Redis } from "ioredis";
import { type CremaCluster, leaseFlags, startCrema } from "./clusters/crema.ts";
import type { CremaProcess } from "./clusters/crema-process.ts";
import { exitInOrder, understood, wholeNumber } from "./command-line.ts";
import { keyText, valueText } from "./job.ts";
import { LIMITER } from "./load/deeds.ts";
import { RECORDED_CALLS, verdictOf } from "./recorded-counts.ts";
import { table } from "./table.ts";
import { waitUntil } from "./wait-until.ts";

const USAGE = `npm run bench -- calls [options]
  --checkout DIR  the built checkout whose nodes run; default this one
  --only PATTERN  operations whose name matches this regular expression
  --operations N  repetitions of each operation; default 500
  --top N         also lists the N most frequently called functions of each operation`;
const KEYS = Array.from({ length: 16 }, (_, number) => keyText(number));
const VALUE = valueText(0);
const IDLE_MS = 2_000;
const LEASED_WITHIN_MS = 10_000;

interface Context {
  readonly follower: CremaProcess;
  readonly redis: Redis;
  /** Repeats `operation`, and records its calls. */
  readonly count: (operation: (key: string) => Promise<unknown>) => Promise<void>;
}

interface Workload {
  readonly name: keyof typeof RECORDED_CALLS;
  readonly readLeases?: true;
  readonly run: (context: Context) => Promise<void>;
}

const set: Workload["run"] = ({ redis, count }) => count((key) => redis.set(key, VALUE));
const get: Workload["run"] = ({ redis, count }) => count((key) => redis.get(key));
const mget: Workload["run"] = ({ redis, count }) => count(() => redis.mget(KEYS));

const WORKLOADS: readonly Workload[] = [
  { name: "SET", run: set },
  { name: "GET", run: get },
  { name: "MGET of 16", run: mget },
  { name: "MULTI of HSET and EXPIRE", run: transaction },
  { name: "EVALSHA of a rate limiter", run: script },
  { name: "BullMQ job", run: job },
  // This is the last workload of its cluster, because replicas go on recording changes for a while after a watch has ended.
  { name: "SET under a watch", run: watchedSet },
  { name: "GET with leases", readLeases: true, run: get },
  { name: "MGET of 16 with leases", readLeases: true, run: mget },
];

const given = understood(readArguments, USAGE);
exitInOrder();
const rows: string[][] = [];
for (const readLeases of [false, true]) {
  const workloads = given.workloads.filter((workload) => (workload.readLeases ?? false) === readLeases);
  if (workloads.length === 0) continue;
  if (readLeases && !execFileSync(process.execPath, [given.program, "--help"]).includes("--read-leases"))
    console.error(`${given.checkout} has no read leases, so their rows are left out`);
  else await runOnNewCluster(workloads, readLeases);
}
console.log(table(["operation", "calls", "recorded", "functions", "files", ""], rows));

function readArguments() {
  const { values } = parseArgs({
    options: {
      checkout: { type: "string", default: "." },
      only: { type: "string", default: "" },
      operations: { type: "string", default: "500" },
      top: { type: "string" },
    },
  });
  const program = resolve(values.checkout, "dist/cli/crema-node.js");
  if (!existsSync(program)) throw new RangeError(`${values.checkout} is not a built checkout`);
  const workloads = WORKLOADS.filter(({ name }) => new RegExp(values.only, "i").test(name));
  if (workloads.length === 0) throw new RangeError(`no operation matches ${values.only}`);
  const operations = wholeNumber("--operations", values.operations);
  const top = values.top === undefined ? 0 : wholeNumber("--top", values.top);
  return { checkout: values.checkout, program, workloads, operations, top };
}

async function runOnNewCluster(workloads: readonly Workload[], readLeases: boolean): Promise<void> {
  const cluster = await startCrema({
    nodes: 3,
    shards: 1,
    dataDirectory: null,
    profileDirectory: null,
    flags: leaseFlags(readLeases),
    checkout: given.checkout,
    counts: "calls",
  });
  const leaderNow = async () => (await cluster.nodes[0].status()).shards[0].leader;
  const leader = await leaderNow();
  const [follower] = cluster.nodes.filter(({ ready }) => ready.nodeId !== leader);
  const redis = new Redis(follower.respPort, "127.0.0.1");
  try {
    for (const key of KEYS) await redis.set(key, VALUE);
    const idle = await callsDuring(cluster, () => delay(IDLE_MS));
    for (const { name, run } of workloads) {
      const count: Context["count"] = async (operation) => {
        const repeat = async (times: number) => {
          for (let at = 0; at < times; at++) await operation(KEYS[at % KEYS.length]);
        };
        await repeat(2 * KEYS.length);
        if (readLeases) await untilLeased(follower, () => repeat(1));
        record(name, await callsDuring(cluster, () => repeat(given.operations)), idle);
      };
      await run({ follower, redis, count });
      if ((await leaderNow()) !== leader) throw new Error(`the leader changed during ${name}`);
    }
  } finally {
    redis.disconnect();
    await cluster.close();
  }
}

/** Repeats `read` until a lease covers it. The first request for a lease only enables leases in the shard, and a later one is granted. */
function untilLeased(follower: CremaProcess, read: () => Promise<void>): Promise<void> {
  const leasedReads = async () => (await follower.metrics())("crema_leased_reads_total");
  return waitUntil("the follower has a read lease", LEASED_WITHIN_MS, async () => {
    const before = await leasedReads();
    await read();
    return (await leasedReads()) > before ? null : "its last read asked the leader";
  });
}

interface Sample {
  readonly calls: ReadonlyMap<string, number>;
  readonly elapsedMs: number;
}

async function callsDuring({ nodes }: CremaCluster, work: () => Promise<void>): Promise<Sample> {
  const take = () => Promise.all(nodes.map((node) => node.takeCounts()));
  await take();
  const startedAtMs = performance.now();
  await work();
  const elapsedMs = performance.now() - startedAtMs;
  const calls = new Map<string, number>();
  for (const [name, count] of (await take()).flatMap(Object.entries))
    calls.set(name, (calls.get(name) ?? 0) + count);
  return { calls, elapsedMs };
}

/** Adds a row to the table. Its functions and files are those that run for at least every second operation. */
function record(workload: Workload["name"], busy: Sample, idle: Sample): void {
  const functions = [...busy.calls].map(([name, count]) => {
    const background = ((idle.calls.get(name) ?? 0) * busy.elapsedMs) / idle.elapsedMs;
    return { name, calls: Math.max(0, count - background) / given.operations };
  });
  const total = functions.reduce((sum, { calls }) => sum + calls, 0);
  const usual = functions.filter(({ calls }) => calls >= 0.5).sort((one, other) => other.calls - one.calls);
  const files = new Set(usual.map(({ name }) => name.slice(0, name.lastIndexOf("@"))));
  const verdict = given.checkout === "." ? verdictOf(total, RECORDED_CALLS[workload]) : "";
  if (verdict !== "" && verdict !== "ok") process.exitCode = 1;
  const figures = [total, RECORDED_CALLS[workload], usual.length, files.size];
  rows.push([workload, ...figures.map((n) => Math.round(n).toLocaleString("en")), verdict]);
  const top = usual.slice(0, given.top).map(({ name, calls }) => [name, calls.toFixed(1)]);
  if (top.length > 0) console.log(`${table([workload, "calls"], top)}\n`);
}

function transaction({ redis, count }: Context): Promise<void> {
  return count(async (key) => {
    const replies = await redis
      .multi()
      .hset(`hash:${key}`, "field", VALUE)
      .expire(`hash:${key}`, 3_600)
      .exec();
    for (const [error] of replies) if (error !== null) throw error;
  });
}

async function script({ redis, count }: Context): Promise<void> {
  const sha = String(await redis.script("LOAD", LIMITER));
  await count((key) => redis.evalsha(sha, 1, `limit:${key}`, 3_600_000));
}

async function job({ follower, count }: Context): Promise<void> {
  const options = { connection: { host: "127.0.0.1", port: follower.respPort } };
  const queue = new Queue("calls", options);
  const worker = new Worker("calls", async () => {}, options);
  try {
    await count((key) =>
      Promise.all([once(worker, "completed"), queue.add("job", { key }, { removeOnComplete: true })]),
    );
  } finally {
    await Promise.all([queue.close(), worker.close()]);
  }
}

/** Each operation includes the delivery of its event to a `CremaClient` of the same checkout. */
async function watchedSet({ follower, redis, count }: Context): Promise<void> {
  const { CremaClient } = await import(pathToFileURL(resolve(given.checkout, "lib/client.js")).href);
  const client = await CremaClient.connect({ nodes: [follower.ready.cluster] });
  try {
    const watch = client.watch("key:");
    await watch.started;
    const events = watch[Symbol.asyncIterator]();
    await count((key) => Promise.all([events.next(), redis.set(key, VALUE)]));
  } finally {
    await client.close();
  }
}

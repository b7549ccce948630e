/**
 * `npm run bench -- queue --jobs N --rounds N --shards N|auto --only REGEX`: BullMQ's jobs per second on three nodes, with its default prefix, with a placement rule and with a
 * hash tag, on one redis-server, and on one with two replicas, and those of Crema's typed queue. A producer and a worker use different nodes. The cases take turns, and each reports its median.
 */
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import { Queue, Worker } from "bullmq";
import type { Cluster } from "./clusters/cluster.ts";
import { leaseFlags, startCrema } from "./clusters/crema.ts";
import { startRedis } from "./clusters/redis.ts";
import { shardsOf } from "./command-line.ts";
import { TemporaryDirectory } from "./temporary-directory.ts";

const { values } = parseArgs({
  options: {
    jobs: { type: "string", default: "2000" },
    rounds: { type: "string", default: "5" },
    concurrency: { type: "string", default: "32" },
    nodes: { type: "string", default: "3" },
    shards: { type: "string", default: "16" },
    "read-leases": { type: "boolean", default: false },
    only: { type: "string", default: "." },
    checkout: { type: "string", default: "." },
    profile: { type: "string" },
  },
});
const [jobs, rounds, concurrency, nodes] = [values.jobs, values.rounds, values.concurrency, values.nodes].map(
  Number,
);
if (![jobs, rounds, concurrency, nodes].every((number) => Number.isInteger(number) && number > 0))
  throw new RangeError("--jobs, --rounds, --concurrency and --nodes must be whole numbers above 0");

const url = pathToFileURL(resolve(values.checkout, "lib/client.js")).href;
const product: typeof import("../../src/client-index.ts") = await import(url);

let queues = 0;

/** Adds and completes `jobs` jobs, with `concurrency` of each in flight. */
async function jobsPerSecond({ ports }: Cluster, prefix: string): Promise<number> {
  const name = `q${++queues}`;
  const optionsOf = (at: number) => ({
    prefix,
    connection: { host: "127.0.0.1", port: ports[at % ports.length] },
  });
  const queue = new Queue(name, optionsOf(0));
  const worker = new Worker(name, async () => {}, { ...optionsOf(1), concurrency });
  try {
    await Promise.all([queue.waitUntilReady(), worker.waitUntilReady()]);
    const startedAtMs = performance.now();
    let [added, completed] = [0, 0];
    const done = new Promise<void>((resolve, reject) => {
      worker.on("completed", () => ++completed === jobs && resolve()).on("error", reject);
    });
    const produce = async () => {
      while (added < jobs) await queue.add("job", { number: ++added }, { removeOnComplete: true });
    };
    await Promise.all([done, ...Array.from({ length: concurrency }, produce)]);
    return jobs / ((performance.now() - startedAtMs) / 1_000);
  } finally {
    await Promise.all([queue.close(), worker.close()]);
  }
}

/** The same by a stream group of two clients. The time ends when the last acknowledgement is confirmed. */
async function typedJobsPerSecond(addresses: readonly string[]): Promise<number> {
  const key = `q${++queues}`;
  const connect = () => product.CremaClient.connect({ nodes: addresses });
  const [producer, worker] = await Promise.all([connect(), connect()]);
  try {
    await Promise.all([producer.delete(key), worker.delete(key)]);
    const [queue, stop] = [producer.stream<{ number: number }>(key), new AbortController()];
    const startedAtMs = performance.now();
    let [added, completed] = [0, 0];
    const done = worker
      .stream(key)
      .group("workers", "one", { removeAcknowledged: true })
      .run(async () => ++completed === jobs && stop.abort(), { concurrency, signal: stop.signal });
    const produce = async () => {
      while (added < jobs) await queue.add({ number: ++added });
    };
    await Promise.all([done, ...Array.from({ length: concurrency }, produce)]);
    return jobs / ((performance.now() - startedAtMs) / 1_000);
  } finally {
    await Promise.all([producer.close(), worker.close()]);
  }
}

const directories = [new TemporaryDirectory(), new TemporaryDirectory()];
const crema = await startCrema({
  nodes,
  shards: shardsOf(values.shards),
  dataDirectory: null,
  profileDirectory: values.profile ?? null,
  flags: leaseFlags(values["read-leases"]),
  checkout: values.checkout,
});
const opened: Cluster[] = [crema];
try {
  const redis = await startRedis("redis-server", directories[0].path, { durable: false, replicas: 0 });
  opened.push(redis);
  const replicated = await startRedis("redis-server", directories[1].path, { durable: false, replicas: 2 });
  opened.push(replicated);
  await crema.nodes[0].order("/placement/add", { pattern: "ruled:*:" });
  const addresses = (crema.clusterPorts ?? []).map((port) => `127.0.0.1:${port}`);
  const all: readonly (readonly [string, () => Promise<number>, number[]])[] = [
    ["typed queue", () => typedJobsPerSecond(addresses), []],
    ["default prefix", () => jobsPerSecond(crema, "bull"), []],
    ["placement rule", () => jobsPerSecond(crema, "ruled"), []],
    ["hash tag", () => jobsPerSecond(crema, "{bull}"), []],
    ["redis-server", () => jobsPerSecond(redis, "bull"), []],
    ["redis-server with two replicas", () => jobsPerSecond(replicated, "bull"), []],
  ];
  const cases = all.filter(([name]) => new RegExp(values.only).test(name));
  if (cases.length === 0)
    throw new RangeError(`--only matches none of ${all.map(([name]) => name).join(", ")}`);
  // The first round warms up.
  for (let round = 0; round <= rounds; round++)
    for (const [, measure, rates] of cases) rates.push(await measure());
  for (const [name, , [, ...rates]] of cases) {
    const median = rates.toSorted((one, other) => one - other)[rates.length >> 1];
    console.log(`${name}: ${Math.round(median)} jobs per second (${rates.map(Math.round).join(" ")})`);
  }
} finally {
  for (const cluster of opened) await cluster.close();
  for (const directory of directories) directory.remove();
}

/**
 * Counts the function calls, messages and log entries of one operation, summed over three nodes. Unlike a time, a count hardly depends
 * on the machine. One client sends each operation and waits for the reply, so operations are not batched. The work that idle nodes do in
 * the same time is subtracted.
 */
import { once } from "node:events";
import { resolve } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { Queue, Worker } from "bullmq";
import { type ChainableCommander, Redis } from "ioredis";
import { type CremaCluster, leaseFlags, startCrema } from "../clusters/crema.ts";
import type { CremaProcess } from "../clusters/crema-process.ts";
import { keyText, valueText } from "../job.ts";
import { LIMITER } from "../load/deeds.ts";
import { waitUntil } from "../wait-until.ts";

/** The default number of repetitions of each operation. */
export const OPERATIONS = 300;
const KEYS = Array.from({ length: 16 }, (_, number) => keyText(number));
const VALUE = valueText(0);
const IDLE_MS = 2_000;
const LEASED_WITHIN_MS = 10_000;

interface Context {
  readonly checkout: string;
  /** A node that does not lead the first shard, and a connection to it. */
  readonly follower: CremaProcess;
  readonly redis: Redis;
  /** Repeats `operation`, and records its work. `next` is a connection to each node in turn, so the result does not depend on which one leads. */
  readonly count: (operation: (key: string, next: Redis) => Promise<unknown>) => Promise<void>;
}

export interface Workload {
  readonly name: string;
  /** Default 1. */
  readonly shards?: number;
  readonly readLeases?: true;
  readonly run: (context: Context) => Promise<void>;
}

/** The work of all nodes. */
export interface Counts {
  /** The calls of each function, by `file@offset name`. */
  readonly functions: ReadonlyMap<string, number>;
  /** The frames that nodes have sent to each other. */
  readonly messages: number;
  /** The entries that replicas have appended to their logs. */
  readonly entries: number;
}

interface Sample extends Counts {
  readonly elapsedMs: number;
}

const set: Workload["run"] = ({ redis, count }) => count((key) => redis.set(key, VALUE));
const get: Workload["run"] = ({ redis, count }) => count((key) => redis.get(key));
const mget: Workload["run"] = ({ redis, count }) => count(() => redis.mget(KEYS));

export const WORKLOADS: readonly Workload[] = [
  { name: "SET", run: set },
  { name: "GET", run: get },
  { name: "MULTI of HSET and EXPIRE", run: transaction },
  { name: "EVALSHA of a rate limiter", run: script },
  { name: "BullMQ job", run: job },
  ...[1, 2, 16].flatMap((shards): Workload[] => {
    const where = shards === 1 ? "on 1 shard" : `on ${shards} shards`;
    return [
      { name: `MGET of 16 ${where}`, shards, run: ({ count }) => count((_, next) => next.mget(KEYS)) },
      { name: `pipeline of 16 SET ${where}`, shards, run: pipeline(() => true) },
      { name: `pipeline of 16 GET ${where}`, shards, run: pipeline(() => false) },
      { name: `mixed pipeline of 16 ${where}`, shards, run: pipeline((at) => at % 2 === 0) },
    ];
  }),
  // This is the last workload of its cluster, because replicas go on recording changes for a while after a watch has ended.
  { name: "SET under a watch", run: watchedSet },
  { name: "GET with leases", readLeases: true, run: get },
  { name: "MGET of 16 with leases", readLeases: true, run: mget },
];

/** Returns the work of one operation for each workload, by its name. The nodes are those of the built `checkout`. */
export async function countOperations(
  checkout: string,
  workloads: readonly Workload[],
  operations = OPERATIONS,
): Promise<Map<string, Counts>> {
  const results = new Map<string, Counts>();
  for (const group of Map.groupBy(
    workloads,
    ({ shards = 1, readLeases }) => `${shards} ${readLeases}`,
  ).values())
    for await (const [name, counts] of runOnNewCluster(checkout, group, operations))
      results.set(name, counts);
  return results;
}

export function callsOf({ functions }: Counts): number {
  return functions.values().reduce((sum, calls) => sum + calls, 0);
}

/** All `workloads` have the same shards and leases. */
async function* runOnNewCluster(
  checkout: string,
  workloads: readonly Workload[],
  operations: number,
): AsyncIterable<readonly [name: string, counts: Counts]> {
  const [{ shards = 1, readLeases = false }] = workloads;
  const cluster = await startCrema({
    nodes: 3,
    shards,
    dataDirectory: null,
    profileDirectory: null,
    flags: leaseFlags(readLeases),
    checkout,
    counts: "calls",
  });
  const clients = cluster.nodes.map(({ respPort }) => new Redis(respPort, "127.0.0.1"));
  try {
    const leadersNow = async () => (await cluster.status()).shards.map(({ leader }) => leader);
    const leaders = await leadersNow();
    const followerAt = cluster.nodes.findIndex(({ ready }) => ready.nodeId !== leaders[0]);
    const [follower, redis] = [cluster.nodes[followerAt], clients[followerAt]];
    for (const key of KEYS) await redis.set(key, VALUE);
    const idle = await workDuring(cluster, () => delay(IDLE_MS));
    for (const { name, run } of workloads) {
      let busy: Sample;
      const count: Context["count"] = async (operation) => {
        const repeat = async (times: number) => {
          for (let at = 0; at < times; at++)
            await operation(KEYS[at % KEYS.length], clients[at % clients.length]);
        };
        await repeat(2 * KEYS.length);
        if (readLeases) await untilLeased(follower, () => repeat(1));
        busy = await workDuring(cluster, () => repeat(operations));
      };
      await run({ checkout, follower, redis, count });
      if (`${await leadersNow()}` !== `${leaders}`) throw new Error(`a leader changed during ${name}`);
      yield [name, perOperation(busy, idle, operations)];
    }
  } finally {
    for (const client of clients) client.disconnect();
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

async function workDuring({ nodes }: CremaCluster, work: () => Promise<void>): Promise<Sample> {
  const takeCalls = () => Promise.all(nodes.map((node) => node.takeCounts()));
  const readMetrics = async () => {
    const pages = await Promise.all(nodes.map((node) => node.metrics()));
    return (name: string) => pages.reduce((sum, read) => sum + read(name), 0);
  };
  // The metrics are read outside the counted calls.
  const before = await readMetrics();
  await takeCalls();
  const startedAtMs = performance.now();
  await work();
  const elapsedMs = performance.now() - startedAtMs;
  const functions = new Map<string, number>();
  for (const [name, count] of (await takeCalls()).flatMap(Object.entries))
    functions.set(name, (functions.get(name) ?? 0) + count);
  const after = await readMetrics();
  const rise = (name: string) => after(name) - before(name);
  return {
    functions,
    messages: rise("crema_link_frames_sent_total"),
    entries: rise("crema_raft_entries_appended_total"),
    elapsedMs,
  };
}

function perOperation(busy: Sample, idle: Sample, operations: number): Counts {
  const net = (count: number, idleCount: number) =>
    Math.max(0, count - (idleCount * busy.elapsedMs) / idle.elapsedMs) / operations;
  return {
    functions: new Map(
      [...busy.functions].map(([name, calls]) => [name, net(calls, idle.functions.get(name) ?? 0)]),
    ),
    messages: net(busy.messages, idle.messages),
    entries: net(busy.entries, idle.entries),
  };
}

/** Sends one command for each key in one write: a `SET` at the positions that `writes` selects, and a `GET` at the others. */
function pipeline(writes: (at: number) => boolean): Workload["run"] {
  const commands = KEYS.map((key, at) => (writes(at) ? ["set", key, VALUE] : ["get", key]));
  return ({ count }) => count((_, next) => execute(next.pipeline(commands)));
}

async function execute(commands: ChainableCommander): Promise<void> {
  for (const [error] of await commands.exec()) if (error !== null) throw error;
}

function transaction({ redis, count }: Context): Promise<void> {
  return count((key) =>
    execute(redis.multi().hset(`hash:${key}`, "field", VALUE).expire(`hash:${key}`, 3_600)),
  );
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
async function watchedSet({ checkout, follower, redis, count }: Context): Promise<void> {
  const { CremaClient } = await import(pathToFileURL(resolve(checkout, "lib/client.js")).href);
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

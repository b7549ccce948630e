/**
 * `npm run bench -- replace`: one of three nodes is replaced, and a new Redis replica takes its full sync of the same data. It prints how long
 * each takes and, with `--rate`, the latency of a steady load meanwhile. Half of the requests are writes, which wait for one replica in Redis.
 */
import { randomBytes } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { Redis } from "ioredis";
import { startCrema } from "./clusters/crema.ts";
import { CremaProcess } from "./clusters/crema-process.ts";
import { startRedis } from "./clusters/redis.ts";
import { missingToSettle } from "./clusters/settled.ts";
import { exitInOrder, expectBuilt, understood, wholeNumber } from "./command-line.ts";
import { Histogram } from "./histogram.ts";
import { askOnce } from "./load/ask-once.ts";
import { findPrograms } from "./programs.ts";
import { Overwriter } from "./soak/overwriter.ts";
import { TemporaryDirectory } from "./temporary-directory.ts";
import { waitUntil } from "./wait-until.ts";

const USAGE = "npm run bench -- replace [--megabytes 1000] [--shards 1] [--rate N] [--checkout DIRECTORY]";
const VALUE_BYTES = 1_000;
const WARM_UP_MS = 20_000;
const QUIET_MS = 5_000;
const DONE_WITHIN_MS = 120_000;
/** `WAIT` blocks its connection, so writes to Redis take turns on several. */
const REDIS_WRITERS = 32;

const { keys, shards, rate, checkout } = understood(() => {
  const { values } = parseArgs({
    options: {
      megabytes: { type: "string", default: "1000" },
      shards: { type: "string", default: "1" },
      rate: { type: "string" },
      checkout: { type: "string", default: "." },
    },
  });
  return {
    keys: (wholeNumber("--megabytes", values.megabytes) * 1e6) / VALUE_BYTES,
    shards: wholeNumber("--shards", values.shards),
    rate: values.rate === undefined ? 0 : wholeNumber("--rate", values.rate),
    checkout: values.checkout,
  };
}, USAGE);
expectBuilt();
exitInOrder();

const value = randomBytes(VALUE_BYTES);
const anyKey = (): string => `key:${Math.floor(Math.random() * keys)}`;
type Requests = () => readonly [read: Promise<unknown>, write: Promise<unknown>];

console.log("| system | duration | p99 before | p99 meanwhile |\n|---|---|---|---|");
await replaceNode();
await syncReplica();

async function replaceNode(): Promise<void> {
  const flags = { "max-memory": "0", "drain-timeout": "120s" };
  const options = { nodes: 3, shards, dataDirectory: null, profileDirectory: null, flags, checkout };
  const cluster = await startCrema(options);
  const [old, second, third] = cluster.nodes as [CremaProcess, CremaProcess, CremaProcess];
  const [reader, writer] = [new Redis(second.respPort), new Redis(third.respPort)];
  const requests: Requests = () => [reader.getBuffer(anyKey()), writer.set(anyKey(), value)];
  const nodes = [...cluster.nodes];
  try {
    await measure("Crema", third.respPort, requests, async () => {
      const added = new CremaProcess("node 4", { ...flags, seed: second.ready.cluster }, { checkout });
      nodes.push(added);
      await added.untilReady();
      old.server.signal("SIGTERM");
      await waitUntil("the old node has stopped", DONE_WITHIN_MS, () =>
        old.server.isRunning ? "it runs" : null,
      );
      await waitUntil("every shard has its voters", DONE_WITHIN_MS, async () => {
        const missing = missingToSettle(await second.status(), 3);
        return missing?.startsWith("shards led") === true ? null : missing;
      });
    });
  } finally {
    for (const client of [reader, writer]) client.disconnect();
    await Promise.all(nodes.map(({ server }) => server.kill()));
  }
}

async function syncReplica(): Promise<void> {
  const { path } = findPrograms().redis;
  if (path === null) throw new Error("redis-server is not installed");
  const start = (replicas: number) =>
    startRedis(path, new TemporaryDirectory().path, { durable: false, replicas });
  const [cluster, added] = [await start(1), await start(0)];
  const [port = 0] = cluster.ports;
  const [addedPort = 0] = added.ports;
  const reader = new Redis(port);
  const writers = Array.from({ length: REDIS_WRITERS }, () => new Redis(port));
  let writes = 0;
  const requests: Requests = () => {
    const writer = writers[writes++ % REDIS_WRITERS] as Redis;
    return [reader.getBuffer(anyKey()), Promise.all([writer.set(anyKey(), value), writer.wait(1, 0)])];
  };
  try {
    await measure("Redis", port, requests, async () => {
      await askOnce(addedPort, QUIET_MS, "REPLICAOF", "127.0.0.1", String(port));
      await waitUntil("the replica has its copy", DONE_WITHIN_MS, async () => {
        const info = await askOnce(addedPort, DONE_WITHIN_MS, "INFO", "replication");
        return info.includes("master_link_status:up") ? null : "its link is down";
      });
    });
  } finally {
    for (const client of [reader, ...writers]) client.disconnect();
    await Promise.all([cluster.close(), added.close()]);
  }
}

async function measure(
  system: string,
  port: number,
  requests: Requests,
  copy: () => Promise<void>,
): Promise<void> {
  const filler = new Overwriter(port, VALUE_BYTES);
  await filler.round(keys).finally(() => filler.close());
  if (rate > 0) await p99During(sleep(WARM_UP_MS), requests);
  const before = await p99During(sleep(QUIET_MS), requests);
  const beganAtMs = performance.now();
  const meanwhile = await p99During(copy(), requests);
  console.log(
    `| ${system} | ${((performance.now() - beganAtMs) / 1_000).toFixed(1)} s | ${before} | ${meanwhile} |`,
  );
}

/** Latency counts from the time at which a request was due, so a stall also counts for the requests that it holds back. Rejects if one fails. */
async function p99During(work: Promise<unknown>, requests: Requests): Promise<string> {
  if (rate === 0) return work.then(() => "");
  const histogram = new Histogram();
  const pending: Promise<void>[] = [];
  let isDone = false;
  const working = work.finally(() => {
    isDone = true;
  });
  for (let dueMs = performance.now(); !isDone; await sleep(1)) {
    for (; dueMs <= performance.now(); dueMs += 2_000 / rate) {
      const atMs = dueMs;
      for (const reply of requests())
        pending.push(reply.then(() => histogram.record(performance.now() - atMs)));
    }
  }
  await Promise.all([working, ...pending]);
  return `${histogram.quantileMs(0.99).toFixed(1)} ms`;
}

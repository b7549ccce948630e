/**
 * `npm run bench -- split --keys N [--durable]`: the longest wait of a write while the only shard of three nodes splits, and for as long
 * before the split. Each node has one client that overwrites stored keys, one at a time.
 */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { parseArgs } from "node:util";
import { Redis } from "ioredis";
import { startCrema } from "./clusters/crema.ts";
import { Histogram } from "./histogram.ts";
import { KEY_BYTES } from "./job.ts";

const VALUE = "v".repeat(64);
const BEFORE_MS = 10_000;
/** Children take their first checkpoints, and leaders move. */
const AFTER_MS = 3_000;

const { values } = parseArgs({
  options: {
    keys: { type: "string", default: "1000000" },
    durable: { type: "boolean", default: false },
    profile: { type: "string" },
  },
});
const keys = Number(values.keys);
if (!Number.isInteger(keys) || keys < 1) throw new RangeError("--keys must be a whole number above 0");

const keyOf = (number: number): string => `${number % keys}`.padStart(KEY_BYTES, "s");
const dataDirectory = values.durable ? await mkdtemp(join(tmpdir(), "crema-split-")) : null;
const cluster = await startCrema({
  nodes: 3,
  shards: 1,
  dataDirectory,
  profileDirectory: values.profile ?? null,
});
const clients = cluster.ports.map((port) => new Redis({ host: "127.0.0.1", port }));
try {
  const [first] = clients as [Redis];
  for (let from = 0; from < keys; from += 1_000)
    await first.mset(Array.from({ length: 1_000 }, (_, at) => [keyOf(from + at), VALUE]).flat());
  await measure("before the split", () => delay(BEFORE_MS));
  await measure("during the split", async () => {
    const startedAtMs = performance.now();
    await split();
    console.log(`${keys} keys split in ${((performance.now() - startedAtMs) / 1_000).toFixed(1)} s`);
    await delay(AFTER_MS);
  });
  if ((await first.dbsize()) !== keys) throw new Error("the number of keys has changed");
} finally {
  for (const client of clients) client.disconnect();
  await cluster.close();
  if (dataDirectory !== null) await rm(dataDirectory, { recursive: true });
}

async function split(): Promise<void> {
  const request = { method: "POST", headers: { "content-type": "application/json" }, body: '{"shards": 2}' };
  const response = await fetch(`http://${cluster.nodes[0]?.ready.http}/admin/reshard`, request);
  if (!response.ok) throw new Error(`the split has failed: ${await response.text()}`);
}

async function measure(label: string, task: () => Promise<unknown>): Promise<void> {
  const waits = new Histogram();
  let [failed, isDone] = [0, false];
  const write = async (client: Redis): Promise<void> => {
    for (let number = 0; !isDone; number += 7_919) {
      const sentAtMs = performance.now();
      await client.set(keyOf(number), VALUE).catch(() => failed++);
      waits.record(performance.now() - sentAtMs, 1);
    }
  };
  const writers = clients.map(write);
  try {
    await task();
  } finally {
    isDone = true;
    await Promise.all(writers);
  }
  const [p50, p99, max] = [0.5, 0.99, 1].map((quantile) => waits.quantileMs(quantile).toFixed(1));
  console.log(
    `${label}: ${waits.total} writes, ${failed} failed; p50 ${p50} ms, p99 ${p99} ms, longest ${max} ms`,
  );
}

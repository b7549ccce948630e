/** Replays access traces against caches that hold a given share of each trace's keys. */
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { type Cache, exactLru, shardOf } from "../../storage/shard/eviction/access-patterns.ts";
import { plotSvg } from "../plots/plot.ts";
import { table } from "../table.ts";
import { type CacheServer, withRedis } from "./cache-server.ts";

export interface Trace {
  readonly name: string;
  /** Keys are numbered in order of first use. */
  readonly requests: readonly number[];
  readonly keyCount: number;
}

const PERCENTS = [2, 5, 10, 30, 50];
const KEYS_MIN = 1_000;
const PIPELINED = 100;
/** The values in Redis take at least this much together, so that changes of its client buffers evict few keys. */
const REDIS_BYTES_MIN = 1024 * 1024;

/** Each returns its number of hits. The last one is the reference. */
const CACHES: Record<string, (trace: Trace, keysMax: number) => number | Promise<number>> = {
  "Crema lfu": (trace, keysMax) => hitsOf(limitedShard("lfu", keysMax), trace),
  "Crema lru": (trace, keysMax) => hitsOf(limitedShard("lru", keysMax), trace),
  "Redis lfu": (trace, keysMax) => withRedis("lfu", (redis) => hitsOfRedis(redis, trace, keysMax)),
  "Redis lru": (trace, keysMax) => withRedis("lru", (redis) => hitsOfRedis(redis, trace, keysMax)),
  "exact LRU": (trace, keysMax) => hitsOf(exactLru(keysMax), trace),
};

export function readTraces(folder: string): Trace[] {
  const files = readdirSync(folder).filter((file) => /\.txt(\.gz)?$/.test(file));
  if (files.length === 0) throw new RangeError(`${folder} has no *.txt or *.txt.gz file`);
  return files.sort().map((file) => {
    const bytes = readFileSync(join(folder, file));
    const lines = (file.endsWith(".gz") ? gunzipSync(bytes) : bytes).toString("latin1").split(/\r?\n/);
    const numbers = new Map<string, number>();
    const requests = lines
      .filter((key) => key !== "")
      .map((key) => numbers.get(key) ?? numbers.set(key, numbers.size).size - 1);
    if (numbers.size < KEYS_MIN) throw new RangeError(`${file} has fewer than ${KEYS_MIN} distinct keys`);
    return { name: file.replace(/\.txt(\.gz)?$/, ""), requests, keyCount: numbers.size };
  });
}

/** Prints the mean hit ratios by trace and by size. */
export async function compareOnTraces(traces: readonly Trace[], svgFolder?: string): Promise<void> {
  const names = Object.keys(CACHES);
  const runs: { trace: Trace; size: number; ratios: number[] }[] = [];
  for (const trace of traces)
    for (const size of PERCENTS) {
      const keysMax = Math.round((trace.keyCount * size) / 100);
      const ratios: number[] = [];
      for (const name of names)
        ratios.push((100 * (await CACHES[name](trace, keysMax))) / trace.requests.length);
      runs.push({ trace, size, ratios });
    }
  const meansOf = (some: typeof runs) =>
    names.map((_, at) => some.reduce((sum, { ratios }) => sum + ratios[at], 0) / some.length);
  const row = (label: string, means: number[]) => [label, ...means.map((mean) => mean.toFixed(1))];
  const bySize = PERCENTS.map((size) => ({ size, means: meansOf(runs.filter((run) => run.size === size)) }));
  console.log(
    table(
      ["hit ratio, %", ...names],
      [
        ...traces.map((trace) => row(trace.name, meansOf(runs.filter((run) => run.trace === trace)))),
        ...bySize.map(({ size, means }) => row(`${size} % of the keys`, means)),
        row("mean", meansOf(runs)),
      ],
    ),
  );
  if (svgFolder === undefined) return;
  const linesAbove = (baseOf: (means: number[]) => number) =>
    names.map((name, at) => ({
      name,
      points: bySize.map(({ size, means }) => ({ size, value: means[at] - baseOf(means) })),
    }));
  const svg = plotSvg({
    title: `Hit ratio by cache size, mean of ${traces.length} traces`,
    label: "cache size, as a share of the trace's keys",
    sizeText: (size) => `${size} %`,
    panels: [
      { label: "hit ratio, %", scale: "fitted", lines: linesAbove(() => 0) },
      {
        label: "points above exact LRU",
        scale: "fitted",
        lines: linesAbove((means) => means[names.length - 1]),
      },
    ],
  });
  mkdirSync(svgFolder, { recursive: true });
  writeFileSync(join(svgFolder, "hit-ratio.svg"), svg);
}

/** As on a node, an eviction goes down to a 64th below the limit. */
function limitedShard(policy: "lru" | "lfu", keysMax: number): Cache {
  const slack = Math.ceil(keysMax / 64);
  return shardOf(policy, keysMax - slack, slack + 1);
}

function hitsOf(cache: Cache, { requests }: Trace): number {
  return requests.reduce((hits, key) => hits + Number(cache(String(key))), 0);
}

/** Redis has no limit on keys, so its `maxmemory` is corrected after each pipeline. */
async function hitsOfRedis(redis: CacheServer, { requests }: Trace, keysMax: number): Promise<number> {
  const value = "v".repeat(Math.ceil(REDIS_BYTES_MIN / keysMax));
  const fullAt = requests.indexOf(keysMax);
  let hits = 0;
  for (let at = 0; at < fullAt; at += PIPELINED)
    hits += await redis.request(requests.slice(at, Math.min(fullAt, at + PIPELINED)), value);
  let bytesMax = await redis.usedBytes();
  for (let at = fullAt, keys = keysMax; at < requests.length; at += PIPELINED) {
    await redis.configure("maxmemory", bytesMax);
    const found = await redis.request(requests.slice(at, at + PIPELINED), value);
    hits += found;
    const keysWithoutEviction = keys + PIPELINED - found;
    keys = await redis.keyCount();
    // While Redis is still filling the last increase, another one would overshoot.
    if (keys > keysMax || keys < keysWithoutEviction) bytesMax += (keysMax - keys) * value.length;
  }
  return hits;
}

/**
 * `npm run bench -- copies` counts how often three nodes with one shard copy a value that is written. Each node gets pipelines of 16 writes,
 * whose sizes vary by half around the nominal one. It exits with 1 if a count exceeds its recorded value.
 */
import { parseArgs } from "node:util";
import { Redis } from "ioredis";
import { startCrema } from "./clusters/crema.ts";
import { exitInOrder, expectBuilt, understood } from "./command-line.ts";
import { RECORDED_COPIES, verdictOf } from "./recorded-counts.ts";
import { table } from "./table.ts";

const USAGE = `npm run bench -- copies [options]
  --sites  also lists the functions that copy`;
const SIZES: Readonly<Record<keyof typeof RECORDED_COPIES, number>> = { "10 kB": 10_000, "100 kB": 100_000 };
/** This is many times the tail of the log, so that its compaction counts. */
const WRITTEN_BYTES = 120e6;
const KEYS = 200;
const PIPELINE = 16;

const given = understood(() => parseArgs({ options: { sites: { type: "boolean" } } }).values, USAGE);
expectBuilt();
exitInOrder();
const cluster = await startCrema({
  nodes: 3,
  shards: 1,
  dataDirectory: null,
  profileDirectory: null,
  counts: "copies",
});
const clients = cluster.nodes.map(({ respPort }) => new Redis(respPort, "127.0.0.1"));
const rows: string[][] = [];
try {
  for (const [name, valueBytes] of Object.entries(SIZES)) {
    const sites = await copiesBySite(valueBytes);
    const total = sites.reduce((sum, [, copies]) => sum + copies, 0);
    const verdict = verdictOf(total, RECORDED_COPIES[name]);
    if (verdict !== "ok") process.exitCode = 1;
    rows.push([name, total.toFixed(1), RECORDED_COPIES[name].toFixed(1), verdict]);
    const listed = sites
      .filter(([, copies]) => copies >= 0.05)
      .map(([site, copies]) => [site, copies.toFixed(1)]);
    if (given.sites) console.log(`${table([name, "copies"], listed)}\n`);
  }
} finally {
  for (const client of clients) client.disconnect();
  await cluster.close();
}
console.log(table(["value", "copies", "recorded", ""], rows));

async function copiesBySite(valueBytes: number): Promise<[site: string, copies: number][]> {
  const take = () => Promise.all(cluster.nodes.map((node) => node.takeCounts()));
  await take();
  let [writes, writtenBytes] = [0, 0];
  const write = (client: Redis) => {
    // Multiples of the golden ratio spread the sizes evenly.
    const bytes = Math.round(valueBytes * (0.5 + ((++writes * 0.618) % 1)));
    writtenBytes += bytes;
    return client.set(`value:${writes % KEYS}`, Buffer.alloc(bytes, "v"));
  };
  while (writtenBytes < WRITTEN_BYTES)
    await Promise.all(clients.flatMap((client) => Array.from({ length: PIPELINE }, () => write(client))));
  const sites = new Map<string, number>();
  for (const [site, bytes] of (await take()).flatMap(Object.entries))
    sites.set(site, (sites.get(site) ?? 0) + bytes / writtenBytes);
  return [...sites].sort(([, one], [, other]) => other - one);
}

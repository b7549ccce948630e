/**
 * Counts how often three nodes with one shard copy a value that is written. Each node gets pipelines of 16 writes, whose sizes vary by half
 * around the nominal one.
 */
import { Redis } from "ioredis";
import { type CremaCluster, startCrema } from "../clusters/crema.ts";

/** The nominal sizes of the values, by the name of their row. */
export const SIZES: Readonly<Record<string, number>> = { "SET of 10 kB": 10_000, "SET of 100 kB": 100_000 };
/** This is many times the tail of the log, so that its compaction counts. */
const WRITTEN_BYTES = 120e6;
const KEYS = 200;
const PIPELINE = 16;

/** The functions that copy, each with its copies of one value. The largest number comes first. */
export type Sites = readonly (readonly [site: string, copies: number])[];

/** Returns the copies for each of the `names` of {@link SIZES}. The nodes are those of the built `checkout`. */
export async function countCopies(checkout: string, names: readonly string[]): Promise<Map<string, Sites>> {
  const results = new Map<string, Sites>();
  if (names.length === 0) return results;
  const cluster = await startCrema({
    nodes: 3,
    shards: 1,
    dataDirectory: null,
    profileDirectory: null,
    checkout,
    counts: "copies",
  });
  const clients = cluster.nodes.map(({ respPort }) => new Redis(respPort, "127.0.0.1"));
  try {
    for (const name of names) results.set(name, await copiesBySite(cluster, clients, SIZES[name]));
    return results;
  } finally {
    for (const client of clients) client.disconnect();
    await cluster.close();
  }
}

export function copiesOf(sites: Sites): number {
  return sites.reduce((sum, [, copies]) => sum + copies, 0);
}

async function copiesBySite(
  cluster: CremaCluster,
  clients: readonly Redis[],
  valueBytes: number,
): Promise<Sites> {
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

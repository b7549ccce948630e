/** A real node with a memory limit, and then a redis-server whose process may take as much memory as the node's did. */
import { Random } from "../../../src/foundation/base/random.ts";
import { zipfRanks } from "../../storage/shard/eviction/access-patterns.ts";
import { CremaProcess } from "../clusters/crema-process.ts";
import { table } from "../table.ts";
import { CacheServer, withRedis } from "./cache-server.ts";

const MIB = 1024 * 1024;
const VALUE = "v".repeat(64);
const PIPELINED = 1_000;
/** Both for each MiB of the limit. Hits are counted in the last quarter of the requests. */
const KEYS = 200_000;
const REQUESTS = 48_000;
const ZIPF_EXPONENT = 0.9;

export async function compareAtEqualMemory(mebibytes: number): Promise<void> {
  const node = new CremaProcess("crema", { "max-memory": `${mebibytes}mb`, eviction: "lfu" });
  await node.untilReady();
  const server = new CacheServer(node.respPort, node.server.pid);
  const rows = [["Crema lfu", String(mebibytes), ...(await measure(server, mebibytes))]];
  const residentBytes = server.peakResidentBytes;
  server.close();
  await node.server.stop();
  for (const policy of ["lfu", "lru"] as const)
    await withRedis(policy, async (redis) => {
      const limit = Math.round((residentBytes - redis.peakResidentBytes) / MIB);
      await redis.configure("maxmemory", limit * MIB);
      rows.push([`Redis ${policy}`, String(limit), ...(await measure(redis, mebibytes))]);
    });
  console.log(table(["server", "limit, MiB", "peak resident, MiB", "keys held", "hit ratio, %"], rows));
}

async function measure(server: CacheServer, mebibytes: number): Promise<string[]> {
  const nextKey = zipfRanks(new Random(1, 2), KEYS * mebibytes, ZIPF_EXPONENT);
  const quarter = (REQUESTS * mebibytes) / 4;
  let hits = 0;
  for (let sent = 0; sent < 4 * quarter; sent += PIPELINED) {
    const found = await server.request(Array.from({ length: PIPELINED }, nextKey), VALUE);
    if (sent >= 3 * quarter) hits += found;
  }
  const keys = await server.keyCount();
  return [
    (server.peakResidentBytes / MIB).toFixed(0),
    keys.toLocaleString("en"),
    ((100 * hits) / quarter).toFixed(1),
  ];
}

/**
 * A node inside this process and a program that uses it through the public API; or, with `map`, `lru-cache` and `local-store`, the same program with one of these
 * behind the same signature. Arguments: one of those three; or `node`, how many there will be, the shards, whether it uses read leases, its cluster port, and its seeds; `near` instead of
 * `node`: values are kept near.
 */
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { LRUCache } from "lru-cache";
import type { CremaNode } from "../../../src/index.ts";
import { missingToSettle } from "../clusters/settled.ts";
import { shardsOf } from "../command-line.ts";
import { KEY_COUNT, type Work } from "../job.ts";
import { waitUntil } from "../wait-until.ts";
import { serveJobs } from "../worker-side.ts";
import { EmbeddedLoad, type InProcessCache, LocalCache } from "./embedded-load.ts";

const SETTLED_WITHIN_MS = 60_000;

const [kind, nodes = "1", shards = "16", readLeases = "false", port = "0", ...seeds] = process.argv.slice(2);
if (kind === "map" || kind === "lru-cache" || kind === "local-store") {
  const cache = new LocalCache(await openValues(kind));
  serveJobs((work, _ports, tally, once) => new EmbeddedLoad(work, cache, tally, once));
} else {
  const node = await openNode(Number(port), seeds);
  await waitUntil("the cluster is settled", SETTLED_WITHIN_MS, async () =>
    missingToSettle(await node.status(), Number(nodes)),
  );
  const leadsAll = (await node.status()).shards.every(({ leader }) => leader === node.nodeId);
  if (kind === "follower" && seeds.length > 0 && leadsAll)
    throw new Error("the founder has lost its leadership");
  const near = node.namespace<string>("near", { near: { maxEntries: KEY_COUNT } });
  // Nothing is kept before somebody has asked for something.
  if (kind === "near") await near.get("first");
  const cache: InProcessCache = kind === "near" ? near : node;
  serveJobs(
    (work, _ports, tally, once) => new EmbeddedLoad(work, cacheFor(work, node) ?? cache, tally, once),
  );
}

async function openValues(kind: "map" | "lru-cache" | "local-store") {
  if (kind !== "local-store") return kind === "map" ? new Map() : new LRUCache({ max: KEY_COUNT });
  const { product } = await import("../local/workload.ts");
  return new product.LocalStore({ maxBytes: 64 * 1024 * 1024 });
}

/** null: the work is not about an eventual keyspace. */
function cacheFor(work: Work, node: CremaNode): InProcessCache | null {
  if (work.type !== "embedded" || work.eventual === null) return null;
  const keyspace = node.eventual("bench");
  const options = { consistency: work.eventual };
  return {
    get: (key) => keyspace.get(key),
    peek: () => undefined,
    put: (key, value) => keyspace.put(key, value, options),
  };
}

/** Of the built package, as a program would import it. */
async function openNode(port: number, seeds: readonly string[]): Promise<CremaNode> {
  const url = pathToFileURL(join(process.cwd(), "dist/src/index.js")).href;
  const product: typeof import("../../../src/index.ts") = await import(url);
  return await product.CremaNode.open({
    port,
    seeds,
    shards: shardsOf(shards),
    // Earlier releases do not know this option.
    ...(readLeases === "true" ? { readLeases: true } : {}),
  });
}

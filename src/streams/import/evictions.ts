/** Detects that the cluster has removed keys during an import, which no reply to a write shows. */
import { Unavailable } from "./failures.ts";
import { type Client, infoField, withFirstAvailable } from "./resp/client.ts";

/** By node id: the keys that its replicas have removed for lack of memory, and for being idle. Nodes without any are omitted. */
export type Evictions = Readonly<Record<string, readonly [evicted: number, idle: number]>>;

/** The counters of the reachable nodes. Every replica counts an eviction, so one failed node hides none. */
export async function readEvictions(target: Client): Promise<Evictions> {
  const nodes = (await readNodes(target)).filter(({ evicted, idle }) => evicted + idle > 0);
  return Object.fromEntries(nodes.map(({ id, evicted, idle }) => [id, [evicted, idle]]));
}

/** Describes the loss since `before`; null if there was none. `countsIdle`: whether `--idle-ttl` causes a loss too. */
export async function evictionSince(
  target: Client,
  before: Evictions | null,
  countsIdle: boolean,
): Promise<string | null> {
  if (before === null) return null;
  for (const { id, evicted, idle, isAboutToEvict } of await readNodes(target)) {
    const [evictedBefore, idleBefore] = before[id] ?? [0, 0];
    if (evicted > evictedBefore) return "the cluster has evicted keys for lack of memory";
    if (isAboutToEvict) return `node ${id} is above its memory limit and will evict keys`;
    if (countsIdle && idle > idleBefore) return "the cluster has evicted keys because of --idle-ttl";
  }
  return null;
}

async function readNodes(target: Client) {
  const command = ["INFO", "server", "memory", "stats"];
  const others = target.endpoints.map((endpoint) =>
    withFirstAvailable([endpoint], target.session, (connection) => connection.callAll([command])).catch(
      (error) => {
        if (error instanceof Unavailable) return [];
        throw error;
      },
    ),
  );
  // The target's own connection waits for a node, so at least one replies.
  return (await Promise.all([target.callAll([command]), ...others])).flat().map((info) => {
    const count = (name: string): number => Number(infoField(info, name));
    const evicts = count("maxmemory") > 0 && infoField(info, "maxmemory_policy") !== "noeviction";
    return {
      id: infoField(info, "crema_node_id") ?? "",
      evicted: count("evicted_keys"),
      idle: count("crema_idle_expired_keys"),
      isAboutToEvict: evicts && count("crema_dataset_bytes") > count("maxmemory"),
    };
  });
}

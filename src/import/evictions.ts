/** Detects that the cluster has removed keys during an import, which no reply to a write shows. */
import { Unavailable } from "./failures.ts";
import { type Client, infoField, withFirstAvailable } from "./resp/client.ts";

/** By node id: the keys that its replicas have removed for lack of memory, and for being idle. Nodes without any are omitted. */
export type Evictions = Readonly<Record<string, readonly [evicted: number, idle: number]>>;

/** Asks each reachable node of `target`. Every replica counts an eviction, so a failed node hides none. */
export async function readEvictions(target: Client): Promise<Evictions> {
  const evictions: Record<string, readonly [number, number]> = {};
  const command = ["INFO", "server", "stats"];
  const others = target.endpoints.map((endpoint) =>
    withFirstAvailable([endpoint], target.session, (connection) => connection.callAll([command])).catch(
      (error) => {
        if (error instanceof Unavailable) return [];
        throw error;
      },
    ),
  );
  // The target's own connection waits for a node, so at least one replies.
  for (const info of (await Promise.all([target.callAll([command]), ...others])).flat()) {
    const counts = [
      Number(infoField(info, "evicted_keys")),
      Number(infoField(info, "crema_idle_expired_keys")),
    ] as const;
    if (counts.some((count) => count > 0)) evictions[infoField(info, "crema_node_id") ?? ""] = counts;
  }
  return evictions;
}

/** Describes the loss since `before`; null if there was none. `countsIdle`: whether `--idle-ttl` causes a loss too. */
export async function evictionSince(
  target: Client,
  before: Evictions | null,
  countsIdle: boolean,
): Promise<string | null> {
  if (before === null) return null;
  for (const [node, [evicted, idle]] of Object.entries(await readEvictions(target))) {
    const [evictedBefore, idleBefore] = before[node] ?? [0, 0];
    if (evicted > evictedBefore) return "the cluster has evicted keys for lack of memory";
    if (countsIdle && idle > idleBefore) return "the cluster has evicted keys because of --idle-ttl";
  }
  return null;
}

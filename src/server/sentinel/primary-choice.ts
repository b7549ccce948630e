/**
 * Which node a client is told is the primary. A connection pool is closed whenever the answer changes, so all sentinels and workers must give
 * a host the same answer. Rendezvous hashing does that without shared state, and moves few hosts when a node comes or goes.
 */
import { sha1 } from "../../base/sha1.ts";
import type { SentinelNode } from "../../contracts/sentinel-api.ts";

/** Libraries that resolve the primary for each connection, and do not compare the answers. */
const RESOLVES_PER_CONNECTION = /^(?:ioredis|iovalkey|lettuce)/i;

/** `remoteAddress`: host and port of the client. `library`: its `lib-name`, if its connections may be spread. */
export function choosePrimary<Node extends SentinelNode>(
  primaries: readonly Node[],
  remoteAddress: string,
  library = "",
): Node | null {
  const key = RESOLVES_PER_CONNECTION.test(library)
    ? remoteAddress
    : remoteAddress.replace(/^::ffff:|:\d+$/g, "");
  let chosen: Node | null = null;
  let highest = "";
  for (const node of primaries) {
    const score = sha1(`${node.id} ${key}`);
    if (score <= highest) continue;
    chosen = node;
    highest = score;
  }
  return chosen;
}

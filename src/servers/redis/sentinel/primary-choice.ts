/**
 * Chooses the primary that is reported to a client. A connection pool is closed whenever the answer changes, so all sentinels and workers
 * must give a host the same answer. Rendezvous hashing does that without shared state, and moves few hosts when a node comes or goes.
 */
import { hash } from "node:crypto";
import type { SentinelNode } from "../../admin/sentinel-api.ts";

/** Libraries that resolve the primary for each connection, and do not compare the answers. */
const RESOLVES_PER_CONNECTION = /^(?:ioredis|iovalkey|lettuce)/i;

/** The prefix lengths of one host and of the usual subnets of a zone. */
const SUBNET_BITS = [32, 24, 20] as const;

/** `remoteAddress`: host and port of the client. `library`: its `lib-name`, if its connections may be spread. */
export function choosePrimary<Node extends SentinelNode>(
  primaries: readonly Node[],
  remoteAddress: string,
  library = "",
): Node | null {
  const host = remoteAddress.replace(/^::ffff:|:\d+$/g, "");
  const key = RESOLVES_PER_CONNECTION.test(library) ? remoteAddress : host;
  let chosen: Node | null = null;
  let highest = "";
  for (const node of inZoneOf(host, primaries)) {
    const score = hash("sha1", `${node.id} ${key}`);
    if (score <= highest) continue;
    chosen = node;
    highest = score;
  }
  return chosen;
}

/** Returns the primaries in the client's zone, or all. The protocol has no zones, so it is inferred from the nodes in its IPv4 subnet. */
function inZoneOf<Node extends SentinelNode>(host: string, primaries: readonly Node[]): readonly Node[] {
  const zoned = primaries.filter(({ zone }) => zone !== undefined);
  for (const bits of SUBNET_BITS) {
    const subnet = subnetOf(host, bits);
    const zones = new Set(
      zoned.filter((node) => subnet !== null && subnetOf(node.host, bits) === subnet).map(({ zone }) => zone),
    );
    if (zones.size === 1) return zoned.filter(({ zone }) => zones.has(zone));
  }
  return primaries;
}

/** Returns null unless `host` is an IPv4 address. */
function subnetOf(host: string, bits: number): number | null {
  if (!/^\d+(?:\.\d+){3}$/.test(host)) return null;
  return host.split(".").reduce((sum, part) => sum * 256 + Number(part), 0) >>> (32 - bits);
}

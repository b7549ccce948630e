/** Numbers the failure domains, and computes how many replicas of one shard must share one. Hosts lie within zones. */
import type { PlacementMember } from "./placement-member.ts";

/** The domains of each node as 0, 1, 2, ... in order of first mention, and the most replicas of one shard in one of them. */
export interface FailureDomains {
  readonly zoneOf: readonly number[];
  readonly zoneMax: number;
  readonly hostOf: readonly number[];
  readonly hostMax: number;
}

/** The lowest limits with which `target` replicas find distinct nodes, for hosts first. Both are 1 if there are enough zones. */
export function failureDomains(
  members: readonly Pick<PlacementMember, "id" | "zone" | "host">[],
  target: number,
): FailureDomains {
  const zoneOf = numbered(members.map(({ zone }) => zone));
  const hostOf = numbered(members.map(({ id, host }, node) => `${zoneOf[node]} ${host ?? id}`));
  const hostMax = smallestZoneMax(hostOf, target);
  const onHost = new Map<number, number>();
  const usable = zoneOf.filter((_, node) => count(onHost, hostOf[node] ?? 0) <= hostMax);
  return { zoneOf, zoneMax: smallestZoneMax(usable, target), hostOf, hostMax };
}

function numbered(names: readonly string[]): number[] {
  const numbers = new Map<string, number>();
  return names.map((name) => {
    const number = numbers.get(name) ?? numbers.size;
    numbers.set(name, number);
    return number;
  });
}

/** Counts one more of `domain`, and returns its count. */
function count(counts: Map<number, number>, domain: number): number {
  const next = (counts.get(domain) ?? 0) + 1;
  counts.set(domain, next);
  return next;
}

/** The lowest limit per domain with which `target` replicas find distinct nodes. */
export function smallestZoneMax(domainOf: readonly number[], target: number): number {
  const sizes = new Map<number, number>();
  for (const domain of domainOf) count(sizes, domain);
  for (let max = 1; max < target; max++) {
    let room = 0;
    for (const size of sizes.values()) room += Math.min(size, max);
    if (room >= target) return max;
  }
  return Math.max(1, target);
}

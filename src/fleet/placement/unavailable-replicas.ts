/**
 * Which dead or draining replicas keep their places. A failure must never shrink a quorum. Otherwise, after
 * two of three replicas died, the last one would decide alone.
 */
import type { NodeId } from "../../foundation/base/ids.ts";
import type { PlacementMember } from "./placement-member.ts";

/**
 * `live` followed by the dead of `current` that stay: they fill up to `wanted`, as there is nobody to replace them. The draining go at once.
 * So that they can, the dead then give up places until the live are a majority without them; of two the live one decides alone.
 */
export function withUnavailable(
  live: readonly NodeId[],
  current: readonly NodeId[],
  members: readonly PlacementMember[],
  wanted: number,
): NodeId[] {
  // What there never was nobody has to stand in for.
  const missing = Math.min(wanted, current.length) - live.length;
  if (missing <= 0) return [...live];
  const states = new Map(members.map(({ id, state }) => [id, state]));
  const gone = [...new Set(current)].filter((id) => !live.includes(id));
  const isLeaving = gone.some((id) => states.get(id) === "draining");
  const placesOfDead = isLeaving ? Math.min(missing, Math.max(1, live.length - 1)) : missing;
  const dead = gone.filter((id) => states.get(id) === "dead").slice(0, placesOfDead);
  return [...live, ...dead];
}

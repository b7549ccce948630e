/** Who has to answer a call, of those who hold what it is about. */
import type { Consistency } from "./consistency.ts";
import type { Place } from "./owners.ts";

/** So many of these have to answer; `zone` null: of all. */
export interface Need {
  readonly count: number;
  readonly zone: string | null;
}

const NOBODY: readonly Need[] = Object.freeze([]);
const NEEDS: Readonly<Record<Consistency, (place: Place) => readonly Need[]>> = Object.freeze({
  "one-if-reachable": () => NOBODY,
  none: () => NOBODY,
  one: () => [{ count: 1, zone: null }],
  two: () => [{ count: 2, zone: null }],
  three: () => [{ count: 3, zone: null }],
  quorum: (place: Place) => [majority(place, null)],
  "local-quorum": (place: Place) => [majority(place, place.ownZone)],
  "each-quorum": (place: Place) => place.zones.map((zone) => majority(place, zone)),
  all: ({ living }: Place) => [{ count: living.length, zone: null }],
});

/** Who has to answer for what lies at `place`. */
export function needsOf(consistency: Consistency, place: Place): readonly Need[] {
  return NEEDS[consistency](place).filter(({ count }) => count > 0);
}

/** Others that make a majority of the replicas in `zone`, together with this node where it has one. */
function majority({ living, isOwn, ownZone }: Place, zone: string | null): Need {
  const others = living.filter((member) => zone === null || member.zone === zone).length;
  const own = isOwn && (zone === null || zone === ownZone) ? 1 : 0;
  return { count: Math.floor((others + own) / 2) + 1 - own, zone };
}

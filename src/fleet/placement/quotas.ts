/**
 * How much each node should hold: in proportion to its weight, up to its cap. What a capped node or zone
 * cannot take is shared by the others, again by weight. This is like water in vessels (nodes) that stand in
 * tanks (zones), all filled up to one level.
 */

export interface Vessel {
  /** The tank it stands in. */
  readonly zone: number;
  /** Above 0. */
  readonly weight: number;
  /** The most it can hold. */
  readonly cap: number;
}

/**
 * Whole bounds around a fair share. A node is balanced while it holds `low` .. `high`, which differ by at
 * most one.
 */
export interface Quota {
  readonly low: number;
  readonly high: number;
}

/** Shares this close to a whole number count as that number, because sums of fractions are not exact. */
const ROUNDING = 1e-6;
/** Steps of the binary search for the level: enough for the last bit of a double. */
const HALVINGS = 100;

/** Divides `total` so that no zone holds more than `zoneCap`. What fits nowhere is left out. */
export function quotasOf(total: number, vessels: readonly Vessel[], zoneCap: number): Quota[] {
  const zones = new Map<number, Vessel[]>();
  for (const vessel of vessels) {
    const zone = zones.get(vessel.zone);
    if (zone === undefined) zones.set(vessel.zone, [vessel]);
    else zone.push(vessel);
  }
  const held = (level: number): number => {
    let sum = 0;
    for (const zone of zones.values()) sum += Math.min(zoneCap, volume(zone, level));
    return sum;
  };
  const level = levelFor(total, vessels, held);
  const levels = new Map<number, number>();
  for (const [id, zone] of zones) {
    const full = volume(zone, level) > zoneCap;
    levels.set(id, full ? levelFor(zoneCap, zone, (lower) => volume(zone, lower)) : level);
  }
  return vessels.map(({ zone, weight, cap }) => {
    const share = Math.min(cap, (levels.get(zone) ?? 0) * weight);
    return { low: Math.floor(share + ROUNDING), high: Math.ceil(share - ROUNDING) };
  });
}

/** `vessels` with lower caps, so that those of one host hold at most `hostCap` together. */
export function cappedByHost(
  vessels: readonly Vessel[],
  hostOf: readonly number[],
  hostCap: number,
): Vessel[] {
  const hosts = new Map<number | undefined, Vessel[]>();
  for (const [at, vessel] of vessels.entries())
    hosts.set(hostOf[at], [...(hosts.get(hostOf[at]) ?? []), vessel]);
  const levels = new Map<number | undefined, number>();
  for (const [host, shared] of hosts)
    if (volume(shared, Number.POSITIVE_INFINITY) > hostCap)
      levels.set(
        host,
        levelFor(hostCap, shared, (level) => volume(shared, level)),
      );
  return vessels.map((vessel, at) => {
    const level = levels.get(hostOf[at]);
    return level === undefined ? vessel : { ...vessel, cap: Math.min(vessel.cap, level * vessel.weight) };
  });
}

/** What the vessels hold at `level`. */
function volume(vessels: readonly Vessel[], level: number): number {
  let sum = 0;
  for (const { weight, cap } of vessels) sum += Math.min(cap, level * weight);
  return sum;
}

/** The level at which the volume reaches `total`, or the highest useful one if it never does. */
function levelFor(total: number, vessels: readonly Vessel[], held: (level: number) => number): number {
  let low = 0;
  let high = 0;
  for (const { weight, cap } of vessels) high = Math.max(high, cap / weight);
  for (let halving = 0; halving < HALVINGS; halving++) {
    const middle = (low + high) / 2;
    if (held(middle) < total) low = middle;
    else high = middle;
  }
  return high;
}

/** Decides from paired measurements whether this build needs more processor time per operation than another one. */
import type { Work } from "./job.ts";
import type { Measurement } from "./measuring.ts";
import { geometricMean, median, type Pair } from "./pairing.ts";

/** A row fails below this speed relative to the other build. The margin allows for noise. */
export const RATIO_MIN = 0.85;

/** The run fails below this geometric mean of its rows, in which their noise cancels out. */
export const MEAN_RATIO_MIN = 0.95;

/** A row that seems slower is measured on this many further starts of its processes. */
const RESTARTS = 2;

/**
 * The rows that are slower than the last release in exchange for a right result, with their own floors. The changelog states each of them.
 * They are left out of the mean. The next release empties this table.
 */
export const EXEMPT_ROWS: ReadonlyMap<string, number> = new Map([
  // Pipelined writes across shards keep their order. See docs/decisions/0083-order-across-shards.md.
  ["Redis SET, 64 x P=16", 0.15],
  ["SET with a change stream", 0.15],
  // Pipelined reads across shards are checked for their order.
  ["Redis GET, 64 x P=16", 0.7],
  // A local read looks at the clock. See docs/decisions/0082-staleness-bound.md.
  ["CremaNode get()", 0.7],
]);

export interface Comparison {
  /** The median processor time per operation of each build, in microseconds. */
  readonly oursUs: number;
  readonly otherUs: number;
  /** The median over the pairs. Above 1, this build is faster. */
  readonly ratio: number;
  readonly isSlower: boolean;
}

export function compareCosts(
  work: Work,
  pairs: readonly Pair<Measurement>[],
  ratioMin = RATIO_MIN,
): Comparison {
  const ours = pairs.map((pair) => costUs(work, pair.ours));
  const other = pairs.map((pair) => costUs(work, pair.peer));
  const ratio = median(ours.map((us, at) => other[at] / us));
  return { oursUs: median(ours), otherUs: median(other), ratio, isSlower: !(ratio >= ratioMin) };
}

/**
 * Compares the pairs that `runPairs` measures, and adds pairs on new processes if this build seems slower. One build can differ by a
 * quarter from start to start, which more pairs on the same processes would only confirm.
 */
export async function compareOverStarts(
  work: Work,
  ratioMin: number,
  runPairs: (isRestart: boolean) => Promise<readonly Pair<Measurement>[]>,
): Promise<Comparison> {
  const pairs = [...(await runPairs(false))];
  if (compareCosts(work, pairs, ratioMin).isSlower)
    for (let restart = 0; restart < RESTARTS; restart++) pairs.push(...(await runPairs(true)));
  return compareCosts(work, pairs, ratioMin);
}

/** Whether the rows with these ratios are slower together, which many small losses can cause. */
export function compareMean(ratios: readonly number[]): Pick<Comparison, "ratio" | "isSlower"> {
  const ratio = geometricMean(ratios);
  return { ratio, isSlower: !(ratio >= MEAN_RATIO_MIN) };
}

/** The load process counts only if it runs Crema's code. */
function costUs(work: Work, { serverCores, loadCores, perSecond }: Measurement): number {
  const countsLoad = work.type === "embedded" || (work.type === "library" && work.library === "crema");
  return (1e6 * serverCores.reduce((sum, cores) => sum + cores, countsLoad ? loadCores : 0)) / perSecond;
}

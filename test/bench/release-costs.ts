/** Compares the processor time per operation of this build and another one, from paired measurements. */
import type { Work } from "./job.ts";
import type { Measurement } from "./measuring.ts";
import { median, type Pair } from "./pairing.ts";

export interface Comparison {
  /** The median processor time per operation of each build, in microseconds. */
  readonly oursUs: number;
  readonly otherUs: number;
  /** The median over the pairs. Above 1, this build is faster. */
  readonly ratio: number;
}

export function compareCosts(work: Work, pairs: readonly Pair<Measurement>[]): Comparison {
  const ours = pairs.map((pair) => costUs(work, pair.ours));
  const other = pairs.map((pair) => costUs(work, pair.peer));
  const ratio = median(ours.map((us, at) => other[at] / us));
  return { oursUs: median(ours), otherUs: median(other), ratio };
}

/** The load process counts only if it runs Crema's code. */
function costUs(work: Work, { serverCores, loadCores, perSecond }: Measurement): number {
  const countsLoad = work.type === "embedded" || (work.type === "library" && work.library === "crema");
  return (1e6 * serverCores.reduce((sum, cores) => sum + cores, countsLoad ? loadCores : 0)) / perSecond;
}

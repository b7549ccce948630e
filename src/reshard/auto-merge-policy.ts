/**
 * When `--shards auto` merges, and into how many shards. The merged shards must stay clear of every reason for a split even if their data
 * doubled. Shards that add no processors merge soon. Shards that do, and all shards of a cluster that has had to split again after a merge,
 * wait for a whole daily cycle of low load. The caller supplies the time and the measurements.
 * @see docs/decisions/0069-automatic-shards.md
 */
import { memoryNeed, type SplitNeed } from "../cluster/capacity/split-relief.ts";
import { doublingRelievesLoad } from "../placement/headroom.ts";
import { addUsage, NO_USAGE, scaleUsage, type Usage } from "../placement/usage.ts";
import { type AutoSplitLimits, type ClusterSample, sizeNeed } from "./auto-split-policy.ts";
import { SATURATED } from "./load-meter.ts";

/** The data may grow by this factor after a merge before the shards split again. */
const GROWTH_MARGIN = 2;
/** The share of its time that the busiest member may be expected to work after a merge. */
const BUSY_MAX = 0.7 * SATURATED;
/** Load is averaged over this time, or over this share of the wait if that is shorter. A brief peak thus does not restart the wait. */
const AVERAGING = Object.freeze({ msMax: 60_000, share: 0.1 });
/** After so long without a measurement, the load in between is unknown. */
const GAP_MS_MAX = 600_000;

export interface MergeBounds {
  /** No merge leads below this. */
  readonly fewestShards: number;
  /** Some shard was split off after a merge. */
  readonly hasRelapsed: boolean;
}

export class AutoMergePolicy {
  /** By number of shards, since when it has sufficed without interruption. */
  #sufficesSinceMs = new Map<number, number>();
  #busy = 0;
  #measuredMs = Number.NEGATIVE_INFINITY;

  /** The fewest shards that have sufficed for long enough; null if none below the present number have. */
  need(
    sample: ClusterSample,
    limits: AutoSplitLimits,
    { fewestShards, hasRelapsed }: MergeBounds,
    nowMs: number,
  ): SplitNeed | null {
    const known = nowMs - this.#measuredMs > GAP_MS_MAX ? new Map<number, number>() : this.#sufficesSinceMs;
    this.#measure(sample, limits, nowMs);
    this.#sufficesSinceMs = new Map();
    let need: SplitNeed | null = null;
    /** By which the load of the busiest member may rise. */
    let concentration = 1;
    for (let count = sample.sizes.length / 2; count >= Math.max(fewestShards, limits.shardsMin); count /= 2) {
      if (doublingRelievesLoad(sample.fleet, count)) concentration *= 2;
      if (
        !holdsData(sample, limits, count, GROWTH_MARGIN) ||
        (concentration > 1 && concentration * this.#busy > BUSY_MAX)
      )
        break;
      const sinceMs = known.get(count) ?? nowMs;
      this.#sufficesSinceMs.set(count, sinceMs);
      const mayRecur = concentration > 1 || hasRelapsed;
      const waitMs = mayRecur ? limits.mergeAfterMs : Math.min(limits.splitAfterMs, limits.mergeAfterMs);
      if (nowMs - sinceMs >= waitMs)
        need = {
          wanted: count,
          reason: mayRecur
            ? "size and load have stayed low"
            : "more shards give this fleet neither memory nor processors that it needs",
        };
    }
    return need;
  }

  #measure({ loads }: ClusterSample, { mergeAfterMs }: AutoSplitLimits, nowMs: number): void {
    const weight =
      1 - Math.exp((this.#measuredMs - nowMs) / Math.min(AVERAGING.msMax, AVERAGING.share * mergeAfterMs));
    this.#busy += weight * (Math.max(0, ...loads.map(({ busy }) => busy)) - this.#busy);
    this.#measuredMs = nowMs;
  }
}

/** Whether `count` shards with `factor` times the data would have no reason to split. */
export function holdsData(
  { fleet, sizes }: Omit<ClusterSample, "loads">,
  limits: AutoSplitLimits,
  count: number,
  factor: number,
): boolean {
  const merged: Usage[] = Array.from({ length: count }, () => NO_USAGE);
  for (const [shard, size] of sizes.entries())
    merged[shard % count] = addUsage(scaleUsage(size, factor), merged[shard % count]);
  return memoryNeed(fleet, merged) === null && sizeNeed(merged, limits, 1) === null;
}

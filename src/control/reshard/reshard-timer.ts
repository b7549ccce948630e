/**
 * Keeps brief peaks from causing splits and merges. It averages the load over time, and accepts a proposal of the planner only
 * after the planner has repeated it for its waiting time.
 */
import {
  type Resharding,
  type ReshardPolicy,
  SATURATED,
  type ShardLimits,
} from "../../fleet/placement/planner.ts";
import type { MemberLoad } from "./load-meter.ts";

/**
 * A split for load helps only if other members have spare time. The average load must be at most this fraction of the saturated
 * member's load.
 */
const SPARE_RATIO = 0.8;
/** Load is averaged over this time, or over this share of `--merge-after` if that is shorter. A brief peak thus does not restart the wait. */
const AVERAGING = Object.freeze({ msMax: 60_000, share: 0.1 });
/**
 * The wait for a split survives a short gap in the proposals. The gap may last this fraction of the wait, or `msMin` if that is
 * longer, which allows for one slow round of measurements.
 */
const SPLIT_GAP = Object.freeze({ share: 0.2, msMin: 2_000 });
/** After so long without a measurement, the load in between is unknown, and the wait for a merge begins again. */
const MERGE_GAP_MS = 600_000;

interface Wait {
  readonly sinceMs: number;
  /** The wait begins again unless the proposal is repeated by then. */
  readonly expiresMs: number;
  readonly isMerge: boolean;
}

/** The state that automatic splits and merges keep between two measurements. */
export class ReshardTimer {
  #waits = new Map<string, Wait>();
  #busy = 0;
  #measuredMs = Number.NEGATIVE_INFINITY;

  /** Summarises the `loads` of the members for the planner. */
  measure(
    loads: readonly MemberLoad[],
    { mergeAfterMs }: ShardLimits,
    nowMs: number,
  ): Pick<ReshardPolicy, "busy" | "isSaturated"> {
    const periodMs = Math.min(AVERAGING.msMax, AVERAGING.share * mergeAfterMs);
    const weight = 1 - Math.exp((this.#measuredMs - nowMs) / periodMs);
    this.#busy += weight * (Math.max(0, ...loads.map(({ busy }) => busy)) - this.#busy);
    this.#measuredMs = nowMs;
    const mean = loads.reduce((sum, { busy }) => sum + busy, 0) / loads.length;
    const isSaturated = loads.some(
      ({ busy, isDivisible }) => busy >= SATURATED && isDivisible && mean <= SPARE_RATIO * busy,
    );
    return { busy: this.#busy, isSaturated };
  }

  /** Returns the proposal that changes `shardCount` most among those whose waiting time is over, or null if there is none. */
  due(shardCount: number, proposals: readonly Resharding[], nowMs: number): Resharding | null {
    const running = [...this.#waits].filter(([, { expiresMs }]) => nowMs <= expiresMs);
    const before = new Map(running);
    this.#waits = new Map(running.filter(([, { isMerge }]) => !isMerge));
    const due = proposals.filter(({ shards, cause, waitMs }) => {
      const isMerge = shards < shardCount;
      const name = isMerge ? `merge into ${shards}` : `split ${shardCount} for ${cause}`;
      const sinceMs = before.get(name)?.sinceMs ?? nowMs;
      const gapMs = isMerge ? MERGE_GAP_MS : Math.max(SPLIT_GAP.msMin, SPLIT_GAP.share * waitMs);
      this.#waits.set(name, { sinceMs, expiresMs: nowMs + gapMs, isMerge });
      return nowMs - sinceMs >= waitMs;
    });
    const change = ({ shards }: Resharding): number => Math.abs(shards - shardCount);
    return due.sort((left, right) => change(right) - change(left))[0] ?? null;
  }
}

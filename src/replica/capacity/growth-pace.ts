/**
 * Slows a fast load while automatic splits bring in more memory, so that the split and the moves finish before this node evicts keys or
 * refuses writes. A load that takes minutes to fill the node is not affected.
 *
 * Pacing begins when the node passes the fill at which the cluster splits. The allowed fill then rises towards the limit, ever more slowly,
 * and reaches it after a time in which the data can be divided and moved. So pacing ends by itself if no split comes.
 */
import { SPLIT_FILL } from "../../placement/headroom.ts";
import type { Holding } from "./capacity-limits.ts";

/** A node that is this full is a cache at its limit, which evicts rather than waits. */
const FULL = 0.9;
/** A node that has shrunk to this fill is paced again when it next grows. */
const RESET_FILL = 0.4;
/** The share of the remaining memory that a burst may take at once. */
const BURST_SHARE = 0.25;
const DURATION_MS_MIN = 30_000;
/** Cautious rates for dividing keys and for copying shards. */
const KEYS_PER_MS = 25;
const BYTES_PER_MS = 20_000;

interface Episode {
  readonly layout: string;
  readonly fromFill: number;
  readonly fromMs: number;
  readonly durationMs: number;
}

export class GrowthPace {
  #episode: Episode | null = null;

  /**
   * The factor by which the node's shards may exceed their present size; null: growth is not paced. `fill`: of the nearest limit that a
   * split would relieve. `layout` names the shards and machines of the cluster, whose change is a new chance of relief.
   */
  allowedGrowth(fill: number, held: Holding, layout: string, nowMs: number): number | null {
    if (fill < RESET_FILL) this.#episode = null;
    if (fill < SPLIT_FILL) return null;
    if (this.#episode === null || (this.#episode.layout !== layout && this.#progress(nowMs) >= 1)) {
      if (fill >= FULL) return null;
      const durationMs = DURATION_MS_MIN + held.entries / KEYS_PER_MS + held.bytes / BYTES_PER_MS;
      this.#episode = { layout, fromFill: fill, fromMs: nowMs, durationMs };
    }
    const left = 1 - this.#progress(nowMs);
    return left <= 0 ? null : (1 - (1 - this.#episode.fromFill) * (1 - BURST_SHARE) * left ** 2) / fill;
  }

  #progress(nowMs: number): number {
    return this.#episode === null ? 1 : (nowMs - this.#episode.fromMs) / this.#episode.durationMs;
  }
}

/**
 * Slows a fast load while automatic splits bring in more memory, so that the split and the moves finish before this node evicts keys or
 * refuses writes. A load that takes minutes to fill the node is not affected.
 *
 * Pacing begins when the node passes the fill at which the cluster splits. The allowed fill then rises towards the limit, ever more slowly,
 * and reaches it after a time in which the data can be divided and moved. So pacing ends by itself if no split comes.
 */

import type { ClusterMap } from "../../../fleet/cluster/cluster-map.ts";
import { FleetSnapshot } from "../../../fleet/cluster/fleet-snapshot.ts";
import { holdersIn } from "../../../fleet/cluster/holders.ts";
import { machineCount } from "../../../fleet/cluster/machine-members.ts";
import { mayReshard } from "../../../fleet/cluster/rebalancing/placement-plan.ts";
import { isRestoring } from "../../../fleet/cluster/settings/restore-state.ts";
import { SPLIT_FILL } from "../../../fleet/placement/planner.ts";
import { FILL_MAX } from "../../../fleet/placement/usage.ts";
import type { NodeId } from "../../../foundation/base/ids.ts";
import type { Holding } from "./capacity-limits.ts";

/** Pacing does not begin above this fill. Such a node is a cache at its limit, which should evict keys instead of delaying writes. */
const PACED_FILL_MAX = FILL_MAX;
/** A node that has shrunk to this fill is paced again when it next grows. */
const RESET_FILL = 0.4;
/** The share of the remaining memory that a burst may take at once. */
const BURST_SHARE = 0.25;
/** Paced writes never exceed the allowed fill by this much, so a larger excess means that a replica has moved to this node. */
const OVERSHOOT_MAX = 0.02;
const DURATION_MS_MIN = 30_000;
/** Cautious rates for dividing keys and for copying shards. */
const KEYS_PER_MS = 25;
const BYTES_PER_MS = 20_000;

/**
 * Estimates from the cluster map whether a split would free memory on `self`. `replicas` counts its shard replicas, including those that
 * are moving away. Returns null if it would not, and otherwise a text that changes with the number of shards or machines.
 */
export function layoutToRelieve(
  map: ClusterMap | null,
  self: NodeId,
  replicas: number,
  evicts: boolean,
): string | null {
  if (map === null || !mayReshard(map) || isRestoring(map)) return null;
  if (!new FleetSnapshot({ map }).exceedsEvenShare(self, replicas, evicts)) return null;
  return `${map.shardCount} ${machineCount(holdersIn(map).filter(({ state }) => state === "alive"))}`;
}

interface Episode {
  readonly layout: string;
  /** The share of the limit that is withheld at the beginning. */
  withheld: number;
  readonly fromMs: number;
  readonly durationMs: number;
}

export class GrowthPace {
  #episode: Episode | null = null;

  /** Notes that no split would relieve the node, so that pacing begins anew when one would. */
  reset(): void {
    this.#episode = null;
  }

  /**
   * Returns the factor by which the node's shards may grow, or null if growth is not paced. `fill` is the used fraction of the
   * nearest limit that a split would relieve. After pacing has ended, a change of `layout` lets it begin again.
   */
  allowedGrowth(fill: number, held: Holding, layout: string, nowMs: number): number | null {
    if (fill < RESET_FILL) this.reset();
    if (fill < SPLIT_FILL) return null;
    if (this.#episode === null || (this.#episode.layout !== layout && this.#progress(nowMs) >= 1)) {
      if (fill >= PACED_FILL_MAX) return null;
      const durationMs = DURATION_MS_MIN + held.entries / KEYS_PER_MS + held.bytes / BYTES_PER_MS;
      this.#episode = { layout, withheld: (1 - fill) * (1 - BURST_SHARE), fromMs: nowMs, durationMs };
    }
    const left = 1 - this.#progress(nowMs);
    if (left <= 0) return null;
    const episode = this.#episode;
    // Writers must not wait until the allowed fill has caught up with data that they have not written.
    if (fill > 1 - episode.withheld * left ** 2 + OVERSHOOT_MAX) episode.withheld = (1 - fill) / left ** 2;
    return episode.withheld <= 0 ? null : (1 - episode.withheld * left ** 2) / fill;
  }

  #progress(nowMs: number): number {
    return this.#episode === null ? 1 : (nowMs - this.#episode.fromMs) / this.#episode.durationMs;
  }
}

/**
 * The planner: one pure function from a snapshot of the fleet to what the cluster does next. It places the replicas, predicts what the
 * loss of machines would cost, and proposes splits and merges. Each proposal is judged by planning the placement that it would lead to.
 *
 * The leader of the system group executes the plan. The status, `/safe-to-stop` and dry runs read the same plan, so they cannot disagree.
 * @see docs/decisions/0064-planner.md
 */
// @public
import { type NodeId, SHARDS_MAX } from "../../foundation/base/ids.ts";
import type { Departure, Fit } from "./limited-replicas.ts";
import { evenQuotas, fitsAfter, type PlanInput, planWithinLimits, type SizedPlan } from "./plan.ts";
import { largestGroup, medianShard, sizesAt } from "./shard-sizes.ts";
import {
  addUsage,
  FILL_MAX,
  type FleetSizes,
  FULL,
  fillOf,
  NO_USAGE,
  scaleUsage,
  type Usage,
} from "./usage.ts";

/**
 * Shards split when growing data fills this fraction of a machine's memory limit. The remaining memory takes the writes that
 * arrive while replicas move.
 */
export const SPLIT_FILL = 0.5;
/** More shards must lower the fill by this factor, because each of them costs throughput. */
export const GAIN_MIN = 1.15;
/**
 * A fleet that evicts keys leaves a fifth of its memory unused rather than split, because a miss costs less than slower requests. The
 * factor includes a margin for shards of unequal sizes.
 */
export const EVICTING_GAIN_MIN = 1.27;
/** An event loop counts as saturated when it is busy for at least this fraction of the time. */
export const SATURATED = 0.85;
/** A placement in which some copy finds no machine is rated like one with this fill. */
const LACKING_FILL = 1.2;
/** A placement that holds a copy back is rated at least like one with this fill. */
const HELD_BACK_FILL = 1.01;
/** A split aims to bring the fill down to this fraction of the threshold that triggered it. */
const AIMED_SHARE = 0.8;
/** More shards than this for each machine spread the data no better. */
const SHARDS_PER_MACHINE_MAX = 8;
/** Shards that exceed their size threshold by this factor split without waiting. */
const URGENT_FACTOR = 2;
/** Each doubling of the shards costs up to this factor of throughput, by `npm run bench -- horizontal`. */
const DOUBLING_COST = 1.3;
/** During a merge, the machines hold this multiple of the data, because half of it is copied. */
const MERGE_MEMORY = 1.5;
/** The data may grow by this factor after a merge before the shards split again. */
const GROWTH_MARGIN = 2;
/** The fill after a merge may exceed its prediction by this factor, because it depends on the order of the moves. */
const PREDICTION_MARGIN = 1.1;
/** The share of its time that the busiest member may be expected to work after a merge. */
const BUSY_MAX = 0.7 * SATURATED;

/** The options of `--shards auto`. */
export interface ShardLimits {
  readonly shardsMin: number;
  readonly shardsMax: number;
  readonly splitSizeBytes: number;
  readonly splitAfterMs: number;
  readonly mergeAfterMs: number;
}

/** A snapshot of the fleet. `members` and `current` name machines. */
export interface Fleet extends PlanInput {
  readonly sizes: FleetSizes;
  /** Whether the data has grown since the members last changed. */
  readonly isGrowing?: boolean;
}

/** The inputs for decisions about splits and merges, other than the fleet itself. */
export interface ReshardPolicy extends ShardLimits {
  /** The fewest shards that merges can reach. */
  readonly fewestShards: number;
  /** The number of keys above which shards split. It is set only while the cluster version limits the keys of a shard. */
  readonly splitKeys?: number;
  /** Whether some shard was split off after a merge. */
  readonly hasRelapsed?: boolean;
  /** Whether a leader is saturated with requests that a split would divide, while other members have spare processor time. */
  readonly isSaturated?: boolean;
  /** The share of its time that the busiest member has recently worked. */
  readonly busy?: number;
}

type SizeLimits = Pick<ReshardPolicy, "splitSizeBytes" | "splitKeys">;

/** A number of shards that the cluster should have. */
export interface Resharding {
  /** The proposed number of shards. It may exceed `shardsMax`, so that the caller can report that limit. */
  readonly shards: number;
  readonly cause: "minimum" | "memory" | "loss" | "size" | "load" | "surplus";
  /** A human-readable description of the cause. */
  readonly reason: string;
  /** The change begins only after the planner has kept proposing it for this long. */
  readonly waitMs: number;
}

/** The result of {@link planFleet}. Everything but the placement is computed when it is asked for. */
export interface FleetPlan extends SizedPlan {
  /** Predicts, for each set of machines in `losses`, how the data would fit if those machines went now, before any planned move. */
  fitsAfter(losses: readonly (readonly NodeId[])[], departure?: Departure): readonly Fit[];
  /** Returns the splits that the fleet needs. If it needs none, returns the merges that it allows. */
  reshardings(policy: ReshardPolicy): readonly Resharding[];
  /** Whether `count` shards would hold the present data without a reason to split. */
  suffices(count: number, limits: SizeLimits): boolean;
}

/** Plans the next steps of `fleet`: repairs and moves as `rows`, and splits and merges as `reshardings`. */
export function planFleet(fleet: Fleet): FleetPlan {
  const layouts = new Layouts(fleet);
  return {
    ...layouts.placement(fleet.shards),
    fitsAfter: (losses, departure) => fitsAfter(fleet, losses, departure),
    reshardings(policy) {
      const splits = splitsOf(fleet, layouts, policy);
      return splits.length > 0 ? splits : mergesOf(fleet, layouts, policy);
    },
    suffices: (count, limits) => layouts.suffice(count, limits),
  };
}

function splitsOf(fleet: Fleet, layouts: Layouts, policy: ReshardPolicy): readonly Resharding[] {
  const { shards: count, sizes } = fleet;
  const { shardsMin, splitAfterMs } = policy;
  const splits: Resharding[] = [];
  let least = count;
  while (least < shardsMin) least *= 2;
  if (least > count)
    splits.push({ shards: least, cause: "minimum", reason: `--shards-min is ${shardsMin}`, waitMs: 0 });
  const present = count === 1 ? "one shard" : `${count} shards`;
  const percent = (fill: number): string => `${Math.round(100 * fill)} %`;

  const forMemory = layouts.countForMemory(count);
  if (forMemory !== null) {
    const { peak, missing, lacking } = layouts.placement(count).fit;
    // A machine that has been added may be about to replace another. A split that pays only while both run therefore waits, unless
    // the data is about to exceed limits at which writes are refused.
    const isUrgent =
      (fleet.isGrowing === true && !layouts.evicts) ||
      layouts.placement(count).overfilling.size > 0 ||
      new Set(missing).size > lacking ||
      (peak >= FULL && sizes.isCache !== true && !layouts.evicts) ||
      layouts.lowestPeak("after-loss") * layouts.gainMin <= peak;
    const reason = `the data takes ${percent(peak)} of the memory that ${present} can use, and the fleet has more`;
    splits.push({ shards: forMemory, cause: "memory", reason, waitMs: isUrgent ? 0 : splitAfterMs });
  }
  const forLoss = layouts.countForLoss(count);
  if (forLoss !== null) {
    const reason = `with ${present}, the loss of one machine would fill another to ${percent(layouts.peakAfterLoss(count))}`;
    splits.push({ shards: forLoss, cause: "loss", reason, waitMs: 0 });
  }
  for (const factor of [URGENT_FACTOR, 1]) {
    const excess = sizeExcess(sizes, count, policy) / factor;
    if (excess <= 1) continue;
    const limit =
      medianShard(sizes.shards).bytes > factor * policy.splitSizeBytes
        ? `${((factor * policy.splitSizeBytes) / 2 ** 20).toFixed(1)} MiB`
        : `${factor * (policy.splitKeys ?? 0)} keys`;
    splits.push({
      shards: count * 2 ** Math.ceil(Math.log2(excess)),
      cause: "size",
      reason: `${count === 1 ? "the shard holds" : "most shards hold"} more than ${limit}`,
      waitMs: factor === 1 ? splitAfterMs : 0,
    });
  }
  if (policy.isSaturated === true && layouts.doublingRelievesLoad(count)) {
    const reason = "a leader is saturated while other members have time";
    splits.push({ shards: 2 * count, cause: "load", reason, waitMs: splitAfterMs });
  }
  return splits;
}

/**
 * Returns the possible merges. The merged shards must have no reason to split even if their data doubles. A merge begins soon if
 * the extra shards do not spread the load over more processors. If they do, or if the cluster has had to split again after a
 * merge, the load must first stay low for `--merge-after`, which is meant to cover a daily cycle.
 */
function mergesOf(fleet: Fleet, layouts: Layouts, policy: ReshardPolicy): readonly Resharding[] {
  const { shardsMin, fewestShards, splitAfterMs, mergeAfterMs, busy = 0 } = policy;
  if (
    fleet.shards < 2 * Math.max(fewestShards, shardsMin) ||
    layouts.lowestPeak("now") * MERGE_MEMORY > FILL_MAX
  )
    return [];
  const shards = fleet.sizes.shards.map((size) => scaleUsage(size, GROWTH_MARGIN));
  const grown = new Layouts({ ...fleet, sizes: { ...fleet.sizes, shards } });
  const merges: Resharding[] = [];
  /** The factor by which the load of the busiest member may rise. */
  let concentration = 1;
  for (let count = fleet.shards / 2; count >= Math.max(fewestShards, shardsMin); count /= 2) {
    if (layouts.doublingRelievesLoad(count)) concentration *= 2;
    if (concentration > 1 && concentration * busy > BUSY_MAX) break;
    if (!grown.suffice(count, policy) || !layouts.suffice(count, policy)) break;
    if (layouts.isNearSplit(count)) break;
    const mayRecur = concentration > 1 || policy.hasRelapsed === true;
    merges.push({
      shards: count,
      cause: "surplus",
      reason: mayRecur
        ? "size and load have stayed low"
        : "more shards give this fleet neither memory nor processors that it needs",
      waitMs: mayRecur ? mergeAfterMs : Math.min(splitAfterMs, mergeAfterMs),
    });
  }
  return merges;
}

/** Returns the factor by which the median of `count` shards exceeds the size at which shards split. */
function sizeExcess(sizes: FleetSizes, count: number, limits: SizeLimits): number {
  const { bytes, entries } = medianShard(sizesAt(sizes, count));
  return Math.max(bytes / limits.splitSizeBytes, entries / (limits.splitKeys ?? Number.POSITIVE_INFINITY));
}

/** Whether a placement is judged as it is, or after the worst loss of one machine. */
type When = "now" | "after-loss";

/** The fills above which shards split. */
const THRESHOLDS: Readonly<Record<When, number>> = Object.freeze({ now: SPLIT_FILL, "after-loss": FILL_MAX });

/** The placements that the fleet would reach with other numbers of shards. Each is planned at most once. */
class Layouts {
  /** Whether every machine makes room by evicting keys. */
  readonly evicts: boolean;
  /** The factor by which an ideal division must lower the fill to be worth a split. */
  readonly gainMin: number;
  readonly #fleet: Fleet;
  readonly #alive: Fleet["members"];
  readonly #total: Usage;
  readonly #placements = new Map<number, SizedPlan>();
  readonly #peaksAfterLoss = new Map<number, number>();

  constructor(fleet: Fleet) {
    this.#fleet = fleet;
    this.#total = fleet.sizes.shards.reduce(addUsage, NO_USAGE);
    this.#alive = fleet.members.filter(({ state, weight }) => state === "alive" && weight > 0);
    this.evicts = this.#alive.every(({ id }) => fleet.sizes.machines.get(id)?.evicts === true);
    this.gainMin = this.evicts ? EVICTING_GAIN_MIN : GAIN_MIN;
  }

  placement(count: number): SizedPlan {
    const placement = this.#placements.get(count) ?? planWithinLimits(this.#inputAt(count));
    this.#placements.set(count, placement);
    return placement;
  }

  /** The highest fill that the loss of any one machine would cause, once `count` shards are placed. */
  peakAfterLoss(count: number): number {
    let peak = this.#peaksAfterLoss.get(count);
    if (peak === undefined) {
      const placed = { ...this.#inputAt(count), current: this.placement(count).rows };
      peak = Math.max(
        0,
        ...fitsAfter(
          placed,
          this.#alive.map(({ id }) => [id]),
        ).map(severity),
      );
      this.#peaksAfterLoss.set(count, peak);
    }
    return peak;
  }

  suffice(count: number, limits: SizeLimits): boolean {
    if (sizeExcess(this.#fleet.sizes, count, limits) > 1) return false;
    return this.countForMemory(count) === null && this.countForLoss(count) === null;
  }

  /**
   * Whether `count` shards might split again for memory. The predicted gain of a split depends on the placement from which it starts,
   * and a merge changes that placement. This test therefore assumes the greatest possible gain.
   */
  isNearSplit(count: number): boolean {
    const isNear = (peak: number, when: When): boolean =>
      peak * PREDICTION_MARGIN > Math.max(THRESHOLDS[when], this.#peakWorthASplit(when));
    if (isNear(severity(this.placement(count).fit), "now")) return true;
    if (!this.#preparesForLoss) return false;
    // The cheap bound is checked first.
    return (
      isNear(this.#highestPeak(count, "after-loss"), "after-loss") &&
      isNear(this.peakAfterLoss(count), "after-loss")
    );
  }

  /**
   * Returns a number of shards that would let the data use more of the fleet's memory than `count` shards do. Returns null if no
   * machine is over half full, or if no number is clearly better.
   */
  countForMemory(count: number): number | null {
    return this.#betterCount(count, "now");
  }

  /**
   * Returns the number of shards with which the data would fit better after the loss of any one machine; null if it fits with
   * `count`.
   */
  countForLoss(count: number): number | null {
    return this.#preparesForLoss ? this.#betterCount(count, "after-loss") : null;
  }

  /** Whether twice as many shards would take enough of the requests from the busiest worker to pay for their smaller log entries. */
  doublingRelievesLoad(count: number): boolean {
    const { machines } = this.#fleet.sizes;
    const busiestShare = (shards: number): number => {
      const quotas = evenQuotas({ ...this.#fleet, shards });
      const perWorker = [...quotas].map(([id, { high }]) => high / (machines.get(id)?.workers ?? 1));
      return Math.ceil(Math.max(...perWorker)) / shards;
    };
    return 2 * count <= SHARDS_MAX && busiestShare(count) >= DOUBLING_COST * busiestShare(2 * count);
  }

  /**
   * Returns a lower bound for the fill of the fullest machine, whatever the number of shards. It assumes that the data is divided
   * ideally, except that its largest group of keys stays together.
   */
  lowestPeak(when: When): number {
    const { sizes, replicationFactor } = this.#fleet;
    const members = this.#largestFirst(when).map((member) => ({ ...member, weight: 1 }));
    const quotas = evenQuotas({ ...this.#fleet, members, shards: SHARDS_MAX });
    const fills = [...quotas].map(([id, { low }]) =>
      this.#fillOf(id, scaleUsage(this.#total, low / SHARDS_MAX)),
    );
    const last = members[Math.min(replicationFactor, members.length) - 1];
    return Math.max(0, ...fills, last === undefined ? 0 : this.#fillOf(last.id, largestGroup(sizes)));
  }

  /** Whether a fill above the limit only means that a few more keys are evicted. */
  get #isFullCache(): boolean {
    return this.evicts && this.#fleet.sizes.isCache === true;
  }

  /** Whether the data must still fit after the loss of a machine. A fleet that evicts keys splits only once the machine is lost. */
  get #preparesForLoss(): boolean {
    return !this.evicts && this.#alive.length > this.#fleet.replicationFactor;
  }

  /**
   * Returns the fill from which more shards would gain enough. A fleet that evicts keys must also gain more than the memory of one
   * machine, which may only have come to replace another.
   */
  #peakWorthASplit(when: When): number {
    const peak = this.lowestPeak(when) * this.gainMin;
    return this.evicts ? Math.max(peak, this.lowestPeak("after-loss") * GAIN_MIN) : peak;
  }

  /**
   * Returns an upper bound for the fill of the fullest machine with `count` shards. It assumes that each machine has its full
   * quota of replicas, and that every shard is as large as the largest.
   */
  #highestPeak(count: number, when: When): number {
    const { sizes } = this.#fleet;
    const largest = sizesAt(sizes, count).reduce((most, size) => ({
      bytes: Math.max(most.bytes, size.bytes),
      entries: Math.max(most.entries, size.entries),
      heapBytes: Math.max(most.heapBytes, size.heapBytes),
    }));
    const quotas = evenQuotas({ ...this.#fleet, members: this.#largestFirst(when), shards: count });
    const fills = [...quotas].map(([id, { high }]) =>
      this.#fillOf(id, scaleUsage(largest, Math.max(high, sizes.machines.get(id)?.workers ?? 1))),
    );
    const peak = Math.max(0, ...fills);
    return peak > FULL ? Math.max(peak, HELD_BACK_FILL) : peak;
  }

  /**
   * Doubles `count` until the fill of the fullest machine is well below the split threshold, or nearly as low as it can get, and
   * returns that number. Returns null unless the result is clearly better than `count`, or makes data fit that does not fit now.
   */
  #betterCount(count: number, when: When): number | null {
    const { machines } = this.#fleet.sizes;
    if (this.#alive.length === 0 || !this.#alive.every(({ id }) => machines.has(id))) return null;
    const threshold = THRESHOLDS[when];
    const peakOf = (shards: number): number =>
      when === "now" ? severity(this.placement(shards).fit) : this.peakAfterLoss(shards);
    const improves = (from: number, to: number): boolean =>
      from > threshold && (to * GAIN_MIN <= from || (from > 1 && to <= FULL));
    // The cheap bounds are checked first, because planning a placement is slow in a large fleet.
    const lowest = this.lowestPeak(when);
    const worthASplit = this.#peakWorthASplit(when);
    const mayImprove = (peak: number): boolean =>
      peak > threshold && (peak >= worthASplit || (peak > 1 && lowest <= FULL && !this.#isFullCache));
    if (!mayImprove(this.#highestPeak(count, when)) || !mayImprove(peakOf(count))) return null;
    const workers = this.#alive.reduce((sum, { id }) => sum + (machines.get(id)?.workers ?? 1), 0);
    const most = Math.min(SHARDS_MAX, Math.max(SHARDS_PER_MACHINE_MAX * workers, 4 * count));
    const suits = (shards: number, best: number): boolean => {
      const aim = Math.min(
        best * this.gainMin,
        best <= FULL && !this.#isFullCache ? FULL : Number.POSITIVE_INFINITY,
      );
      return (
        improves(peakOf(count), peakOf(shards)) && peakOf(shards) <= Math.max(threshold * AIMED_SHARE, aim)
      );
    };
    const tried: number[] = [];
    for (let shards = 2 * count; shards <= most; shards *= 2) {
      if (suits(shards, lowest)) return shards;
      tried.push(shards);
    }
    const best = Math.min(...tried.map(peakOf));
    return tried.find((shards) => suits(shards, best)) ?? null;
  }

  /** Returns the live machines, largest first. For `after-loss`, the largest one is left out. */
  #largestFirst(when: When): Fleet["members"] {
    return this.#alive
      .toSorted((left, right) => this.#fillOf(left.id, this.#total) - this.#fillOf(right.id, this.#total))
      .slice(when === "now" ? 0 : 1);
  }

  #fillOf(machine: NodeId, size: Usage): number {
    const { limit, reserved } = this.#fleet.sizes.machines.get(machine) ?? {};
    return fillOf(size, limit, reserved);
  }

  /**
   * Returns the planner's input for `count` shards. A child begins on the machines of its parent, and a merged shard stays on
   * those of its parent.
   */
  #inputAt(count: number): PlanInput {
    const fleet = this.#fleet;
    if (count === fleet.shards) return fleet;
    const current = Array.from({ length: count }, (_, shard) => fleet.current[shard % fleet.shards] ?? []);
    const { machines, isCache = false, wasFull = false } = fleet.sizes;
    const sizes = { machines, isCache, wasFull, shards: sizesAt(fleet.sizes, count) };
    return { ...fleet, shards: count, current, sizes };
  }
}

function severity({ peak, lacking, missing }: Fit): number {
  if (lacking > 0) return Math.max(peak, LACKING_FILL);
  return missing.length > 0 ? Math.max(peak, HELD_BACK_FILL) : peak;
}

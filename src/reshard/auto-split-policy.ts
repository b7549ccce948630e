/**
 * When `--shards auto` splits, and into how many shards. Every shard costs throughput, so a split needs a reason: memory, size or load. The
 * caller supplies the time and the measurements.
 * @see docs/decisions/0069-automatic-shards.md
 */
import { medianShard, memoryNeed, type SplitNeed } from "../cluster/capacity/split-relief.ts";
import { sizeText } from "../cluster/loss.ts";
import type { NodeOptions } from "../config/options.ts";
import { SHARD_OPTIONS } from "../config/shard-options.ts";
import { doublingRelievesLoad, type Fleet } from "../placement/headroom.ts";
import type { Usage } from "../placement/usage.ts";
import { type MemberLoad, SATURATED } from "./load-meter.ts";

/** A quarter of the keys that a shard can hold. */
export const SPLIT_KEYS = 2_000_000;
/** A shard with this many times its size or keys splits without waiting. */
const URGENT_FACTOR = 2;
/** A split brings in processors only if the members are on average at most this busy, in relation to the busiest. */
const SPARE_RATIO = 0.8;
/** A reason still counts as lasting after a gap of this share of the wait. */
const GAP_SHARE = 0.2;

export type AutoSplitLimits = Pick<
  NodeOptions,
  "shardsMin" | "shardsMax" | "splitSizeBytes" | "splitAfterMs" | "mergeAfterMs"
>;

/** What one member has set. */
export interface MemberLimits extends AutoSplitLimits {
  /** It has `--shards auto`. Otherwise only its values that differ from the defaults count. */
  readonly hasFlag: boolean;
}

/** One measurement of the cluster. */
export interface ClusterSample {
  readonly fleet: Fleet;
  /** By shard. */
  readonly sizes: readonly Usage[];
  /** Of the members that respond. */
  readonly loads: readonly MemberLoad[];
}

/** The limits that split latest and least. A minimum that any member names applies. */
export function mostCautious(all: readonly MemberLimits[]): AutoSplitLimits {
  const given = (name: keyof AutoSplitLimits): readonly number[] => {
    const standard = SHARD_OPTIONS[name].default;
    const values = all.flatMap((member) => (member.hasFlag || member[name] !== standard ? member[name] : []));
    return values.length > 0 ? values : [standard];
  };
  return {
    shardsMin: Math.max(...given("shardsMin")),
    shardsMax: Math.min(...given("shardsMax")),
    splitSizeBytes: Math.max(...given("splitSizeBytes")),
    splitAfterMs: Math.max(...given("splitAfterMs")),
    mergeAfterMs: Math.max(...given("mergeAfterMs")),
  };
}

export class AutoSplitPolicy {
  readonly #size = new LastingNeed();
  readonly #load = new LastingNeed();

  /** The most shards that any reason calls for; null if the present ones suffice. */
  need(sample: ClusterSample, limits: AutoSplitLimits, nowMs: number): SplitNeed | null {
    const { sizes } = sample;
    return largest([
      immediateNeed(sample, limits),
      this.#size.after(sizeNeed(sizes, limits, 1), sizes.length, limits.splitAfterMs, nowMs),
      this.#load.after(loadNeed(sample), sizes.length, limits.splitAfterMs, nowMs),
    ]);
  }
}

/** The need that cannot wait for `--split-after`. */
export function immediateNeed(
  { fleet, sizes }: Omit<ClusterSample, "loads">,
  limits: AutoSplitLimits,
): SplitNeed | null {
  let least = sizes.length;
  while (least < limits.shardsMin) least *= 2;
  return largest([
    least > sizes.length ? { wanted: least, reason: `--shards-min is ${limits.shardsMin}` } : null,
    memoryNeed(fleet, sizes),
    sizeNeed(sizes, limits, URGENT_FACTOR),
  ]);
}

/** null unless most shards exceed `factor` times their size or keys. */
export function sizeNeed(
  sizes: readonly Usage[],
  { splitSizeBytes }: AutoSplitLimits,
  factor: number,
): SplitNeed | null {
  const { bytes, entries } = medianShard(sizes);
  const excess = Math.max(bytes / splitSizeBytes, entries / SPLIT_KEYS);
  if (excess <= factor) return null;
  const limit =
    entries > factor * SPLIT_KEYS ? `${factor * SPLIT_KEYS} keys` : sizeText(factor * splitSizeBytes);
  return {
    wanted: sizes.length * 2 ** Math.ceil(Math.log2(excess / factor)),
    reason: `${sizes.length === 1 ? "the shard holds" : "most shards hold"} more than ${limit}`,
  };
}

function loadNeed({ fleet, sizes, loads }: ClusterSample): SplitNeed | null {
  const mean = loads.reduce((sum, { busy }) => sum + busy, 0) / loads.length;
  const isRelievable = ({ busy, isDivisible }: MemberLoad): boolean =>
    busy >= SATURATED && isDivisible && mean <= SPARE_RATIO * busy;
  if (!loads.some(isRelievable) || !doublingRelievesLoad(fleet, sizes.length)) return null;
  return { wanted: 2 * sizes.length, reason: "a leader is saturated while other members have time" };
}

function largest(needs: readonly (SplitNeed | null)[]): SplitNeed | null {
  return needs.reduce((most, need) => ((need?.wanted ?? 0) > (most?.wanted ?? 0) ? need : most), null);
}

/** Lets a need pass once it has lasted, at one number of shards. */
class LastingNeed {
  #seen: { readonly shardCount: number; readonly firstMs: number; readonly lastMs: number } | null = null;

  after(need: SplitNeed | null, shardCount: number, waitMs: number, nowMs: number): SplitNeed | null {
    if (need === null) return null;
    const seen = this.#seen;
    const lasts = seen?.shardCount === shardCount && nowMs - seen.lastMs <= gapMsOf(waitMs);
    this.#seen = { shardCount, firstMs: lasts ? seen.firstMs : nowMs, lastMs: nowMs };
    return nowMs - this.#seen.firstMs >= waitMs ? need : null;
  }
}

/** A slow round of measurements is no gap. */
function gapMsOf(waitMs: number): number {
  return Math.max(2_000, GAP_SHARE * waitMs);
}

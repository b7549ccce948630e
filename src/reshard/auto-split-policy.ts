/**
 * When `--shards auto` splits, and into how many shards. A split cannot be undone, so only growth that has lasted counts. The caller
 * supplies the time and the measurements.
 */
import type { NodeId } from "../base/ids.ts";
import { sizeText } from "../cluster/loss.ts";
import type { NodeOptions } from "../config/options.ts";
import { SHARD_OPTIONS } from "../config/shard-options.ts";

/** With two or more, no member needs to lead more than 1.5 times as many shards as another. */
export const SHARDS_PER_MEMBER_MIN = 2;
/** A quarter of the keys that a shard can hold. */
export const SPLIT_KEYS = 2_000_000;
/** So close to the limit that the split does not wait. */
export const SPLIT_KEYS_URGENT = 6_000_000;

export type AutoSplitLimits = Pick<NodeOptions, "shardsMax" | "splitSizeBytes" | "splitAfterMs">;

export interface ShardSize {
  readonly bytes: number;
  readonly keys: number;
}

export interface SplitNeed {
  /** The number of shards that growth calls for. */
  readonly wanted: number;
  /** As many of them as the limit allows; the present number if it allows no doubling. */
  readonly target: number;
  readonly reason: string;
}

/** What one member has set. */
export interface MemberLimits extends AutoSplitLimits {
  /** It has `--shards auto`. Otherwise only its values that differ from the defaults count. */
  readonly hasFlag: boolean;
}

/** The limits that split latest and least. */
export function mostCautious(all: readonly MemberLimits[]): AutoSplitLimits {
  const given = (name: keyof AutoSplitLimits): readonly number[] => {
    const standard = SHARD_OPTIONS[name].default;
    const values = all.flatMap((member) => (member.hasFlag || member[name] !== standard ? member[name] : []));
    return values.length > 0 ? values : [standard];
  };
  return {
    shardsMax: Math.min(...given("shardsMax")),
    splitSizeBytes: Math.max(...given("splitSizeBytes")),
    splitAfterMs: Math.max(...given("splitAfterMs")),
  };
}

export class AutoSplitPolicy {
  #aliveSinceMs = new Map<NodeId, number>();
  /** Since when the shards have been too large, at which number of shards. */
  #large: { readonly sinceMs: number; readonly shardCount: number } | null = null;

  /** Each member counts from its own arrival, so a rolling replacement never adds to the members that have stayed. */
  noteMembers(alive: readonly NodeId[], nowMs: number): void {
    this.#aliveSinceMs = new Map(alive.map((node) => [node, this.#aliveSinceMs.get(node) ?? nowMs]));
  }

  /** To be called while sizes are not measured. */
  forgetSizes(): void {
    this.#large = null;
  }

  /** `sizes`: of the shards that were measured; the others count as empty. Returns null if the shards suffice. */
  need(
    shardCount: number,
    sizes: readonly ShardSize[],
    limits: AutoSplitLimits,
    nowMs: number,
  ): SplitNeed | null {
    const dataReason = this.#dataReason(shardCount, sizes, limits, nowMs);
    const members = [...this.#aliveSinceMs.values()].filter((ms) => nowMs - ms >= limits.splitAfterMs).length;
    let wanted = shardCount;
    while (wanted < SHARDS_PER_MEMBER_MIN * members) wanted *= 2;
    const reason = wanted > shardCount ? `the cluster has ${members} members` : dataReason;
    if (reason === null) return null;
    wanted = Math.max(wanted, 2 * shardCount);
    let target = wanted;
    while (target > shardCount && target > limits.shardsMax) target /= 2;
    return { wanted, target, reason };
  }

  /** Judges by the median shard: a split cannot divide one large key or hash tag, and hashing spreads all other data evenly. */
  #dataReason(
    shardCount: number,
    sizes: readonly ShardSize[],
    { splitSizeBytes, splitAfterMs }: AutoSplitLimits,
    nowMs: number,
  ): string | null {
    const median = (unit: keyof ShardSize): number =>
      sizes.map((size) => size[unit]).sort((left, right) => right - left)[Math.floor(shardCount / 2)] ?? 0;
    const keys = median("keys");
    if (keys <= SPLIT_KEYS && median("bytes") <= splitSizeBytes) {
      this.#large = null;
      return null;
    }
    if (this.#large?.shardCount !== shardCount) this.#large = { sinceMs: nowMs, shardCount };
    if (keys <= SPLIT_KEYS_URGENT && nowMs - this.#large.sinceMs < splitAfterMs) return null;
    return `most shards hold more than ${keys > SPLIT_KEYS ? `${SPLIT_KEYS} keys` : sizeText(splitSizeBytes)}`;
  }
}

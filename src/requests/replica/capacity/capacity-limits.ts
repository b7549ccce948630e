/**
 * What a node may hold, over all replicas on it, and what happens beyond: options made into numbers to act upon.
 */

import {
  asVolatile,
  type EvictionPolicy,
  type VolatilePolicy,
} from "../../../foundation/base/eviction-policy.ts";
import type { NodeOptions } from "../../../foundation/config/options.ts";
import type { Wanted } from "../../../storage/shard/eviction/victims.ts";
import { USES_MAX } from "../../../storage/store/heat.ts";

/** How much a node or a shard holds: accounted bytes and keys. */
export interface Holding {
  readonly bytes: number;
  readonly entries: number;
}

/** Removals bring a node so far below its limit that the next write does not set them off again. */
const SLACK_SHARE = 1 / 64;
/**
 * Where writes are refused if eviction is stuck. Otherwise they wait shortly below. A quarter above the limit, but
 * not within what a burst on a small limit may well reach in the time of one commit.
 */
const CEILING_SHARE = 1 / 4;
const CEILING_BYTES_MIN = 32 * 1024 * 1024;
const CEILING_ENTRIES_MIN = 10_000;
/** A node is said to have left its limit once it holds less than this share of it. */
const LEFT_SHARE = 0.9;

export class CapacityLimits {
  readonly policy: EvictionPolicy;
  readonly volatile: VolatilePolicy | null;
  /** Growth is refused at the limit itself: by the policy `none`, or because a volatile one has nothing to evict. */
  readonly refuses: boolean;
  /** Infinity: no limit. */
  readonly limit: Holding;
  /** Whether there is a limit to keep. */
  readonly isLimited: boolean;
  /** What removals aim at. */
  readonly target: Holding;
  /** Beyond it growing writes are refused. Where the node {@link refuses}, that is the limit itself. */
  readonly ceiling: Holding;
  /** 0: keys may be idle for ever. */
  readonly idleTtlMs: number;

  /** `share`: the part of the limits that this worker of a machine has. */
  constructor(
    options: Pick<NodeOptions, "maxMemoryBytes" | "maxEntries" | "evictionPolicy" | "idleTtlMs">,
    isExhausted = false,
    share = 1,
  ) {
    const { maxMemoryBytes, maxEntries, evictionPolicy, idleTtlMs } = options;
    this.policy = evictionPolicy;
    this.volatile = asVolatile(evictionPolicy);
    this.refuses = evictionPolicy === "none" || isExhausted;
    this.idleTtlMs = idleTtlMs;
    this.limit = {
      bytes: maxMemoryBytes === 0 ? Number.POSITIVE_INFINITY : Math.ceil(maxMemoryBytes * share),
      entries: maxEntries === 0 ? Number.POSITIVE_INFINITY : Math.ceil(maxEntries * share),
    };
    const { bytes, entries } = this.limit;
    this.isLimited = bytes !== Number.POSITIVE_INFINITY || entries !== Number.POSITIVE_INFINITY;
    this.target = { bytes: belowLimit(bytes), entries: belowLimit(entries) };
    this.ceiling = this.refuses
      ? this.limit
      : {
          bytes: bytes + Math.max(CEILING_BYTES_MIN, bytes * CEILING_SHARE),
          entries: entries + Math.max(CEILING_ENTRIES_MIN, Math.floor(entries * CEILING_SHARE)),
        };
  }

  /** How many uses of a key are told apart; 0: it does not matter which keys are in use. */
  get usesMax(): number {
    return this.isLimited || this.idleTtlMs > 0 ? USES_MAX[this.policy] : 0;
  }

  isOver({ bytes, entries }: Holding): boolean {
    return bytes > this.limit.bytes || entries > this.limit.entries;
  }

  /** Whether `held` and `more` together are more than a node of this policy takes. */
  isBeyondCeiling(held: Holding, more: Wanted): boolean {
    return (
      (more.bytes > 0 && held.bytes + more.bytes > this.ceiling.bytes) ||
      (more.entries > 0 && held.entries + more.entries > this.ceiling.entries)
    );
  }

  hasLeft({ bytes, entries }: Holding): boolean {
    return bytes < this.limit.bytes * LEFT_SHARE && entries < this.limit.entries * LEFT_SHARE;
  }
}

function belowLimit(limit: number): number {
  return limit === Number.POSITIVE_INFINITY ? limit : Math.floor(limit * (1 - SLACK_SHARE));
}

/**
 * Limits so small that nodes live at them: what a run with `limits: "small"` gives to all its nodes. Drawn from the
 * seed by a source of its own, so that the same seed without limits has the history that it always had.
 */

import { VOLATILE_POLICIES, type VolatilePolicy } from "../foundation/base/eviction-policy.ts";
import { Random } from "../foundation/base/random.ts";
import { MEMORY_BYTES_MIN, type NodeOptions } from "../foundation/config/options.ts";
import type { DataBounds } from "../foundation/ports/machine.ts";
import type { RunOptions } from "./run-options.ts";

export type LimitOptions = Pick<
  NodeOptions,
  "maxMemoryBytes" | "maxEntries" | "evictionPolicy" | "idleTtlMs"
>;

/** Sets this source apart from all others that the seed feeds. */
const SALT = 0x11317;
/** A cluster has some 5 to 30 keys, and more when bursts and large values come. */
const ENTRIES_MIN = 4;
const ENTRIES_MAX = 24;
const IDLE_TTL_MIN_MS = 1_000;
const IDLE_TTL_MAX_MS = 8_000;

/** What a process can take where no limit was drawn: a dozen keys, of which nothing may be removed. */
const MEMORY: DataBounds = Object.freeze({ heapBytes: 1024 * 1024, allBytes: 1_200 });

/** The limit of a `store` that has room. Its leaders count what they admit, which those without a limit do not. */
export const DISTANT_LIMIT: Partial<LimitOptions> = Object.freeze({
  maxMemoryBytes: 1024 ** 3,
  evictionPolicy: "none",
});

/** Of the nodes that were given `limits`; null: they obey those. */
export function smallMemory({ maxEntries, maxMemoryBytes }: LimitOptions): DataBounds | null {
  return maxEntries === 0 && maxMemoryBytes === 0 ? MEMORY : null;
}

export function drawSmallLimits(seed: bigint): LimitOptions {
  const random = new Random(Number(seed & 0xffff_ffffn) ^ SALT, Number(seed >> 32n));
  const dice = random.nextBelow(10);
  const evictionPolicy = dice < 4 ? "lru" : dice < 8 ? "lfu" : "none";
  const byEntries = random.nextBelow(4) > 0;
  const byBytes = random.nextBelow(2) === 0;
  const idles = random.nextBelow(2) === 0;
  const maxEntries = random.nextBetween(ENTRIES_MIN, ENTRIES_MAX);
  const idleTtlMs = random.nextBetween(IDLE_TTL_MIN_MS, IDLE_TTL_MAX_MS);
  return {
    maxEntries: byEntries ? maxEntries : 0,
    maxMemoryBytes: byBytes ? MEMORY_BYTES_MIN : 0,
    evictionPolicy,
    idleTtlMs: idles ? idleTtlMs : 0,
  };
}

/** The same with a volatile policy, and without an idle time. */
function drawVolatileLimits(seed: bigint): LimitOptions {
  const small = drawSmallLimits(seed);
  const evictionPolicy = VOLATILE_POLICIES[Number(seed % 4n)] as VolatilePolicy;
  return { ...small, maxEntries: small.maxEntries || ENTRIES_MAX, evictionPolicy, idleTtlMs: 0 };
}

/** For the feature `eviction`: most keys live long enough for their workloads to check them. */
function drawRoomyLimits(seed: bigint): LimitOptions {
  const maxEntries = 2 * (drawSmallLimits(seed).maxEntries || ENTRIES_MAX);
  return { maxEntries, maxMemoryBytes: 0, evictionPolicy: seed % 2n === 0n ? "lru" : "lfu", idleTtlMs: 0 };
}

/** The limits of a run; null: none. */
export function drawLimits(
  { limits, seed }: Pick<RunOptions, "limits" | "seed">,
  evicts: boolean,
): LimitOptions | null {
  if (limits === "none") return evicts ? drawRoomyLimits(seed) : null;
  return limits === "small" ? drawSmallLimits(seed) : drawVolatileLimits(seed);
}

/** Whether a node may stay at or above these limits, and refuse writes. */
export function mayStayFull({ evictionPolicy }: LimitOptions): boolean {
  return evictionPolicy !== "lru" && evictionPolicy !== "lfu";
}

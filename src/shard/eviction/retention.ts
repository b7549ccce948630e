/**
 * Which keys eviction must spare, because losing them costs more than a cached value. Only the leader's choice of victims depends on this, so
 * replicas of different releases stay equal.
 */
import { guardedKeyOf, LOADING } from "../../base/computed-keys.ts";
import { type CacheEntry, NO_EXPIRY_SLOT } from "../../store/entry.ts";
import { isTagRecord } from "../../store/computed-index.ts";
import { isKeyLease } from "../locks/key-leases.ts";

/**
 * `pinned`: never evicted. `spared`: never idle, and evicted only when little else is left in the shard; these keys all expire by themselves.
 */
export type Retention = "evictable" | "spared" | "pinned";

/** What `take-tokens` stores: two or three numbers. */
const RATE_LIMIT_STATE = /^[\d.e+]{1,24}( [\d.e+]{1,24}){1,2}$/;

export function retentionOf(key: string, entry: CacheEntry): Retention {
  const { value } = entry;
  if (isKeyLease(key, entry)) return "pinned";
  if (typeof value !== "string") return isTagRecord(key, entry) ? "pinned" : "evictable";
  if (entry.expirySlot === NO_EXPIRY_SLOT) return "evictable";
  if (key.startsWith("rate:") && RATE_LIMIT_STATE.test(value)) return "spared";
  return guardedKeyOf(key) !== null && value === LOADING ? "spared" : "evictable";
}

/** The policies that a node can apply at its memory or key limit. */

/** The policies that evict only keys with a time to live. */
export const VOLATILE_POLICIES = ["volatile-lru", "volatile-lfu", "volatile-random", "volatile-ttl"] as const;
/** All eviction policies. The first is the default. */
export const EVICTION_POLICIES = ["lru", "lfu", "none", ...VOLATILE_POLICIES] as const;

export type VolatilePolicy = (typeof VOLATILE_POLICIES)[number];
export type EvictionPolicy = (typeof EVICTION_POLICIES)[number];

/** `policy` if it is a volatile one; otherwise null. */
export function asVolatile(policy: unknown): VolatilePolicy | null {
  return VOLATILE_POLICIES.find((each) => each === policy) ?? null;
}

/** The features that a seed may use and the transitions that its cluster may go through. Many bugs need one of each at the same time. */

/** The features that Redis clients use. Each of them enables `redis`. */
export const REDIS_FEATURES = [
  "redis",
  "functions",
  "flushes",
  "field-expiry",
  "users",
  "tight-limits",
] as const;

/** Features are selected like faults. */
export const FEATURES = [
  ...REDIS_FEATURES,
  "watches",
  "near-caches",
  "eviction",
  "crc16",
  "workers",
  "backups",
  "auto-recovery",
] as const;

export type Feature = (typeof FEATURES)[number];

/** Transitions count when a node reports them, not when they are requested. */
export const TRANSITIONS = [
  "leader",
  "restart",
  "member",
  "move",
  "factor",
  "split",
  "merge",
  "rule",
] as const;

export type Transition = (typeof TRANSITIONS)[number];

/** A feature that was in use during a transition. */
export type Meeting = `${Feature} ${Transition}`;

/** Differences from Redis that several commands declare, in Markdown. Links are relative to docs/reference/redis-commands.md. */

export const TTL_LIMIT = "A TTL above 142,000 years is shortened to that.";
export const FLOAT_PRECISION = "Uses 64-bit floating point where Redis uses 80 bits, so 17 digits are kept.";
export const RANDOM_COUNT_LIMIT = "A negative count must be at least -1,000,000.";
export const SCAN_LIMIT = "Examines at most 100,000 members per request.";
export const LEX_ORDER =
  "If scores differ, a lexicographical range assumes that the members ascend with them.";
export const STORED_DISTANCE = "The last digit of a stored distance may differ.";
export const SORT_ORDER =
  "Compares strings byte by byte. Refuses a number with a zero byte, as Redis 8.8 does.";
export const MULTI_KEY_WRITE = "Atomic [across shards](#keys-on-several-shards).";
export const MULTI_KEY_READ =
  "One snapshot [across shards](#keys-on-several-shards), except after `READONLY`.";
export const SEE_TRANSACTIONS = "See [transactions](#transactions).";
export const SEE_DATABASES = "See [databases](#databases).";
export const SEE_REPLICAS = "See [Redis replicas](../guides/import.md#redis-replicas).";

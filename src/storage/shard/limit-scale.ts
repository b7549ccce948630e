/**
 * Limits that exist per shard are stated for one of 16 shards. A shard that holds a larger share of the keys gets a multiple of them, so
 * that a cluster with few shards takes as much as one with 16.
 */
export const LIMIT_SCALE_MAX = 16;

/** The factor for one of `shardCount` shards. */
export function limitScaleOf(shardCount: number): number {
  return Math.ceil(LIMIT_SCALE_MAX / shardCount);
}

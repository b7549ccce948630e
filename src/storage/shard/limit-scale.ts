/**
 * Per-shard limits are defined for a cluster of 16 shards. With fewer shards, each limit is multiplied, so that the cluster as a
 * whole has the same capacity.
 */
export const LIMIT_SCALE_MAX = 16;

/** Returns the factor by which the per-shard limits are multiplied in a cluster of `shardCount` shards. */
export function limitScaleOf(shardCount: number): number {
  return Math.ceil(LIMIT_SCALE_MAX / shardCount);
}

/** The interface with which the HTTP server distinguishes a complete restore from a partial one. */

export interface RestoreCapacity {
  /** Keys that each replica has evicted for lack of memory, by `node/shard`. Replicas without any are omitted. */
  readonly evictions: Readonly<Record<string, number>>;
  /** Describes the nodes that are over their limit; null if there are none. */
  readonly shortage: string | null;
}

export interface RestoreApi {
  capacity(): Promise<RestoreCapacity>;
  /** Lets the pending `--restore-from` or refill end with what it can load. Resolves false if none is pending. */
  acceptPartial(): Promise<boolean>;
}

/** Whether a replica has evicted keys between two reports. */
export function hasEvicted(
  before: RestoreCapacity["evictions"],
  after: RestoreCapacity["evictions"],
): boolean {
  return Object.entries(after).some(([replica, keys]) => keys > (before[replica] ?? 0));
}

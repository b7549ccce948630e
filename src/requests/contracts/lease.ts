/** The lease as options of calls name it. `src/library/api/locks/held-lease.ts` implements it. */

/**
 * A lifetime for keys, locks and elections, returned by {@link CremaCache.lease}. It renews itself until it is released. If its process dies,
 * is paused or is cut off for longer than `ttlMs`, the cluster deletes its keys and passes its locks on.
 */
export interface Lease extends AsyncDisposable {
  /** How long the lease outlives a dead or partitioned process, in milliseconds. */
  readonly ttlMs: number;
  /** Whether the lease is still held, so that all its keys exist and all its locks are held. */
  readonly isHeld: boolean;
  /** Aborts when the lease is lost or its node or client closes, before the cluster deletes a key. `release` does not abort it. */
  readonly signal: AbortSignal;
  /** Ends the lease, and resolves when its keys are deleted and its locks are released. Returns whether it was still held. Idempotent. */
  release(): Promise<boolean>;
}

/** What an eventual keyspace on disk needs of a disk, or of whatever else outlives the process: a map of bytes. */

/** One change to an {@link EventualStorage}. */
export interface StoredChange {
  readonly key: Uint8Array;
  /** null deletes the key. */
  readonly value: Uint8Array | null;
}

/**
 * Persistent storage for a node's eventual keyspaces. One process uses it at a time and writes one batch at a time.
 * `crema-node/testing` has a conformance suite.
 */
export interface EventualStorage {
  /** Yields everything stored, in any order. Called once, before any other method. */
  load(): AsyncIterable<readonly [key: Uint8Array, value: Uint8Array]>;
  /** Resolves once all changes would survive the end of the process. If it rejects, any part may have been stored. */
  write(changes: readonly StoredChange[]): Promise<void>;
  /**
   * Called after each write with the approximate size of the stored data. A storage that keeps replaced values may start to free
   * their space. The next write waits for the result, so long work belongs in the background.
   */
  trim?(dataBytes: number): Promise<void>;
  /** Closes the storage. Idempotent. */
  close(): Promise<void>;
}

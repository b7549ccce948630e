/** The monotonic counters of this replica since it started. They differ between replicas. */
export interface CacheStatistics {
  /** Keys named by queries that were found, and that were not. */
  readonly hits: number;
  readonly misses: number;
  readonly expirations: number;
  /** Keys removed because some node was at its memory limit. */
  readonly evictions: number;
  /** Keys removed because they were not used. */
  readonly idleExpirations: number;
  readonly commandsApplied: number;
  /** The applied commands that changed a key, including blocked calls that did so later. */
  readonly commandsChanging: number;
  /** Repeated commands that were answered from their session. */
  readonly commandsReplayed: number;
  /** Commands refused because of their session: unknown, overrun or acknowledged. */
  readonly commandsRefused: number;
  readonly sessionsOpened: number;
}

/**
 * The types of the reports about a cluster's clients, hottest keys and locks. Names and users are binary strings in
 * {@link ActivityApi}, and UTF-8 text in the HTTP responses. Rates are requests per second over the last 5 to 20 seconds.
 */
// @public

/** A Redis connection, a `CremaClient`, the HTTP requests of one user and host, or the program that embeds a node. */
export interface ActiveClient {
  readonly kind: "redis" | "client" | "http" | "embedded";
  /** The id of a Redis connection, a `CremaClient` or an embedded node. Empty for HTTP. */
  readonly id: string;
  readonly name: string;
  /** The client's user, or null if it has not logged in. */
  readonly user: string | null;
  readonly address: string;
  readonly perSecond: number;
}

export interface HotName {
  readonly name: string;
  readonly database: number;
  readonly readsPerSecond: number;
  readonly writesPerSecond: number;
}

export type LockOwner = Omit<ActiveClient, "perSecond"> & {
  /** Present for a named client that has lost its connections, or has ended. Its lease may still be running. */
  readonly isDisconnected?: true;
};

/** A holder or waiter of a lock. */
export interface LockClaim<Owner = LockOwner | null> {
  /** The process that holds or awaits the lock, or null if it is not connected to any member that has responded. */
  readonly owner: Owner;
  readonly isShared: boolean;
  /** The fencing token; 0 for a waiter. */
  readonly token: number;
  /** The remaining lease of a holder, or the time for which a waiter has waited. */
  readonly ms: number;
}

export interface ActiveLock<Owner = LockOwner | null> {
  /** The name of the lock. An election called N is the lock `election:N`. */
  readonly name: string;
  readonly kind: "lock" | "semaphore";
  readonly holderCount: number;
  readonly waiterCount: number;
  /** `holders` and `waiters` contain only the first few entries. Waiters are in the order in which they will be served. */
  readonly holders: readonly LockClaim<Owner>[];
  readonly waiters: readonly LockClaim<Owner>[];
}

/** Says in which ways a report is incomplete. */
export interface Coverage {
  /** Members that have not responded. */
  readonly silent: readonly string[];
  /** Whether less active entries were left out. */
  readonly isTruncated: boolean;
  /** Present if the user may not read every key, so that entries may be hidden. */
  readonly isRestricted?: true;
}

export interface ClientList extends Coverage {
  /** The clients, busiest first, each with the members that it is connected to. */
  readonly clients: readonly (ActiveClient & { readonly nodes: readonly string[] })[];
}

export interface HotKeyList extends Coverage {
  readonly keys: readonly HotName[];
  readonly prefixes: readonly HotName[];
}

export interface LockList extends Coverage {
  /** The locks, beginning with those that have the most waiters. */
  readonly locks: readonly ActiveLock[];
  /** The number of shards whose locks are missing, because no leader has reported them. */
  readonly missingShards: number;
}

/**
 * Reports the activity of the whole cluster. Each call asks all members. The caller filters keys and locks by the rights of its
 * user.
 */
export interface ActivityApi {
  /** As with `CLIENT LIST`, a member lists its Redis connections only if it also grants that right to `user`. */
  clients(user: string): Promise<ClientList>;
  hotKeys(): Promise<HotKeyList>;
  locks(prefix: string): Promise<LockList>;
}

/**
 * What is going on in a cluster: its clients, hottest keys and locks. Names and users are binary strings in {@link ActivityApi}, and UTF-8
 * text in the HTTP responses. Rates are requests per second over the last 5 to 20 seconds.
 */

/** A Redis connection, a `CremaClient`, the HTTP requests of one user and host, or the program that embeds a node. */
export interface ActiveClient {
  readonly kind: "redis" | "client" | "http" | "embedded";
  /** The id of a Redis connection, a `CremaClient` or an embedded node. Empty for HTTP. */
  readonly id: string;
  readonly name: string;
  /** null: it has not logged in as a user. */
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

export type LockOwner = Omit<ActiveClient, "perSecond">;

/** A holder or waiter of a lock. */
export interface LockClaim<Owner = LockOwner | null> {
  /** null: the process is not connected to any member that has responded. */
  readonly owner: Owner;
  readonly isShared: boolean;
  /** The fencing token; 0 for a waiter. */
  readonly token: number;
  /** For a holder the rest of its lease, and for a waiter the time since its arrival. */
  readonly ms: number;
}

export interface ActiveLock<Owner = LockOwner | null> {
  /** An election called N is the lock `election:N`. */
  readonly name: string;
  readonly kind: "lock" | "semaphore";
  readonly holderCount: number;
  readonly waiterCount: number;
  /** Both lists have only the first few. Waiters are in the order in which they will be served. */
  readonly holders: readonly LockClaim<Owner>[];
  readonly waiters: readonly LockClaim<Owner>[];
}

/** Says what a report lacks. */
export interface Coverage {
  /** Members that have not responded, or run a release before 0.6.0. */
  readonly silent: readonly string[];
  /** Whether less active entries were left out. */
  readonly isTruncated: boolean;
}

export interface ClientList extends Coverage {
  /** The busiest first, each with the members that it is connected to. */
  readonly clients: readonly (ActiveClient & { readonly nodes: readonly string[] })[];
}

export interface HotKeyList extends Coverage {
  readonly keys: readonly HotName[];
  readonly prefixes: readonly HotName[];
}

export interface LockList extends Coverage {
  /** Those with the most waiters first. */
  readonly locks: readonly ActiveLock[];
  /** The number of shards whose locks are missing, because no leader has reported them. */
  readonly missingShards: number;
}

/** Each call asks all members. The caller filters keys and locks by the rights of its user. */
export interface ActivityApi {
  /** As with `CLIENT LIST`, a member lists its Redis connections only if it also grants that right to `user`. */
  clients(user: string): Promise<ClientList>;
  hotKeys(): Promise<HotKeyList>;
  locks(prefix: string): Promise<LockList>;
}

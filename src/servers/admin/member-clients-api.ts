/**
 * The interfaces through which the Redis server of one member reaches the connections of another. `user` is the caller, who needs
 * the right on both members.
 */
import type { NodeId } from "../../foundation/base/ids.ts";
import type { ActiveClient } from "../../requests/traffic/activity.ts";

export interface ClientFilter {
  /** The type of client, as in `CLIENT LIST TYPE`, or null for any type. */
  readonly type: string | null;
  /** The ids of the clients, or null for any id. */
  readonly ids: readonly number[] | null;
}

/** The commands that `CLIENT PAUSE` holds back. */
export type PauseMode = "all" | "write";

/** Tells a client to forget `keys`, or all keys if it is null. Returns false if the client is known to be gone. */
export type Invalidate = (keys: readonly string[] | null) => boolean;

export interface Redirection {
  /** Returns false once the caller no longer needs its invalidations delivered. */
  isActive(): boolean;
  /** Called when invalidations could not be delivered, because the client or its member is gone. */
  onBroken(): void;
}

/** The `MONITOR` lines that a member has kept for one client. `from` numbers the first, so that a lost response shows as a gap. */
export interface MonitorLines {
  readonly from: number;
  readonly lines: readonly string[];
}

/** The connections of the other members. A member that is too old, or does not respond, counts as having none. */
export interface MemberClientsApi {
  /**
   * Returns the `CLIENT LIST` lines of each member. They cover the clients with the ids in `filter`, or all named clients if it
   * has no ids.
   */
  list(user: string, filter: ClientFilter): Promise<readonly (readonly [NodeId, readonly string[]])[]>;
  /** Runs the `CLIENT KILL` command `args` on the member that has the client `id`, or on all other members. Resolves with the number of closed connections. */
  kill(user: string, id: number | null, args: readonly string[]): Promise<number>;
  /** Unblocks a client with `error`, or as if it had timed out if `error` is null. Resolves with whether the client was blocked. */
  unblock(user: string, id: number, error: string | null): Promise<boolean>;
  /** Pauses the connections of all members, including this one. Resolves when their running writes have ended. */
  pause(mode: PauseMode, forMs: number, clientAddress: string): Promise<void>;
  unpause(): Promise<void>;
  /** Returns the new lines of each member for the `MONITOR` client `id`. A member keeps them from the first call on. null: `user` may not see them. */
  monitor(user: string, id: number): Promise<readonly (readonly [NodeId, MonitorLines | null])[]>;
  /** Returns a function that sends invalidations to the client `id` on another member, or null if there is no such client. */
  redirect(user: string, id: number, redirection: Redirection): Promise<Invalidate | null>;
}

/** The other side of {@link MemberClientsApi}: the connections of this process. */
export interface ServedClientsApi {
  has(id: number): boolean;
  /**
   * Whether `user` may run the `CLIENT` subcommand here. Each member checks this itself, because users can differ between
   * members.
   */
  permits(user: string, subcommand: string): boolean;
  lines(filter: ClientFilter): readonly string[];
  activity(): readonly ActiveClient[];
  kill(args: readonly string[]): number;
  monitor(user: string, id: number): MonitorLines | null;
  unblock(id: number, error: string | null): Promise<boolean>;
  /** Tells the client `id` to forget `keys` for a tracking client of the member `from`. Returns whether it exists. */
  invalidate(id: number, keys: readonly string[] | null, from: NodeId): boolean;
  /** Replaces the pause of this process. It ends at once unless `forMs` is above 0. */
  setPause(mode: PauseMode, forMs: number): void;
  /** Whether a pause is in force, and a write that began before it has not ended. */
  isPausePending(): boolean;
  /** Reports that invalidations from the member `from` may have been lost. */
  linkLost(from: NodeId): void;
}

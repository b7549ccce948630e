/** How the Redis server of one member reaches the connections of another. `user` is the caller, who needs the right on both members. */
import type { NodeId } from "../../foundation/base/ids.ts";
import type { ActiveClient } from "./activity.ts";

export interface ClientFilter {
  /** As in `CLIENT LIST TYPE`; null: any. */
  readonly type: string | null;
  /** null: any. */
  readonly ids: readonly number[] | null;
}

/** The commands that `CLIENT PAUSE` holds back. */
export type PauseMode = "all" | "write";

/** Tells a client to forget `keys`; null: all. Returns false if the client is known to be gone. */
export type Invalidate = (keys: readonly string[] | null) => boolean;

export interface Redirection {
  /** False once the caller no longer needs its invalidations delivered. */
  isActive(): boolean;
  /** Invalidations could not be delivered, because the client or its member is gone. */
  onBroken(): void;
}

/** The connections of the other members. A member that is too old, or does not respond, counts as having none. */
export interface MemberClientsApi {
  /** By member, the `CLIENT LIST` lines of the clients with the ids of `filter`, or else of the named ones. */
  list(user: string, filter: ClientFilter): Promise<readonly (readonly [NodeId, readonly string[]])[]>;
  /** Runs the `CLIENT KILL` command `args` on the member that has the client `id`. Resolves with the number of closed connections. */
  kill(user: string, id: number, args: readonly string[]): Promise<number>;
  /** Resolves with whether the client was blocked. `error`: what it receives; null: a timeout. */
  unblock(user: string, id: number, error: string | null): Promise<boolean>;
  /** Pauses the connections of all members, including this one. Resolves when their running writes have ended. */
  pause(mode: PauseMode, forMs: number): Promise<void>;
  unpause(): Promise<void>;
  /** Resolves with null if there is no such client. */
  redirect(user: string, id: number, redirection: Redirection): Promise<Invalidate | null>;
}

/** The other side of {@link MemberClientsApi}: the connections of this process. */
export interface ServedClientsApi {
  has(id: number): boolean;
  /** Users can differ between members. */
  permits(user: string, subcommand: string): boolean;
  lines(filter: ClientFilter): readonly string[];
  activity(): readonly ActiveClient[];
  kill(args: readonly string[]): number;
  unblock(id: number, error: string | null): Promise<boolean>;
  /** Tells the client `id` to forget `keys` for a tracking client of the member `from`. Returns whether it exists. */
  invalidate(id: number, keys: readonly string[] | null, from: NodeId): boolean;
  /** Replaces the pause of this process. It ends at once unless `forMs` is above 0. */
  setPause(mode: PauseMode, forMs: number): void;
  /** Whether a pause is in force, and a write that began before it has not ended. */
  isPausePending(): boolean;
  /** Invalidations from the member `from` may have been lost. */
  linkLost(from: NodeId): void;
}

/**
 * What can be asked of eventual keyspaces, in binary strings: a node answers it itself, a client asks a node. Texts, options and defaults belong to
 * {@link EventualKeyspace}.
 */
// @public
import type { AbortSignalLike } from "../../foundation/base/abort-signal.ts";
import type { Consistency } from "../../keyspaces/eventual/consistency.ts";
import type { KeyspaceSettings } from "../../keyspaces/eventual/settings.ts";
import type { BinaryChange } from "./keyspace-watch.ts";

/** What a call waits for; left out: what the keyspace, and the node, say. */
export interface Wait {
  readonly consistency?: Consistency | undefined;
  readonly timeoutMs?: number | undefined;
}

/** A part of the entries of a keyspace. */
export interface EntriesPage {
  readonly entries: readonly (readonly [key: string, value: string])[];
  /** Where the next part begins; null: there is none. */
  readonly next: number | null;
}

/** The status of an eventual keyspace. */
export interface KeyspaceStatus {
  readonly name: string;
  /** null if the keyspace has the default settings. */
  readonly settings: KeyspaceSettings | null;
  /** The number of keys, counters and sets on the responding node. */
  readonly keys: number;
}

/** All reject with CREMA_NOT_READY, CREMA_CLOSED, and CREMA_TOO_FEW_ANSWERS. */
export interface KeyspaceApi {
  /** `ttlMs` 0: the value stays as long as the keyspace lets it. Rejects with CREMA_CAPACITY, too. */
  put(keyspace: string, key: string, value: string, ttlMs: number, wait: Wait): Promise<void>;
  /** Rejects with an error that names the first failure when all have ended. */
  putMany(
    keyspace: string,
    entries: readonly (readonly [key: string, value: string])[],
    ttlMs: number,
    wait: Wait,
  ): Promise<void>;
  /** Whether the key was known. */
  delete(keyspace: string, key: string, wait: Wait): Promise<boolean>;
  get(keyspace: string, key: string, wait: Wait): Promise<string | null>;
  /** `from`: 0, or what the last part said. */
  entries(keyspace: string, from: number): Promise<EntriesPage>;
  /** Changes of keys that begin with `prefix`, as they reach the node that is asked. Ends with that node, and with CREMA_WATCH_LAGGED. */
  watch(keyspace: string, prefix: string, signal: AbortSignalLike | null): AsyncIterable<BinaryChange>;
  /** Adds to a counter, and answers what is known of it then. */
  add(keyspace: string, counter: string, by: number, wait: Wait): Promise<number>;
  count(keyspace: string, counter: string, wait: Wait): Promise<number>;
  forgetCounter(keyspace: string, counter: string, wait: Wait): Promise<void>;
  include(keyspace: string, set: string, members: readonly string[], wait: Wait): Promise<void>;
  /** How many of `members` were known. */
  exclude(keyspace: string, set: string, members: readonly string[], wait: Wait): Promise<number>;
  members(keyspace: string, set: string, wait: Wait): Promise<readonly string[]>;
  /** Gives the keyspace these settings, whether it has others or none. What is in it stays, and goes where it belongs now. */
  create(keyspace: string, settings: Partial<KeyspaceSettings>): Promise<void>;
  /** Removes all that is in it. False: it had no settings, and was empty here. */
  drop(keyspace: string): Promise<boolean>;
  list(): Promise<readonly KeyspaceStatus[]>;
  /** Resolves to how many other members this node has compared itself with. */
  repair(): Promise<number>;
}

/** Options of every call on an eventual keyspace. */
export interface EventualOptions {
  /** The members that must respond before the call resolves. Default: the keyspace's setting, which defaults to `none`. */
  readonly consistency?: Consistency | undefined;
  /** Maximum wait for those members, in milliseconds. Default: `requestTimeoutMs`. */
  readonly timeoutMs?: number | undefined;
}

/**
 * Which clients keep which keys in a cache of their own, for CLIENT TRACKING. When a key changes, wherever, they are told to forget it. Where
 * changes may have been missed, they are told to forget everything.
 */
import { keyStart } from "../../../foundation/base/databases.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import type { Change, ChangeApi, ChangeListener } from "../../../streams/changes/change-tap.ts";

const KEYS_MAX_DEFAULT = 1_000_000;

/** The revision of a change; `expiry`: the key has another time to live; `room`: it has not changed, but the table is full. */
export type ForgetCause = number | "expiry" | "room";

/** A client that keeps keys. */
export interface KeepingClient {
  /** It hears of every change below these, read or not. */
  readonly prefixes: readonly string[];
  /** False: the client may keep it, and is to be told of the next change. */
  forget(key: string, cause: ForgetCause): boolean;
  forgetAll(): void;
  /** Hears of every change, whether it has read the key or not. */
  overhears(key: string): void;
}

/** Finds a client by its id; null: it is gone, or keeps nothing. */
export type FindClient = (id: number) => KeepingClient | null;

export class TrackingTable implements ChangeListener {
  readonly needsProof = true;
  readonly #changes: ChangeApi;
  readonly #find: FindClient;
  /** Clients by the keys that they have read since these last changed. Some may be gone. */
  readonly #readers = new Map<string, Set<number>>();
  readonly #clients = new Set<KeepingClient>();
  #keysMax = KEYS_MAX_DEFAULT;

  constructor(changes: ChangeApi, find: FindClient) {
    this.#changes = changes;
    this.#find = find;
  }

  /** Keys that somebody is to be told about. */
  get keys(): number {
    return this.#readers.size;
  }

  /** Keys that are remembered; whoever reads one more has others forget the oldest. 0: any number. */
  get keysMax(): number {
    return this.#keysMax;
  }

  set keysMax(keys: number) {
    this.#keysMax = keys;
    this.#forgetOldest();
  }

  /** Keys, each counted once for every client that is to be told. */
  get items(): number {
    let items = 0;
    for (const readers of this.#readers.values()) items += readers.size;
    return items;
  }

  /** What clients in BCAST mode hear of. */
  get prefixes(): number {
    return new Set([...this.#clients].flatMap(({ prefixes }) => prefixes)).size;
  }

  get clients(): number {
    return this.#clients.size;
  }

  /** Calls `started` once no change is missed any more. */
  add(client: KeepingClient, started: () => void): void {
    this.#clients.add(client);
    this.#changes.follow(this, started);
  }

  delete(client: KeepingClient): void {
    if (!this.#clients.delete(client) || this.#clients.size > 0) return;
    this.#readers.clear();
    this.#changes.leave(this);
  }

  /** @see ChangeApi.catchUp */
  catchUp(shard: ShardId, done: (isHeard: boolean) => void): void {
    this.#changes.catchUp(shard, done);
  }

  /** The client with the id `client` has read `key`. */
  remember(key: string, client: number): void {
    const readers = this.#readers.get(key);
    if (readers !== undefined) {
      readers.add(client);
      return;
    }
    this.#readers.set(key, new Set([client]));
    this.#forgetOldest();
  }

  changed({ type, key, revision }: Change): void {
    if (type === "clear") this.missed();
    else this.#tellAll(key, revision);
  }

  noted(key: string, note: string): void {
    if (note === "expire" || note === "persist") this.#tellAll(key, "expiry");
  }

  missed(): void {
    this.#readers.clear();
    for (const client of this.#clients) client.forgetAll();
  }

  #tellAll(key: string, cause: ForgetCause): void {
    this.#tell(key, cause);
    for (const client of this.#clients) {
      client.overhears(key);
      if (client.prefixes.some((prefix) => key.startsWith(prefix, keyStart(key)))) client.forget(key, cause);
    }
  }

  #tell(key: string, cause: ForgetCause): void {
    const readers = this.#readers.get(key);
    if (readers === undefined) return;
    this.#readers.delete(key);
    for (const client of readers)
      if (this.#find(client)?.forget(key, cause) === false) this.remember(key, client);
  }

  #forgetOldest(): void {
    if (this.#keysMax === 0) return;
    for (const key of this.#readers.keys()) {
      if (this.#readers.size <= this.#keysMax) return;
      this.#tell(key, "room");
    }
  }
}

/**
 * A store for Keyv 5 and 6, backed by a node or client.
 *
 * Keyv 5 assigns `namespace` to its store and, by default, sends keys as `namespace:key`. Keyv 6 sends `namespace::key`
 * to a store that has no such property, which lets several Keyv share one store. So this class must not define
 * `namespace` until it is assigned. Keys that arrive without their namespace get the form of Keyv 6 here. This module
 * does not import Keyv.
 */
// @public
import { EventEmitter } from "node:events";
import { errorCode } from "../../foundation/base/system-error.ts";
import { checkOptions } from "../../requests/contracts/call-options.ts";
import { namingCollision } from "../api/foreign-keys.ts";
import { readMany } from "./read-many.ts";

/** Options of {@link KeyvCrema}. */
export interface KeyvCremaOptions {
  /** Key prefix, followed by a colon. `clear()` removes only keys with this prefix. Default `keyv`. */
  readonly prefix?: string;
}

/** What the adapter needs of a node or client. */
export interface KeyvBackend {
  namespace(name: string): KeyvEntries;
}

/** The keys below one prefix. Any result may be a promise. */
export interface KeyvEntries {
  getMany(
    keys: readonly string[],
    options: { readonly consistency: "linearizable" },
  ): unknown[] | Promise<unknown[]>;
  consistentGet(key: string): unknown;
  put(key: string, value: unknown, options: { readonly ttlMs?: number }): unknown;
  delete(key: string): boolean | Promise<boolean>;
  keys(): Iterable<string> | AsyncIterable<string>;
}

/** A longer time-to-live, such as `Infinity`, means none. */
const TTL_MS_MAX = 1_000 * 365 * 86_400_000;
/** Errors of a write after which a delete still works. */
const REFUSALS: readonly unknown[] = ["CREMA_CAPACITY", "CREMA_VALUE_TOO_LARGE"];

/** Use as `new Keyv({ store: new KeyvCrema(client) })`. The store does not close the node or client. */
export class KeyvCrema extends EventEmitter {
  /** Keyv 5 reads this to decide whether the store can list its keys, and accepts only certain dialects. */
  readonly opts: Record<string, unknown> = { dialect: "redis", url: "" };
  /** Assigned by Keyv 5. If several instances share this store, the last assignment wins. */
  declare namespace?: string | undefined;
  readonly #cache: KeyvBackend;
  readonly #prefix: string;
  readonly #entries: KeyvEntries;
  /** Every namespace that was assigned. A key that begins with one of them and a colon was prefixed by Keyv 5. */
  readonly #namespaces = new Set<string | undefined>();
  #isNamespaceTracked = false;
  /** Keyv 5 has prefixed a key that begins with a colon, so `namespace::key` is not a form that this store made. */
  #getsPrefixedKeys = false;

  /** Creates a store that uses `cache`, which is a node or client. */
  constructor(cache: KeyvBackend, options: KeyvCremaOptions = {}) {
    super();
    const { prefix = "keyv" } = checkOptions(options, { prefix: true });
    this.#cache = cache;
    this.#prefix = prefix;
    this.#entries = cache.namespace(prefix);
    // Each Keyv adds an error listener before it replaces the namespace of the previous one.
    this.setMaxListeners(0).on("newListener", () => this.#trackNamespace());
  }

  /** Returns the value, or undefined if the key does not exist. The read is linearizable. */
  async get<Value>(key: string): Promise<Value | undefined> {
    return ((await this.#entries.consistentGet(this.#placeOf(key))) ?? undefined) as Value | undefined;
  }

  /** Returns the values in the order of `keys`, as they were at one moment. */
  async getMany<Value>(keys: string[]): Promise<(Value | undefined)[]> {
    const places = keys.map((key) => this.#placeOf(key));
    const values = await this.#entries.getMany(places, { consistency: "linearizable" });
    return values.map((value) => (value ?? undefined) as Value | undefined);
  }

  /** Stores a value. `ttl` is in milliseconds; if it is missing or 0, the default of the node or client applies. A refused value deletes the key. */
  async set(key: string, value: unknown, ttl?: number): Promise<boolean> {
    const place = this.#placeOf(key);
    if (ttl !== undefined && ttl < 0) await this.#entries.delete(place);
    else await this.#replace(place, value, ttl ? { ttlMs: ttl > TTL_MS_MAX ? 0 : ttl } : {});
    return true;
  }

  /** Resolves to a boolean for each entry. */
  // biome-ignore lint/suspicious/noExplicitAny: Keyv 5 declares `void` here, but passes the result on as `boolean[]`.
  async setMany(entries: { key: string; value: unknown; ttl?: number }[]): Promise<any> {
    return Promise.all(entries.map(({ key, value, ttl }) => this.set(key, value, ttl)));
  }

  /** Deletes a key. Returns whether it existed. */
  async delete(key: string): Promise<boolean> {
    return this.#entries.delete(this.#placeOf(key));
  }

  /** Deletes keys. Returns whether any existed, or for Keyv 6 a boolean per key. */
  async deleteMany(keys: string[]): Promise<boolean> {
    const existed = await Promise.all(keys.map((key) => this.delete(key)));
    const isKeyv6 = this.listenerCount("error") > 0 && !("namespace" in this);
    return isKeyv6 ? (existed as unknown as boolean) : existed.includes(true);
  }

  /** Returns whether the key exists. */
  async has(key: string): Promise<boolean> {
    return (await this.get(key)) !== undefined;
  }

  /** Returns whether each key exists. */
  async hasMany(keys: string[]): Promise<boolean[]> {
    return (await this.getMany(keys)).map((value) => value !== undefined);
  }

  /**
   * Removes the keys of `namespace`; without one, those that have none. Rejects with `TypeError` if Keyv 5 instances with different
   * namespaces share this store, because the call does not say which of them has made it.
   */
  async clear(): Promise<void> {
    if (this.#namespaces.size > 1 && this.listenerCount("error") > 1)
      throw new TypeError(
        "several Keyv 5 instances share this store, so clear() cannot tell which namespace to remove; give each its own store",
      );
    const part = this.#part(this.namespace);
    const start = this.namespace ? `${this.#prefix}:${this.namespace}:` : `${this.#prefix}:`;
    const keys: string[] = [];
    for await (const key of this.#keysOf(this.namespace)) keys.push(key);
    // A value that cannot be read is an application's.
    const read = async (key: string): Promise<void> => void (await part.consistentGet(key));
    await readMany(keys, (key) => namingCollision(read(key), start + key, "an entry of Keyv"));
    await readMany(keys, async (key) => part.delete(key));
  }

  /** Yields keys in the form in which they were given. */
  async *iterator<Value>(namespace?: string): AsyncGenerator<[string, Value | undefined], void> {
    const beginning = namespace ? `${namespace}:` : "";
    const addsNamespace = namespace && namespace === this.namespace && !this.#getsPrefixedKeys;
    for await (const rest of this.#keysOf(namespace)) {
      const value = ((await this.#entries.consistentGet(beginning + rest)) ?? undefined) as Value | undefined;
      if (value === undefined) continue;
      yield [addsNamespace && rest.startsWith(":") ? rest.slice(1) : beginning + rest, value];
    }
  }

  /** Keyv reports a refused `set` only as an event, so the old value must not stay to be served. */
  async #replace(place: string, value: unknown, options: { readonly ttlMs?: number }): Promise<void> {
    try {
      await this.#entries.put(place, value, options);
    } catch (error) {
      const isRefused =
        error instanceof TypeError || error instanceof RangeError || REFUSALS.includes(errorCode(error));
      if (isRefused) await this.#entries.delete(place);
      throw error;
    }
  }

  /** Yields the keys below `namespace`. Without one it omits those of the form `namespace::key`, as Keyv's Redis adapter does. */
  async *#keysOf(namespace: string | undefined): AsyncGenerator<string, void> {
    for await (const key of this.#part(namespace).keys()) if (namespace || !key.includes("::", 1)) yield key;
  }

  #part(namespace: string | undefined): KeyvEntries {
    return namespace ? this.#cache.namespace(`${this.#prefix}:${namespace}`) : this.#entries;
  }

  /** The key below the prefix. */
  #placeOf(given: string): string {
    this.#trackNamespace();
    const key = String(given);
    for (let end = key.indexOf(":"); end !== -1; end = key.indexOf(":", end + 1)) {
      if (!this.#namespaces.has(key.slice(0, end))) continue;
      this.#getsPrefixedKeys ||= key[end + 1] === ":";
      return key;
    }
    return this.namespace ? `${this.namespace}::${key}` : key;
  }

  /** Once `namespace` has been assigned, records it and all later values. */
  #trackNamespace(): void {
    if (this.#isNamespaceTracked || !Object.hasOwn(this, "namespace")) return;
    this.#isNamespaceTracked = true;
    let current: string | undefined;
    const set = (namespace: string | undefined): void => {
      current = namespace;
      this.#namespaces.add(namespace || undefined);
    };
    set(this.namespace);
    Object.defineProperty(this, "namespace", { get: () => current, set });
  }
}

/** An eventual keyspace as a program uses it, on a member or through a client. */

import type { AbortSignalLike } from "../../foundation/base/abort-signal.ts";
import { objectArgument } from "../../foundation/base/arguments.ts";
import { checkConsistency } from "../../keyspaces/eventual/consistency.ts";
import { binaryOf, type CacheValue, checkedTtl } from "../../library/api/cache-values.ts";
import { limitArguments } from "../../requests/contracts/argument-counts.ts";
import { checkOptions } from "../../requests/contracts/call-options.ts";
import { keyError, valueError } from "../../requests/replica/request-limits.ts";
import { binaryFromText, bytesFromBinary, textFromBinary } from "../../storage/shard-codec/binary-text.ts";
import { EventualCounter } from "./eventual-counter.ts";
import { EventualSet } from "./eventual-set.ts";
import type { EventualOptions, KeyspaceApi } from "./keyspace-api.ts";

/** Options of writes to an eventual keyspace. */
export interface EventualPutOptions extends EventualOptions {
  /** Time to live in milliseconds. Default 0: the keyspace's setting applies. */
  readonly ttlMs?: number | undefined;
}

/** A change in an eventual keyspace. `value` is null if the key was deleted or has expired. */
export interface EventualChange {
  readonly key: string;
  readonly value: string | null;
}

const OPTIONS: Readonly<Record<keyof EventualOptions, true>> = Object.freeze({
  consistency: true,
  timeoutMs: true,
});
const PUT_OPTIONS: Readonly<Record<keyof EventualPutOptions, true>> = Object.freeze({
  ttlMs: true,
  ...OPTIONS,
});
const NO_OPTIONS: EventualPutOptions = Object.freeze({});

/**
 * Keys that every member can write, even during a partition. Of two writes to a key, the later one wins everywhere.
 *
 * Calls reject with CREMA_NOT_READY until the node belongs to a cluster that supports eventual keyspaces, with
 * CREMA_KEY_INVALID or CREMA_CLOSED, and with {@link TooFewAnswersError} if fewer members than `consistency` requires
 * respond in time. Through a client, the errors of its other calls can also occur.
 */
export class EventualKeyspace {
  /** The name of the keyspace. */
  readonly name: string;
  readonly #binaryName: string;
  readonly #api: KeyspaceApi;

  constructor(name: string, api: KeyspaceApi) {
    if (typeof name !== "string") throw new TypeError("a keyspace name must be a string");
    this.name = name;
    this.#binaryName = checkedKey(name);
    this.#api = api;
  }

  /**
   * Resolves when this node and the required number of others have the value in memory. If too few respond, the value
   * remains and is replicated later. Also rejects with CREMA_VALUE_TOO_LARGE or CREMA_CAPACITY.
   */
  put(key: string, value: CacheValue, options: EventualPutOptions = NO_OPTIONS): Promise<void> {
    try {
      const wait = checkWait(options, PUT_OPTIONS);
      const ttlMs = wait.ttlMs === undefined ? 0 : endOf(wait.ttlMs);
      return this.#api.put(this.#binaryName, checkedKey(key), checkedValue(value), ttlMs, wait);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /** Like `put` for several entries. If it rejects, some of them may have been written. */
  async putMany(
    entries: Iterable<readonly [key: string, value: CacheValue]>,
    options: EventualPutOptions = NO_OPTIONS,
  ): Promise<void> {
    const wait = checkWait(options, PUT_OPTIONS);
    const checked = [...entries].map((entry) => {
      const [key, value] = objectArgument("an entry", entry);
      return [checkedKey(key), checkedValue(value)] as const;
    });
    await this.#api.putMany(this.#binaryName, checked, endOf(wait.ttlMs ?? 0), wait);
  }

  /** Deletes a key on all members. Returns whether this node knew it. */
  async delete(key: string, options: EventualOptions = NO_OPTIONS): Promise<boolean> {
    return await this.#api.delete(this.#binaryName, checkedKey(key), checkWait(options));
  }

  /** Returns the newest value known to this node and the required number of others, or null. */
  async get(key: string, options: EventualOptions = NO_OPTIONS): Promise<string | null> {
    const value = await this.#get(key, options);
    return value === null ? null : textFromBinary(value);
  }

  /** Like `get`, but returns bytes. */
  async getBytes(key: string, options: EventualOptions = NO_OPTIONS): Promise<Uint8Array | null> {
    const value = await this.#get(key, options);
    return value === null ? null : bytesFromBinary(value);
  }

  /** Yields all keys and values, in no particular order. Concurrent changes may or may not be seen. */
  async *entries(): AsyncGenerator<readonly [key: string, value: string], void, undefined> {
    for (let from: number | null = 0; from !== null;) {
      const page = await this.#api.entries(this.#binaryName, from);
      for (const [key, value] of page.entries) yield [textFromBinary(key), textFromBinary(value)];
      from = page.next;
    }
  }

  /**
   * Yields changes under `prefix` as they reach this node, or the node that a client uses. Rapid changes of one key may
   * be merged, and a member sees only the keys that it holds. Ends when the node closes, and fails with
   * CREMA_WATCH_LAGGED if too many changes are unread.
   */
  async *watch(
    prefix = "",
    options: { readonly signal?: AbortSignalLike | null } = {},
  ): AsyncGenerator<EventualChange, void, undefined> {
    const { signal = null } = checkOptions(options, { signal: true });
    for await (const [key, value] of this.#api.watch(this.#binaryName, binaryFromText(prefix), signal))
      yield { key: textFromBinary(key), value: value === null ? null : textFromBinary(value) };
  }

  /** Returns a counter that every member can add to. A counter, a set and a value with the same key are independent. */
  counter(key: string): EventualCounter {
    return new EventualCounter(this.#binaryName, checkedKey(key), this.#api, checkWait);
  }

  /** Returns a set of strings that every member can change. An add wins over a concurrent removal. */
  set(key: string): EventualSet {
    return new EventualSet(this.#binaryName, checkedKey(key), this.#api, checkWait);
  }

  async #get(key: string, options: EventualOptions): Promise<string | null> {
    return await this.#api.get(this.#binaryName, checkedKey(key), checkWait(options));
  }
}

limitArguments(EventualKeyspace.prototype, {
  sync: { entries: 0, counter: 1, set: 1, watch: 2 },
  async: { putMany: 2, delete: 2, get: 2, getBytes: 2, put: 3 },
});

/** Throws `TypeError` or `RangeError` for options that are none. */
function checkWait<Options extends EventualOptions>(given: Options, known: object = OPTIONS): Options {
  if (given === NO_OPTIONS) return given;
  const options = checkOptions(given, known);
  const { consistency, timeoutMs } = options;
  if (consistency !== undefined) checkConsistency(consistency);
  if (timeoutMs !== undefined && !(timeoutMs > 0))
    throw new RangeError(`timeoutMs must be > 0, got ${timeoutMs}`);
  return options;
}

function endOf(ttlMs: number): number {
  return Math.max(0, checkedTtl(ttlMs));
}

function checkedValue(value: CacheValue): string {
  const binary = binaryOf(value);
  const error = valueError(binary);
  if (error !== null) throw error;
  return binary;
}

function checkedKey(key: string): string {
  const binary = binaryFromText(key);
  const error = keyError(binary);
  if (error !== null) throw error;
  return binary;
}

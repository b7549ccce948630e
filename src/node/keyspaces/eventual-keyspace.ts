/** An eventual keyspace as a program uses it, on a member or through a client. */

import { binaryOf, type CacheValue, checkedTtl } from "../../api/cache-values.ts";
import type { AbortSignalLike } from "../../base/abort-signal.ts";
import { checkOptions } from "../../contracts/call-options.ts";
import { checkConsistency } from "../../eventual/consistency.ts";
import { keyError, valueError } from "../../replica/request-limits.ts";
import { binaryFromText, bytesFromBinary, textFromBinary } from "../../wire/binary-text.ts";
import { EventualCounter } from "./eventual-counter.ts";
import { EventualSet } from "./eventual-set.ts";
import type { EventualOptions, KeyspaceApi } from "./keyspace-api.ts";

export interface EventualPutOptions extends EventualOptions {
  /** The value ends so many milliseconds from now; 0, the default: when the keyspace says so. */
  readonly ttlMs?: number;
}

/** `value` null: the key was deleted, or has ended. */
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
 * Keys and values that members hold and can change at any time, cut off from all others or not. Of two writes of a key the later one stays, everywhere.
 *
 * All calls reject with CREMA_NOT_READY before the node belongs to a cluster whose members all know of this, CREMA_KEY_INVALID, CREMA_CLOSED; and with
 * CREMA_TOO_FEW_ANSWERS ({@link TooFewAnswersError}) if fewer members than `consistency` wants answer in time. Through a client also with what its
 * other calls reject with.
 */
export class EventualKeyspace {
  readonly name: string;
  readonly #binaryName: string;
  readonly #door: KeyspaceApi;

  constructor(name: string, door: KeyspaceApi) {
    if (typeof name !== "string") throw new TypeError("a keyspace is named by a string");
    this.name = name;
    this.#binaryName = checkedKey(name);
    this.#door = door;
  }

  /**
   * Resolves when this node has the value in memory, and as many others as demanded. Where too few answer, the value stays, and spreads later.
   * Rejects with CREMA_VALUE_TOO_LARGE, CREMA_CAPACITY, too.
   */
  put(key: string, value: CacheValue, options: EventualPutOptions = NO_OPTIONS): Promise<void> {
    try {
      checkWait(options, PUT_OPTIONS);
      const ttlMs = options.ttlMs === undefined ? 0 : endOf(options.ttlMs);
      return this.#door.put(this.#binaryName, checkedKey(key), checkedValue(value), ttlMs, options);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /** Like {@link put}, all at once. When it rejects, some may have been written all the same, and what was stays. */
  async putMany(
    entries: Iterable<readonly [key: string, value: CacheValue]>,
    options: EventualPutOptions = NO_OPTIONS,
  ): Promise<void> {
    checkWait(options, PUT_OPTIONS);
    const checked = Array.from(entries, ([key, value]) => [checkedKey(key), checkedValue(value)] as const);
    await this.#door.putMany(this.#binaryName, checked, endOf(options.ttlMs ?? 0), options);
  }

  /** Resolves to whether the key was there, as far as this node knows. Other members may know it, and delete it all the same. */
  async delete(key: string, options: EventualOptions = NO_OPTIONS): Promise<boolean> {
    checkWait(options);
    return await this.#door.delete(this.#binaryName, checkedKey(key), options);
  }

  /** The newest value that this node, and as many others as demanded, know of; null without one. */
  async get(key: string, options: EventualOptions = NO_OPTIONS): Promise<string | null> {
    const value = await this.#get(key, options);
    return value === null ? null : textFromBinary(value);
  }

  async getBytes(key: string, options: EventualOptions = NO_OPTIONS): Promise<Uint8Array | null> {
    const value = await this.#get(key, options);
    return value === null ? null : bytesFromBinary(value);
  }

  /** All keys with their values, in no order. What changes meanwhile may be seen or not. */
  async *entries(): AsyncGenerator<readonly [key: string, value: string], void, undefined> {
    for (let from: number | null = 0; from !== null; ) {
      const page = await this.#door.entries(this.#binaryName, from);
      for (const [key, value] of page.entries) yield [textFromBinary(key), textFromBinary(value)];
      from = page.next;
    }
  }

  /**
   * Every change of keys that begin with `prefix`, as it reaches this node, or the one that a client asks; of several quick ones of a key perhaps only the last. What a
   * member does not hold it does not hear of. Ends with the node, and with CREMA_WATCH_LAGGED when too many are not read.
   */
  async *watch(
    prefix = "",
    { signal = null }: { readonly signal?: AbortSignalLike | null } = {},
  ): AsyncGenerator<EventualChange, void, undefined> {
    for await (const [key, value] of this.#door.watch(this.#binaryName, binaryFromText(prefix), signal))
      yield { key: textFromBinary(key), value: value === null ? null : textFromBinary(value) };
  }

  /** A number that every member can add to. Counters, sets and values of one name are three things. */
  counter(key: string): EventualCounter {
    return new EventualCounter(this.#binaryName, checkedKey(key), this.#door, checkWait);
  }

  /** A set of texts that every member can add to and remove from. Who adds what another one removes at the same time wins. */
  set(key: string): EventualSet {
    return new EventualSet(this.#binaryName, checkedKey(key), this.#door, checkWait);
  }

  async #get(key: string, options: EventualOptions): Promise<string | null> {
    checkWait(options);
    return await this.#door.get(this.#binaryName, checkedKey(key), options);
  }
}

/** Throws `TypeError` or `RangeError` for options that are none. */
function checkWait(options: EventualOptions, known: object = OPTIONS): void {
  if (options === NO_OPTIONS) return;
  checkOptions(options, known);
  const { consistency, timeoutMs } = options;
  if (consistency !== undefined) checkConsistency(consistency);
  if (timeoutMs !== undefined && !(timeoutMs > 0))
    throw new RangeError(`timeoutMs must be > 0, got ${timeoutMs}`);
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

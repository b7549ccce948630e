import { Buffer } from "node:buffer";
import { objectArgument } from "../../foundation/base/arguments.ts";
import { limitArguments } from "../../requests/contracts/argument-counts.ts";
import { checkOptions } from "../../requests/contracts/call-options.ts";
import type { ValueCodec } from "../api/value-codec.ts";
import { checkStep } from "./arguments.ts";
import { type CodecOptions, codecOf } from "./codecs.ts";
import { Key } from "./engine/key.ts";
import type { AnyLoad, NullableLoadOptions, StoreLoad, StoreLoadOptions } from "./loads.ts";
import { type SetOptions, TTL_OPTIONS, type TtlOptions } from "./options.ts";
import type { StoreKey, StoreValue, VersionedValue } from "./store-types.ts";
import { binaryOf, sourceOf } from "./text.ts";

/** The methods of a store that a typed view uses. */
interface PlainValues {
  getBytes(key: StoreKey): Uint8Array | null;
  getManyBytes(keys: readonly StoreKey[]): (Uint8Array | null)[];
  getVersionedBytes(key: StoreKey): VersionedValue<Uint8Array> | null;
  getOrSetBytes(key: StoreKey, load: AnyLoad, options?: StoreLoadOptions): Promise<Uint8Array | null>;
  set(key: StoreKey, value: StoreValue, options?: SetOptions): boolean;
  setMany(entries: Iterable<readonly [StoreKey, StoreValue]>, options?: TtlOptions): void;
  cas(key: StoreKey, expectedVersion: number, value: StoreValue, options?: TtlOptions): number | null;
}

/** A key as an error message names it. */
function nameOf(key: StoreKey): string {
  if (typeof key === "string") return key;
  return (key instanceof Key ? key.bytes() : Buffer.from(key as Uint8Array)).toString();
}

/** A store's plain values through a codec. Reads throw `CREMA_WRONG_TYPE` for a value that the codec cannot decode. */
export class TypedStore<Value> {
  readonly #store: PlainValues;
  readonly #codec: ValueCodec<Value>;

  /** @internal */
  constructor(store: PlainValues, options?: CodecOptions<Value>) {
    this.#store = store;
    this.#codec = codecOf(options);
  }

  /** Returns the value, or null if the key does not exist. */
  get(key: StoreKey): Value | null {
    return this.#decode(key, this.#store.getBytes(key));
  }

  /** Returns the values in the order of `keys`. */
  getMany(keys: readonly StoreKey[]): (Value | null)[] {
    return this.#store.getManyBytes(keys).map((bytes, at) => this.#decode(keys[at] as StoreKey, bytes));
  }

  /** Returns the value with its version and time to live, or null. */
  getVersioned(key: StoreKey): VersionedValue<Value> | null {
    const found = this.#store.getVersionedBytes(key);
    return found === null ? null : { ...found, value: this.#codec.decode(nameOf(key), found.value) };
  }

  /** As {@link EmbeddedStore.getOrSet}. With `nullTtlMs`, a result of null or undefined stands for a missing row. */
  getOrSet(
    key: StoreKey,
    load: StoreLoad<Value | null | undefined>,
    options: NullableLoadOptions,
  ): Promise<Value | null>;
  /** Without `nullTtlMs`, null and undefined are values like any other. Each caller gets its own copy of a value. */
  getOrSet(key: StoreKey, load: StoreLoad<Value>, options?: StoreLoadOptions): Promise<Value>;
  async getOrSet(
    key: StoreKey,
    load: StoreLoad<Value | null | undefined>,
    options?: StoreLoadOptions,
  ): Promise<Value | null> {
    if (typeof load !== "function") throw new TypeError("load must be a function");
    const acceptsMiss = options?.nullTtlMs !== undefined;
    const loadEncoded: AnyLoad = async (context) => {
      const value = await load(context);
      if (acceptsMiss && (value === null || value === undefined)) return null;
      // The copy is made at once, because a codec may reuse its buffer.
      return Buffer.from(sourceOf(this.#codec.encode(value as Value)));
    };
    return this.#decode(key, await this.#store.getOrSetBytes(key, loadEncoded, options));
  }

  /** As {@link EmbeddedStore.set}. */
  set(key: StoreKey, value: Value, options?: SetOptions): boolean {
    return this.#store.set(key, this.#codec.encode(value), options);
  }

  /** As {@link EmbeddedStore.setMany}. */
  setMany(entries: Iterable<readonly [StoreKey, Value]>, options?: TtlOptions): void {
    this.#store.setMany(this.#encoded(entries), options);
  }

  /** As {@link EmbeddedStore.cas}. */
  cas(key: StoreKey, expectedVersion: number, value: Value, options?: TtlOptions): number | null {
    return this.#store.cas(key, expectedVersion, this.#codec.encode(value), options);
  }

  /** As {@link EmbeddedStore.increment}. A new counter is a number in the codec, and one that is decimal text stays text. */
  increment(key: StoreKey, by: number | bigint = 1, options: TtlOptions = {}): number | bigint {
    checkStep(by);
    const { ttlMs } = checkOptions(options, TTL_OPTIONS);
    // Each repetition means that another thread has written the key.
    for (;;) {
      const found = this.#store.getVersionedBytes(key);
      const { sum, encoded } = this.#codec.add(nameOf(key), found && binaryOf(found.value), by);
      if (
        found === null
          ? this.#store.set(key, encoded, { ttlMs, ifAbsent: true })
          : this.#store.cas(key, found.version, encoded)
      )
        return sum;
    }
  }

  *#encoded(entries: Iterable<readonly [StoreKey, Value]>): Generator<[StoreKey, StoreValue]> {
    for (const entry of entries) {
      const [key, value] = objectArgument("an entry", entry);
      yield [key, this.#codec.encode(value)];
    }
  }

  #decode(key: StoreKey, bytes: Uint8Array | null): Value | null {
    return bytes === null ? null : this.#codec.decode(nameOf(key), bytes);
  }
}

limitArguments<TypedStore<unknown>>(TypedStore.prototype, {
  sync: { get: 1, getMany: 1, getVersioned: 1, setMany: 2, set: 3, increment: 3, cas: 4 },
  async: { getOrSet: 3 },
});

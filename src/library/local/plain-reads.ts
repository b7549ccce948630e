/**
 * The reads of plain values, with their hits and misses. Each tries the kernel first and then the engine.
 *
 * A batch runs in groups whose keys are hashed and prefetched together, so that their cache misses overlap. Each key is
 * still read on its own: a batch is not atomic.
 */

import type { Engine } from "./engine/engine.ts";
import { type Key, KeyStage } from "./engine/key.ts";
import type { KeyHash } from "./engine/key-hash.ts";
import { MISSING, type NoValue, readBytes, readInto, readText } from "./engine/operations.ts";
import type { Stripe } from "./engine/stripe.ts";
import { Target } from "./engine/target.ts";
import { DECLINED, GROUP_KEYS } from "./kernel/scratch.ts";
import type { PackedValues } from "./packed-values.ts";
import { type StoreCore, wrongType } from "./store-core.ts";
import type { StoreKey } from "./store-types.ts";

export type ValueReader<Value> = (stripe: Stripe, record: number) => Value | NoValue;

export class PlainReads {
  hits = 0;
  misses = 0;
  readonly #core: StoreCore;
  readonly #target = new Target();
  #group: KeyGroup | null = null;

  constructor(core: StoreCore) {
    this.#core = core;
  }

  /** The staging area for the keys of a batch. The first batch creates it. */
  get group(): KeyGroup {
    this.#group ??= new KeyGroup(this.#core.engine.context.hasher);
    return this.#group;
  }

  text(key: StoreKey): string | null {
    const { kernel } = this.#core.engine;
    const result = kernel === null ? DECLINED : kernel.read(key);
    if (kernel === null || result === DECLINED) return this.one(key, readText);
    return this.#countResult(result === MISSING ? MISSING : kernel.text(result));
  }

  bytes(key: StoreKey): Uint8Array | null {
    const { kernel } = this.#core.engine;
    const result = kernel === null ? DECLINED : kernel.read(key);
    if (kernel === null || result === DECLINED) return this.one(key, readBytes);
    return this.#countResult(result === MISSING ? MISSING : kernel.bytes(result));
  }

  into(key: StoreKey, bytes: Uint8Array): number {
    const { engine } = this.#core;
    const { kernel } = engine;
    let length = kernel === null ? DECLINED : kernel.read(key);
    if (kernel === null || length === DECLINED)
      length = engine.read(this.#core.key(key), readInto, this.#target.use(bytes, 0));
    else if (length >= 0) length = kernel.copyTo(length, bytes);
    if (length >= 0) this.hits++;
    else this.#countMiss(length as NoValue);
    return length;
  }

  /** Reads with the engine. Throws CREMA_WRONG_TYPE. */
  one<Value>(key: StoreKey, read: ValueReader<Value>): Value | null {
    return this.#countResult(this.#core.engine.read(this.#core.key(key), read, undefined));
  }

  many<Value>(keys: readonly StoreKey[], read: ValueReader<Value>): (Value | null)[] {
    const { engine } = this.#core;
    const { group } = this;
    const values: (Value | null)[] = [];
    while (values.length < keys.length) {
      const count = group.load(engine, keys, values.length);
      for (let at = 0; at < count; at++) {
        const value = engine.read(group.keys[at] as Key, read, undefined);
        values.push(this.#countResult(typeof value === "number" ? MISSING : value));
      }
    }
    return values;
  }

  packed(keys: readonly StoreKey[], into: PackedValues): void {
    const { engine } = this.#core;
    into.begin(keys.length);
    for (let first = 0; first < keys.length;)
      first += engine.kernel?.readPacked(keys, first, into) || this.#packGroup(engine, keys, first, into);
    const { lengths } = into;
    let misses = 0;
    for (let at = 0; at < lengths.length; at++) if (lengths[at] === MISSING) misses++;
    this.misses += misses;
    this.hits += lengths.length - misses;
  }

  /** Reads one group of keys with the engine into `into`. Returns the number of keys. */
  #packGroup(engine: Engine, keys: readonly StoreKey[], first: number, into: PackedValues): number {
    const { group } = this;
    const count = group.load(engine, keys, first);
    for (let at = 0; at < count;) {
      const { buffer, nextOffset } = into;
      const length = engine.read(group.keys[at] as Key, readInto, this.#target.use(buffer, nextOffset));
      // A value that did not fit is read again.
      if (length >= 0 && nextOffset + length > buffer.length) into.reserve(length);
      else into.commit(first + at++, Math.max(length, MISSING));
    }
    return count;
  }

  #countResult<Value>(result: Value | NoValue): Value | null {
    if (typeof result === "number") return this.#countMiss(result as NoValue);
    this.hits++;
    return result;
  }

  #countMiss(reason: NoValue): null {
    if (reason !== MISSING) throw wrongType("string");
    this.misses++;
    return null;
  }
}

/** Converts and prefetches the keys of a batch, a group at a time. */
class KeyGroup {
  /** The keys of the last {@link KeyGroup.load}. */
  readonly keys: Key[] = [];
  readonly #stages: readonly KeyStage[];
  readonly #records = new Int32Array(GROUP_KEYS);

  constructor(hasher: KeyHash) {
    this.#stages = Array.from({ length: GROUP_KEYS }, () => new KeyStage(hasher));
  }

  /** Converts and prefetches the keys from index `first` on, as many as fit a group. Returns how many. */
  load(engine: Engine, keys: readonly StoreKey[], first: number): number {
    const count = Math.min(GROUP_KEYS, keys.length - first);
    for (let at = 0; at < count; at++) this.keys[at] = (this.#stages[at] as KeyStage).load(keys[first + at]);
    engine.prefetch(this.keys, count, this.#records);
    return count;
  }
}

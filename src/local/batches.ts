/**
 * Runs many keys in groups. The keys of a group are hashed and prefetched together, so their cache misses overlap. Each
 * key is then read or written on its own: a batch is not atomic.
 */
import type { KeyHasher } from "../store/engine/key-hasher.ts";
import type { Engine } from "./engine/engine.ts";
import { type Key, KeyStage } from "./engine/key.ts";
import { useValue } from "./engine/operations.ts";
import type { Stripe } from "./engine/stripe.ts";
import { readValue } from "./engine/value-bytes.ts";
import type { PackedValues } from "./packed-values.ts";
import type { StoreKey } from "./store-types.ts";

/** About as many misses as a processor keeps in flight. */
export const GROUP_KEYS = 16;

export class KeyGroup {
  /** The keys of the last {@link KeyGroup.load}. */
  readonly keys: Key[] = [];
  readonly #stages: readonly KeyStage[];
  readonly #records = new Int32Array(GROUP_KEYS);

  constructor(hasher: KeyHasher) {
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

export function checkArray(name: string, value: unknown): void {
  if (!Array.isArray(value)) throw new TypeError(`${name} must be an array`);
}

/** Copies a value to the next place of `packed`, and returns its length. */
export function readPacked(stripe: Stripe, record: number, packed: PackedValues): number {
  const length = useValue(stripe, record);
  if (length < 0) return length;
  const offset = packed.reserve(length);
  readValue(stripe.memory, record, 0, length, packed.buffer, offset);
  return length;
}

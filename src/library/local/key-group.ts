/** Converts and prefetches the keys of a batch, a group at a time. */
import type { Engine } from "./engine/engine.ts";
import { type Key, KeyStage } from "./engine/key.ts";
import type { KeyHash } from "./engine/key-hash.ts";
import { GROUP_KEYS } from "./kernel/scratch.ts";
import type { StoreKey } from "./store-types.ts";

export class KeyGroup {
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

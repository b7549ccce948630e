/** Divides keys among owner-local stores. Directories depend on the result, so it must never change. */

import { checkedInteger } from "./arguments.ts";
import { KeyStage } from "./engine/key.ts";
import { KeyHash } from "./engine/key-hash.ts";
import { PARTS_MAX } from "./options.ts";
import type { StoreKey } from "./store-types.ts";

/** A public seed, unrelated to the secret one of each store's index. */
const stage = new KeyStage(new KeyHash([0x6372_656d, 0x7061_7274]));

/** Returns the part that owns a key, from 0 to `count - 1`. The result is the same in every thread, process and release. */
export function partOf(key: StoreKey, count: number): number {
  return (stage.load(key).hash >>> 0) % checkedInteger("count", count, 1, PARTS_MAX);
}

/** Divides keys among owner-local stores. Directories depend on the result, so it must never change. */

import { checkedInteger } from "./arguments.ts";
import { type Key, KeyStage } from "./engine/key.ts";
import { KeyHash } from "./engine/key-hash.ts";
import { checkedRouting, PARTS_MAX } from "./options.ts";
import type { Routing, StoreKey } from "./store-types.ts";

const OPENING_BRACE = 0x7b;
const CLOSING_BRACE = 0x7d;

/** A public seed, unrelated to the secret one of each store's index. */
const stage = new KeyStage(new KeyHash([0x6372_656d, 0x7061_7274]));

/** Returns the part that owns a key, from 0 to `count - 1`. The result is the same in every thread, process and release. */
export function partOf(key: StoreKey, count: number, routing: Routing = "key"): number {
  const staged = stage.load(key);
  const hash = checkedRouting(routing) === "key" ? staged.hash : sessionHash(staged);
  return (hash >>> 0) % checkedInteger("count", count, 1, PARTS_MAX);
}

/** Follows the rule for hash tags in Redis Cluster. */
function sessionHash({ hasher, view, offset, byteLength, hash }: Key): number {
  const keyEnd = offset + byteLength;
  let start = offset;
  while (start < keyEnd && view.getUint8(start++) !== OPENING_BRACE);
  let end = start;
  while (end < keyEnd && view.getUint8(end) !== CLOSING_BRACE) end++;
  return end === keyEnd || end === start ? hash : hasher.hash(view, start, end - start);
}

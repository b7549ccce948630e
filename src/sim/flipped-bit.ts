/** Bad memory: one bit of a stored value flips on one node. No workload uses that key, so only a comparison of replicas can notice. */
import type { ClusterNode } from "../control/node/cluster-node.ts";
import { assert } from "../foundation/base/assert.ts";
import type { CacheMachine } from "../storage/shard/cache-machine.ts";

export const FRAGILE_KEY = "fragile";
export const INTACT_VALUE = "1000731942";

const damagedNodes = new WeakSet<ClusterNode>();

/** Flips `bit` in the last byte of the value that `node` holds for {@link FRAGILE_KEY}. Its version and the log stay as they are. */
export function flipBit(node: ClusterNode, bit = 0): void {
  const keys = node.shards.machine(node.router.shardOf(FRAGILE_KEY))?.cache.merger.keys;
  const entry = keys?.get(FRAGILE_KEY);
  const value = entry?.value;
  assert(
    keys !== undefined && entry !== undefined && typeof value === "string",
    "the node holds the fragile key",
  );
  const last = String.fromCharCode(value.charCodeAt(value.length - 1) ^ (1 << bit));
  keys.replace(FRAGILE_KEY, entry, value.slice(0, -1) + last, entry.version);
  damagedNodes.add(node);
}

/** Whether a bit has ever flipped on `node`. */
export function hasBadMemory(node: ClusterNode): boolean {
  return damagedNodes.has(node);
}

/** Whether `cache` holds a damaged value now. */
export function holdsFlippedBit(cache: CacheMachine): boolean {
  const value = cache.merger.keys.get(FRAGILE_KEY)?.value;
  return typeof value === "string" && !value.endsWith(INTACT_VALUE);
}

/**
 * Which commands a shard refuses because their sender has routed them by an earlier layout. It refuses all of them, whatever their
 * keys, so that none overtakes an earlier command that the sender has to send again.
 */

import { guardedKeyOf } from "../../../foundation/base/computed-keys.ts";
import { type ShardId, shardId } from "../../../foundation/base/ids.ts";
import type { ShardMap } from "../../../foundation/sharding/shard-map.ts";
import { countAtBirth } from "../../../foundation/sharding/shard-tree.ts";
import type { LogOp } from "../log-op.ts";
import { ANY_SHARD_COUNT, type Session } from "../sessions/session.ts";
import type { ShardState } from "../shard-state.ts";

/** Operations that finish work begun on this shard, and mean the same with any number of shards. */
const UNROUTED: ReadonlySet<LogOp["type"]> = new Set([
  "begin-copy",
  "close-session",
  "copy-batch",
  "decide",
  "end",
  "end-waits",
  "follow-split",
  "forget",
  "merge",
  "open-session",
  "take-digest",
]);

/** Whether the sender has chosen the shard of `op` by the number of shards. */
export function isRouted(op: LogOp): boolean {
  return op.type === "stage" ? op.keepMs > 0 : !UNROUTED.has(op.type);
}

/** A retired shard has handed over its keys, locks and blocked clients, so nothing may change them, not even its own leader. */
export function isRefusedWhenRetired(op: LogOp): boolean {
  return op.type === "end-waits" || (isRouted(op) && op.type !== "record-changes");
}

/**
 * Returns `former` or its descendant that owns `key`, and `former` if none does. A load guard follows its key, although its name does not
 * always hash to the same shard. With a `formerCount` of 1, every shard counts as a descendant. A shard that a merge has ended stands for its parent.
 */
export function ownerAfterSplit(map: ShardMap, former: ShardId, key: string, formerCount = 0): ShardId {
  if (formerCount === 1) return map.shardOf(guardedKeyOf(key) ?? key);
  const shard = shardId(former % map.count);
  const modulus = countAtBirth(shard, map.layout.foundingShards ?? map.count);
  const guarded = guardedKeyOf(key);
  const ofGuarded = guarded === null ? null : map.shardOf(guarded);
  if (ofGuarded !== null && ofGuarded % modulus === shard) return ofGuarded;
  const owner = map.shardOf(key);
  return owner % modulus === shard ? owner : shard;
}

/** Returns `shard` or its direct child that owns `key`, after a split from `formerCount` shards to those of `map`. */
export function directOwnerAfterSplit(
  map: ShardMap,
  shard: ShardId,
  formerCount: number,
  key: string,
): ShardId {
  const owner = ownerAfterSplit(map, shard, key);
  for (let count = 2 * formerCount; count <= map.count; count *= 2)
    if (owner % count !== shard) return owner % (count / 2) === shard ? shardId(owner % count) : shard;
  return shard;
}

/** Whether `op` is a flush that must reach all shards. With crc16, a client that cannot follow splits knows only one shard. */
export function concernsAllShards(shard: ShardState, session: Session, op: LogOp): boolean {
  const isClearing = op.type === "clear" || op.type === "clear-all" || op.type === "clear-database";
  const isRelayed = session.layoutVersion === ANY_SHARD_COUNT && shard.splitCount > 0;
  return isClearing && isRelayed && shard.fence?.map.hashName === "crc16";
}

export function isStale(shard: ShardState, { layoutVersion }: Session, op: LogOp): boolean {
  return layoutVersion < shard.layoutVersion && layoutVersion !== ANY_SHARD_COUNT && isRouted(op);
}

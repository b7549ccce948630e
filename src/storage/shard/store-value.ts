/** Gives a key a value, whether or not it exists. */

import type { Entry } from "../store/keyspace.ts";
import { OUTSIDE_HEAP_BYTES_MIN, overheadOf } from "../store/memory-cost.ts";
import type { StoredValue, StringValue } from "../store/value-table.ts";
import { type ErrorReply, FAULTS } from "./reply.ts";
import type { ShardState } from "./shard-state.ts";

/** Why `key` cannot get a value of `bytes` that the command computes itself; null if it can. `entry` as in {@link store}. */
export function refusalOfValue(
  shard: ShardState,
  key: string,
  entry: Entry | undefined,
  bytes: number,
): ErrorReply | null {
  if (entry !== undefined) return shard.entryMeter.refusalOfGrowth(bytes - entry.valueBytes, 0);
  if (shard.full) return FAULTS["shard-full"];
  return shard.entryMeter.refusalOfGrowth(key.length + bytes + overheadOf(shard.costs, key), 1);
}

/** As {@link store}, for a string that the command carries. */
export function storeCarried(
  shard: ShardState,
  key: string,
  entry: Entry | undefined,
  value: StringValue,
): Entry {
  // A dry run and a trial apply the same operation again, so later edits must not reach its value.
  if (typeof value !== "string") return store(shard, key, entry, value.copy());
  const stored = store(shard, key, entry, value);
  if (value.length >= OUTSIDE_HEAP_BYTES_MIN && !shard.entryMeter.isInScript)
    shard.keyspace.markOffHeap(stored);
  return stored;
}

/** `entry` is what `shard.live(key)` returned. The caller has checked that a new key fits. `event` and `isLocal` as in `ShardState.insert`. */
export function store(
  shard: ShardState,
  key: string,
  entry: Entry | undefined,
  value: StoredValue,
  event?: string,
  isLocal = false,
): Entry {
  if (entry === undefined) return shard.insert(key, value, event, isLocal);
  shard.replace(key, entry, value, event, isLocal);
  return entry;
}

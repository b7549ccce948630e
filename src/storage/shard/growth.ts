/**
 * What a command would add to a shard, for a node that may not grow. This is judged by the current state,
 * before the command is proposed, so a refused command never enters the log.
 */

import { overheadOf } from "../store/memory-cost.ts";
import type { MadeValue } from "./execution/shard-command.ts";
import type { ShardState } from "./shard-state.ts";
import { stringBytesMax } from "./string-values.ts";

/** Accounted bytes and keys; `bytes` may be negative. */
export interface Growth {
  readonly bytes: number;
  readonly entries: number;
}

export const NO_GROWTH: Growth = Object.freeze({ bytes: 0, entries: 0 });

/** For commands that only remove, move or read. */
export function neverGrows(): Growth {
  return NO_GROWTH;
}

/** The growth if `key` gets a value of `bytesAfter`. */
export function growthOfValue(shard: ShardState, key: string, bytesAfter: number): Growth {
  const entry = shard.keyspace.get(key);
  if (entry !== undefined) return { bytes: bytesAfter - entry.valueBytes, entries: 0 };
  return { bytes: key.length + bytesAfter + overheadOf(shard.costs, key), entries: 1 };
}

export function valueBytes(shard: ShardState, key: string): number {
  const entry = shard.keyspace.get(key);
  return entry === undefined ? 0 : entry.valueBytes;
}

/** The length of the string at `key`; 0 if it has none. */
export function stringBytes(shard: ShardState, key: string): number {
  const entry = shard.keyspace.get(key);
  return entry?.isString === true ? entry.valueBytes : 0;
}

/** Digits of a 64-bit integer or a double: close enough for counters. */
const NUMBER_BYTES = 24;

export function growthOfNumber(shard: ShardState, key: string): Growth {
  return shard.keyspace.has(key) ? NO_GROWTH : growthOfValue(shard, key, NUMBER_BYTES);
}

/** The string of `key` after a write to a part of it that ends at byte `end`. */
export function grownString(shard: ShardState, key: string, end: number): MadeValue {
  return { key, bytes: Math.max(valueBytes(shard, key), Math.min(end, stringBytesMax(shard))) };
}

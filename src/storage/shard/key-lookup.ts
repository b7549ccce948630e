/**
 * How a query sees a key: present, absent, or present only until its expiry is committed.
 */

import type { ArgumentBytes } from "../../foundation/base/argument-bytes.ts";
import { listFor } from "../../foundation/base/short-list.ts";
import {
  dueHashOf,
  type Entry,
  type ExpiryItem,
  hasEnded,
  type Keyspace,
  NEVER_MS,
  type StringSink,
} from "../store/keyspace.ts";
import { EXPIRED_FIRST_MAX, ExpiredFirst } from "./expired-first.ts";
import { EXPIRED_FIELDS } from "./field-expiry.ts";
import type { ShardState } from "./shard-state.ts";

/**
 * Whether `entry` has expired for a query at `nowMs`; null means machine time. If the asker's clock is behind
 * machine time, machine time counts, because expired keys never return.
 */
export function isExpired(shard: ShardState, entry: Entry, nowMs: number | null): boolean {
  return hasEnded(shard.keyspace, entry, askedAtMs(shard, nowMs));
}

/** The removal to commit for a key that exists at machine time, and has expired or lost fields by `nowMs`. */
export function expiryItemOf(shard: ShardState, key: string, entry: Entry, nowMs: number | null): ExpiryItem {
  const expiresAtMs = shard.keyspace.expiryOf(entry);
  return { key, expiresAtMs: expiresAtMs <= askedAtMs(shard, nowMs) ? expiresAtMs : EXPIRED_FIELDS };
}

/** Whether a field of the key expires after machine time, and by `nowMs`. */
function losesFields({ keyspace, machineTimeMs }: ShardState, entry: Entry, nowMs: number): boolean {
  const hash = dueHashOf(keyspace, entry, nowMs);
  return hash !== null && hash.countDue(nowMs) > hash.countDue(machineTimeMs);
}

/** The time a query is answered for. */
export function askedAtMs(shard: ShardState, nowMs: number | null): number {
  return nowMs !== null && nowMs > shard.machineTimeMs ? nowMs : shard.machineTimeMs;
}

/** How long `entry` lives on for somebody who asks at `nowMs`; -1 without expiry. */
export function remainingMs(shard: ShardState, entry: Entry, nowMs: number | null): number {
  const expiresAtMs = shard.keyspace.expiryOf(entry);
  return expiresAtMs === NEVER_MS ? -1 : expiresAtMs - askedAtMs(shard, nowMs);
}

/**
 * Looks `key` up without counting. A key that has expired at machine time is absent. One that has expired at
 * `nowMs`, or has lost a field by then, needs a committed entry first.
 */
export function peek(shard: ShardState, key: string, nowMs: number | null): Entry | undefined | ExpiredFirst {
  const entry = shard.keyspace.get(key);
  if (entry === undefined) return undefined;
  if (nowMs === null) return hasEnded(shard.keyspace, entry, shard.machineTimeMs) ? undefined : entry;
  if (!(isExpired(shard, entry, nowMs) || losesFields(shard, entry, nowMs))) return entry;
  if (isExpired(shard, entry, null)) return undefined;
  return new ExpiredFirst([expiryItemOf(shard, key, entry, nowMs)]);
}

/** Looks `key` up and counts a hit or a miss. */
export function lookUp(
  shard: ShardState,
  key: string,
  nowMs: number | null,
): Entry | undefined | ExpiredFirst {
  const found = peek(shard, key, nowMs);
  if (found === undefined) shard.misses++;
  else if (!(found instanceof ExpiredFirst)) used(shard, found);
  return found;
}

/** The output to which a read by bytes appends one value for each key. */
export interface LocalStringSink extends StringSink {
  /** The size of the output in bytes. */
  readonly length: number;
  null(): void;
}

/** The most that a read of several keys may append. A larger reply needs the limits and the backpressure of a query. */
const COPIED_REPLY_BYTES_MAX = 256 * 1024;

/**
 * Copies the strings whose keys are the arguments of `args` to `to`, and counts hits and misses. Returns false for a collection, for a key that
 * has expired by `nowMs` or by machine time, and for too many bytes. Nothing is counted then, and the caller must discard what was copied.
 */
export function readStrings(
  shard: ShardState,
  args: ArgumentBytes,
  nowMs: number,
  to: LocalStringSink,
): boolean {
  const { view, starts, lengths, count } = args;
  const record = shard.keyspace.byBytes;
  const timeMs = askedAtMs(shard, nowMs);
  const lengthMax = count === 2 ? Number.POSITIVE_INFINITY : to.length + COPIED_REPLY_BYTES_MAX;
  let hits = 0;
  for (let index = 1; index < count; index++) {
    const start = starts[index] as number;
    const length = lengths[index] as number;
    if (!record.select(record.hashOf(view, start, length), view, start, length)) to.null();
    else if (record.expiresAtMs <= timeMs || !record.readString(to) || to.length > lengthMax) return false;
    else {
      hits++;
      shard.touch(record);
    }
  }
  shard.hits += hits;
  shard.misses += count - 1 - hits;
  return true;
}

/** Looks several keys up without counting. */
export function peekMany(
  shard: ShardState,
  keys: readonly string[],
  nowMs: number | null,
): (Entry | undefined)[] | ExpiredFirst {
  const found = listFor<Entry | undefined>(keys.length);
  for (let at = 0; at < keys.length; at++) {
    const entry = peek(shard, keys[at] as string, nowMs);
    if (entry instanceof ExpiredFirst) return expiredAmong(shard, keys.slice(at), nowMs);
    found[at] = entry;
  }
  return found;
}

function expiredAmong(shard: ShardState, keys: readonly string[], nowMs: number | null): ExpiredFirst {
  const expired = new Map<string, number>();
  for (const key of keys) {
    const entry = peek(shard, key, nowMs);
    if (entry instanceof ExpiredFirst)
      for (const item of entry.items) expired.set(item.key, item.expiresAtMs);
    if (expired.size >= EXPIRED_FIRST_MAX) break;
  }
  return new ExpiredFirst([...expired].map(([key, expiresAtMs]) => ({ key, expiresAtMs })));
}

/** Looks several keys up and counts. */
export function lookUpMany(
  shard: ShardState,
  keys: readonly string[],
  nowMs: number | null,
): (Entry | undefined)[] | ExpiredFirst {
  const found = peekMany(shard, keys, nowMs);
  if (found instanceof ExpiredFirst) return found;
  for (const entry of found) {
    if (entry === undefined) shard.misses++;
    else used(shard, entry);
  }
  return found;
}

function used(shard: ShardState, entry: Entry): void {
  shard.hits++;
  shard.touch(entry);
}

/** Machine time; 0: never, or there is no `entry`. */
export function watchedExpiryOf(keyspace: Keyspace, entry: Entry | undefined): number {
  const expiresAtMs = entry === undefined ? NEVER_MS : keyspace.expiryOf(entry);
  return expiresAtMs === NEVER_MS ? 0 : expiresAtMs;
}

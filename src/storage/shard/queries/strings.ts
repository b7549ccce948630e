/** Queries that read string values. */

import { readKey, readKeys, writeKey, writeKeys } from "../../../foundation/base/field-codec.ts";
import {
  COMMAND_COPIED_BYTES_MAX,
  COPIED_BYTES_MAX,
  SCRIPT_DATA_BYTES_MAX,
  SCRIPT_MEMORY_BYTES_MAX,
  VALUE_BYTES_MAX,
} from "../../../foundation/base/limits.ts";
import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import type { Entry } from "../../store/keyspace.ts";
import { OUTSIDE_HEAP_BYTES_MIN } from "../../store/memory-cost.ts";
import type { StringValue } from "../../store/value-table.ts";
import { ExpiredFirst } from "../expired-first.ts";
import { lookUp, lookUpMany, remainingMs } from "../key-lookup.ts";
import type { QuerySpec } from "../query-spec.ts";
import { type ErrorReply, FAULTS } from "../reply.ts";
import type { ShardState } from "../shard-state.ts";
import { isUnreadable, longStringReply, stringReply } from "../string-values.ts";

/** Reply: the value, null if the key is absent, or an error if it is not a string. */
export interface GetQuery {
  readonly type: "get";
  readonly key: string;
}

export const getQuery: QuerySpec<GetQuery> = {
  type: "get",
  tag: 1,
  uses: true,
  isPredictable: true,
  write: (writer, { key }) => writeKey(writer, key),
  read: (reader) => ({ type: "get", key: readKey(reader) }),
  carry: ({ key }, payload) => payload.key(key),
  answer({ shard }, { key }, nowMs) {
    const entry = lookUp(shard, key, nowMs);
    if (entry === undefined) return null;
    if (entry instanceof ExpiredFirst) return entry;
    return stringReply(shard, key, entry);
  },
};

/** Reply: an array in the order of `keys`: strings, and null for a key that is absent or not a string. */
export interface GetManyQuery {
  readonly type: "get-many";
  readonly keys: readonly string[];
}

export const getManyQuery: QuerySpec<GetManyQuery> = {
  type: "get-many",
  tag: 3,
  uses: true,
  isPredictable: true,
  write: (writer, { keys }) => writeKeys(writer, keys),
  read: (reader) => ({ type: "get-many", keys: readKeys(reader) }),
  carry({ keys }, payload) {
    for (const key of keys) payload.key(key);
  },
  answer({ shard }, { keys }, nowMs) {
    const entries = lookUpMany(shard, keys, nowMs);
    if (entries instanceof ExpiredFirst) return entries;
    if (keys.length * OUTSIDE_HEAP_BYTES_MIN > COMMAND_COPIED_BYTES_MAX && copiesTooMuch(shard, entries))
      return FAULTS["value-too-large"];
    const values = entries.map((entry, at) =>
      entry?.isString === true ? stringReply(shard, keys[at] as string, entry) : null,
    );
    return values.find(isUnreadable) ?? values;
  },
};

/**
 * Whether reading `entries` would copy too much. A long string is copied once, however often it is named, and one of a megabyte never. Long
 * ones are refused only where the reply would exceed the limit of its connection or its script afterwards.
 */
function copiesTooMuch(shard: ShardState, entries: readonly (Entry | undefined)[]): boolean {
  const counted = new Set<number>();
  let shortBytes = 0;
  let longBytes = 0;
  for (const entry of entries) {
    if (entry?.isString !== true) continue;
    const { valueBytes, createdRevision } = entry;
    if (valueBytes <= COPIED_BYTES_MAX) shortBytes += valueBytes;
    else if (valueBytes < OUTSIDE_HEAP_BYTES_MIN && !counted.has(createdRevision)) {
      counted.add(createdRevision);
      longBytes += valueBytes;
    }
  }
  if (shortBytes > COMMAND_COPIED_BYTES_MAX) return true;
  if (!shard.entry.isApplying) return longBytes > COMMAND_COPIED_BYTES_MAX;
  return (
    longBytes > SCRIPT_MEMORY_BYTES_MAX + SCRIPT_DATA_BYTES_MAX &&
    shard.entry.allows(STORED_SINCE.countedLongReads)
  );
}

/** Reply: [value or null when it is not a string, version, remaining milliseconds or -1], or null. */
export interface GetVersionedQuery {
  readonly type: "get-versioned";
  readonly key: string;
}

export const getVersionedQuery: QuerySpec<GetVersionedQuery> = {
  type: "get-versioned",
  tag: 2,
  uses: true,
  write: (writer, { key }) => writeKey(writer, key),
  read: (reader) => ({ type: "get-versioned", key: readKey(reader) }),
  carry: ({ key }, payload) => payload.key(key),
  answer({ shard }, { key }, nowMs) {
    const entry = lookUp(shard, key, nowMs);
    if (entry === undefined) return null;
    if (entry instanceof ExpiredFirst) return entry;
    const value = entry.isString ? stringReply(shard, key, entry) : null;
    return isUnreadable(value) ? value : [value, entry.version, remainingMs(shard, entry, nowMs)];
  },
};

/** Reply: bytes `first` .. `last` (both included, negative from the end) as Redis GETRANGE. */
export interface GetRangeQuery {
  readonly type: "get-range";
  readonly key: string;
  readonly first: number;
  readonly last: number;
}

export const getRangeQuery: QuerySpec<GetRangeQuery> = {
  type: "get-range",
  tag: 6,
  uses: true,
  isPredictable: true,
  write(writer, { key, first, last }) {
    writeKey(writer, key);
    writer.signed(first);
    writer.signed(last);
  },
  read(reader) {
    return { type: "get-range", key: readKey(reader), first: reader.signed(), last: reader.signed() };
  },
  carry: ({ key }, payload) => payload.key(key),
  answer({ shard }, query, nowMs) {
    const entry = lookUp(shard, query.key, nowMs);
    if (entry === undefined) return "";
    if (entry instanceof ExpiredFirst) return entry;
    return entry.isString ? byteRange(shard, entry, query) : FAULTS["wrong-type"];
  },
};

/** Reply: as that of `get-versioned`, with a range for the value, and then the length of the whole string. Needs `STORED_SINCE.wholeLongStrings`. */
export interface GetVersionedRangeQuery extends Omit<GetRangeQuery, "type"> {
  readonly type: "get-versioned-range";
}

export const getVersionedRangeQuery: QuerySpec<GetVersionedRangeQuery> = {
  type: "get-versioned-range",
  tag: 197,
  uses: true,
  write: (writer, query) => getRangeQuery.write(writer, { ...query, type: "get-range" }),
  read: (reader) => ({ ...getRangeQuery.read(reader), type: "get-versioned-range" }),
  carry: ({ key }, payload) => payload.key(key),
  answer({ shard }, query, nowMs) {
    const entry = lookUp(shard, query.key, nowMs);
    if (entry === undefined) return null;
    if (entry instanceof ExpiredFirst) return entry;
    const [value, length] = entry.isString ? [byteRange(shard, entry, query), entry.valueBytes] : [null, 0];
    return isUnreadable(value) ? value : [value, entry.version, remainingMs(shard, entry, nowMs), length];
  },
};

/** Redis GETRANGE: both ends included, negative ones count from the end. */
function byteRange(
  shard: ShardState,
  entry: Entry,
  { key, first, last }: Omit<GetRangeQuery, "type">,
): string | ErrorReply {
  const value = entry.value as StringValue;
  if (first < 0 && last < 0 && first > last) return "";
  const start = first < 0 ? Math.max(0, value.length + first) : first;
  const end = last < 0 ? Math.max(0, value.length + last) : Math.min(last, value.length - 1);
  if (end - start >= VALUE_BYTES_MAX)
    return longStringReply(shard, { key, version: entry.version, start, length: end + 1 - start });
  return start > end ? "" : value.slice(start, end + 1);
}

/** Reply: length in bytes, 0 when absent. */
export interface LengthQuery {
  readonly type: "length";
  readonly key: string;
}

export const lengthQuery: QuerySpec<LengthQuery> = {
  type: "length",
  tag: 5,
  uses: true,
  isPredictable: true,
  write: (writer, { key }) => writeKey(writer, key),
  read: (reader) => ({ type: "length", key: readKey(reader) }),
  carry: ({ key }, payload) => payload.key(key),
  answer({ shard }, { key }, nowMs) {
    const entry = lookUp(shard, key, nowMs);
    if (entry === undefined) return 0;
    if (entry instanceof ExpiredFirst) return entry;
    return entry.isString ? entry.valueBytes : FAULTS["wrong-type"];
  },
};

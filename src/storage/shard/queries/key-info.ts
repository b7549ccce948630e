/** Queries about the existence, expiry and type of keys. */

import { readKey, readKeys, writeKey, writeKeys } from "../../../foundation/base/field-codec.ts";
import { NO_MOMENT } from "../../store/clock-marks.ts";
import { kindOf } from "../../store/value-table.ts";
import { ExpiredFirst } from "../expired-first.ts";
import { lookUpMany, peek, remainingMs } from "../key-lookup.ts";
import type { QuerySpec } from "../query-spec.ts";

/** Reply: how many of `keys` exist, each mention counted. */
export interface ExistsQuery {
  readonly type: "exists";
  readonly keys: readonly string[];
}

export const existsQuery: QuerySpec<ExistsQuery> = {
  type: "exists",
  tag: 4,
  uses: true,
  isPredictable: true,
  write: (writer, { keys }) => writeKeys(writer, keys),
  read: (reader) => ({ type: "exists", keys: readKeys(reader) }),
  carry({ keys }, payload) {
    for (const key of keys) payload.key(key);
  },
  answer({ shard }, { keys }, nowMs) {
    const entries = lookUpMany(shard, keys, nowMs);
    if (entries instanceof ExpiredFirst) return entries;
    return entries.reduce((count, entry) => (entry === undefined ? count : count + 1), 0);
  },
};

/** Reply: remaining milliseconds, -1 without expiry, -2 when absent. */
export interface TtlQuery {
  readonly type: "ttl";
  readonly key: string;
}

export const ttlQuery: QuerySpec<TtlQuery> = {
  type: "ttl",
  tag: 7,
  uses: false,
  write: (writer, { key }) => writeKey(writer, key),
  read: (reader) => ({ type: "ttl", key: readKey(reader) }),
  carry: ({ key }, payload) => payload.key(key),
  answer({ shard }, { key }, nowMs) {
    const entry = peek(shard, key, nowMs);
    if (entry === undefined) return -2;
    return entry instanceof ExpiredFirst ? entry : remainingMs(shard, entry, nowMs);
  },
};

/**
 * Reply: [when the key expires in milliseconds since 1970]; or what `ttl` answers, if that is not known or there is no expiry.
 * Needs `STORED_SINCE.wallClockExpiry`.
 */
export interface ExpiryQuery {
  readonly type: "expiry";
  readonly key: string;
}

export const expiryQuery: QuerySpec<ExpiryQuery> = {
  type: "expiry",
  tag: 90,
  uses: false,
  write: (writer, { key }) => writeKey(writer, key),
  read: (reader) => ({ type: "expiry", key: readKey(reader) }),
  carry: ({ key }, payload) => payload.key(key),
  answer({ shard }, { key }, nowMs) {
    const entry = peek(shard, key, nowMs);
    if (entry === undefined) return -2;
    if (entry instanceof ExpiredFirst) return entry;
    const momentMs = shard.keyspace.momentOf(entry);
    return momentMs === NO_MOMENT ? remainingMs(shard, entry, nowMs) : [momentMs];
  },
};

/** Reply: the type name of the key's value, or "none". */
export interface TypeOfQuery {
  readonly type: "type-of";
  readonly key: string;
}

export const typeOfQuery: QuerySpec<TypeOfQuery> = {
  type: "type-of",
  tag: 8,
  uses: false,
  write: (writer, { key }) => writeKey(writer, key),
  read: (reader) => ({ type: "type-of", key: readKey(reader) }),
  carry: ({ key }, payload) => payload.key(key),
  answer({ shard }, { key }, nowMs) {
    const entry = peek(shard, key, nowMs);
    if (entry === undefined) return "none";
    if (entry instanceof ExpiredFirst) return entry;
    return entry.isString ? "string" : kindOf(entry.value).name;
  },
};

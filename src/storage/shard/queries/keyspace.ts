/** Queries about all keys of a shard: counts, listings and statistics. */

import { DATABASES } from "../../../foundation/base/databases.ts";
import { countLiving } from "../../store/keyspace.ts";
import type { QuerySpec } from "../query-spec.ts";
import { answerCount, answerKeys, answerRandomKey, answerScan, countPrice } from "./key-listing.ts";

/** Reply: number of keys. */
export interface CountQuery {
  readonly type: "count";
}

export const countQuery: QuerySpec<CountQuery> = {
  type: "count",
  tag: 9,
  uses: false,
  write: () => {},
  read: () => ({ type: "count" }),
  carry: () => {},
  price: countPrice,
  answer: ({ shard }, _query, nowMs) => answerCount(shard, nowMs),
};

/** Reply: the number of keys in each database, from 0 on. */
export interface KeyCountsQuery {
  readonly type: "key-counts";
}

export const keyCountsQuery: QuerySpec<KeyCountsQuery> = {
  type: "key-counts",
  tag: 36,
  uses: false,
  write: () => {},
  read: () => ({ type: "key-counts" }),
  carry: () => {},
  price: countPrice,
  answer: ({ shard: { keyspace, machineTimeMs } }) =>
    Array.from({ length: DATABASES }, (_, database) => countLiving(keyspace, database, machineTimeMs)),
};

/** Reply: keys that match the glob `pattern`; at most `limit`. */
export interface KeysQuery {
  readonly type: "keys";
  readonly pattern: string;
  readonly limit: number;
}

export const keysQuery: QuerySpec<KeysQuery> = {
  type: "keys",
  tag: 10,
  uses: false,
  write(writer, { pattern, limit }) {
    writer.latin1(pattern);
    writer.varint(limit);
  },
  read: (reader) => ({ type: "keys", pattern: reader.latin1(), limit: reader.varint() }),
  carry: () => {},
  answer: ({ shard }, query, nowMs) => answerKeys(shard, query, nowMs),
};

/** Reply: a key, or null; `pick` is any integer >= 0 chosen by the caller. */
export interface RandomKeyQuery {
  readonly type: "random-key";
  readonly pick: number;
}

export const randomKeyQuery: QuerySpec<RandomKeyQuery> = {
  type: "random-key",
  tag: 12,
  uses: false,
  write: (writer, { pick }) => writer.varint(pick),
  read: (reader) => ({ type: "random-key", pick: reader.varint() }),
  carry: () => {},
  answer: ({ shard, cursors }, { pick }, nowMs) => answerRandomKey(shard, cursors, pick, nowMs),
};

/**
 * Reply: [next position, keys]. Positions are opaque; 0 starts and 0 ends a scan. A key that exists during
 * the whole scan is returned at least once. A scan ends whatever is written meanwhile. `count` is the number
 * of keys to look at, as in Redis SCAN COUNT.
 */
export interface ScanQuery {
  readonly type: "scan";
  readonly position: number;
  readonly count: number;
  readonly pattern: string | null;
  /** Returns only keys of this TYPE. Default: all keys. */
  readonly kind?: string;
}

/** Flag bits for the optional fields of an encoded scan. */
const WITH_PATTERN = 0b01;
const WITH_KIND = 0b10;

export const scanQuery: QuerySpec<ScanQuery> = {
  type: "scan",
  tag: 11,
  uses: false,
  write(writer, { position, count, pattern, kind }) {
    writer.varint(position);
    writer.varint(count);
    writer.u8((pattern === null ? 0 : WITH_PATTERN) | (kind === undefined ? 0 : WITH_KIND));
    if (pattern !== null) writer.latin1(pattern);
    if (kind !== undefined) writer.latin1(kind);
  },
  read(reader) {
    const position = reader.varint();
    const count = reader.varint();
    const flags = reader.u8();
    if (flags > (WITH_PATTERN | WITH_KIND)) reader.fail(`scan with flags ${flags}`);
    const pattern = (flags & WITH_PATTERN) === 0 ? null : reader.latin1();
    const scan = { type: "scan", position, count, pattern } as const;
    return (flags & WITH_KIND) === 0 ? scan : { ...scan, kind: reader.latin1() };
  },
  carry: () => {},
  answer: ({ shard, cursors }, query, nowMs) => answerScan(shard, cursors, query, nowMs),
};

/** Reply: [keys, bytes of keys and values, revision, sessions, accounted bytes]. */
export interface StatsQuery {
  readonly type: "stats";
}

export const statsQuery: QuerySpec<StatsQuery> = {
  type: "stats",
  tag: 13,
  uses: false,
  write: () => {},
  read: () => ({ type: "stats" }),
  carry: () => {},
  answer({ shard: { keyspace, revision, sessions, accountedBytes } }) {
    const bytes = keyspace.keyBytes + keyspace.valueBytes;
    return [keyspace.size, bytes, revision, sessions.size, accountedBytes];
  },
};

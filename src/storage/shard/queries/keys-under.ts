import { databaseOf } from "../../../foundation/base/databases.ts";
import { affordableOnce } from "../metering/prices.ts";
import type { QuerySpec } from "../query-spec.ts";
import { PAGE_KEYS, walk } from "./prefix-listings.ts";

/** The price of passing one key. */
const STEPS_PER_KEY = 6;

/**
 * Lists the keys of database 0 that begin with `prefix`, for a live map. The reply is [next position, end, keys], and the position 0 ends the
 * listing. It may name keys that have expired, or that an undecided transaction may create.
 */
export interface KeysUnderQuery {
  readonly type: "keys-under";
  readonly prefix: string;
  /** The position is 0 for the first page, and then comes from the last reply. */
  readonly position: number;
  /** Keys that were created after this revision are left out. It is 0 for the first page, whose reply has the shard's revision. */
  readonly end: number;
}

export const keysUnderQuery: QuerySpec<KeysUnderQuery> = {
  type: "keys-under",
  tag: 37,
  uses: false,
  // The query names the locked keys instead of waiting for them. The reads of their values wait.
  readsNoKey: true,
  write(writer, { prefix, position, end }) {
    writer.latin1(prefix);
    writer.varint(position);
    writer.varint(end);
  },
  read: (reader) => ({
    type: "keys-under",
    prefix: reader.latin1(),
    position: reader.varint(),
    end: reader.varint(),
  }),
  carry: ({ prefix }, payload) => payload.value(prefix),
  price: ({ keyspace }) => affordableOnce(Math.min(keyspace.size, PAGE_KEYS) * STEPS_PER_KEY),
  answer({ shard, cursors, isAlone }, { prefix, position, end: given }) {
    const end = position === 0 ? shard.revision : given;
    // Replicas differ in their listings, and a query in the log must be answered equally.
    const page = isAlone
      ? cursors.prefixes.page(shard, prefix, position, end)
      : walk(shard.keyspace, prefix, position, end);
    const keys = page.keys.map(({ key }) => key);
    if (position === 0)
      for (const key of shard.claimed.keys())
        if (key.startsWith(prefix) && databaseOf(key) === 0) keys.push(key);
    return [page.isLast ? 0 : page.position, end, keys];
  },
};

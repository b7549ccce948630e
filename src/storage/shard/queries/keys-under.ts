import { databaseOf } from "../../../foundation/base/databases.ts";
import { affordableOnce } from "../metering/prices.ts";
import type { QuerySpec } from "../query-spec.ts";

/** A page looks at this many keys, or at fewer if they have {@link PAGE_BYTES}. */
const PAGE_KEYS = 5_000;
const PAGE_BYTES = 1024 * 1024;
/** The price of passing one key. */
const STEPS_PER_KEY = 6;

/**
 * Lists the keys of database 0 that begin with `prefix`, without an index. The reply is [next position, end, keys], and the position 0 ends the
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
  answer({ shard }, { prefix, position: after, end: given }) {
    const end = after === 0 ? shard.revision : given;
    const isListed = (key: string): boolean => key.startsWith(prefix) && databaseOf(key) === 0;
    const keys = after === 0 ? [...shard.claimed.keys()].filter(isListed) : [];
    const cursor = shard.keyspace.cursor(after);
    for (let looked = 0, bytes = 0; looked < PAGE_KEYS && bytes < PAGE_BYTES; looked++) {
      if (!cursor.next() || cursor.entry.createdRevision > end) return [0, end, keys];
      bytes += cursor.key.length;
      if (isListed(cursor.key)) keys.push(cursor.key);
    }
    return [cursor.entry.createdRevision, end, keys];
  },
};

import { databaseOf, keyOf } from "../../../foundation/base/databases.ts";
import { readDatabase } from "../../../foundation/base/field-codec.ts";
import { entryBytes } from "../../store/memory-cost.ts";
import type { QuerySpec } from "../query-spec.ts";

/** A sample ends when its keys have this many bytes. */
const KEY_BYTES_MAX = 1024 * 1024;

/**
 * A uniform sample of the shard: it visits up to `count` keys of all databases from `position` on, and returns those of `database` that begin with
 * `prefix`. Reply: [next position as in `Keyspace.sample`, keys in the shard, keys visited, keys, their accounted bytes].
 */
export interface KeySampleQuery {
  readonly type: "key-sample";
  readonly database: number;
  readonly prefix: string;
  readonly position: number;
  readonly count: number;
}

export const keySampleQuery: QuerySpec<KeySampleQuery> = {
  type: "key-sample",
  tag: 111,
  uses: false,
  write(writer, { database, prefix, position, count }) {
    writer.u8(database);
    writer.latin1(prefix);
    writer.varint(position);
    writer.varint(count);
  },
  read: (reader) => ({
    type: "key-sample",
    database: readDatabase(reader),
    prefix: reader.latin1(),
    position: reader.varint(),
    count: reader.varint(),
  }),
  carry: () => {},
  answer({ shard: { keyspace, costs }, isAlone }, { database, prefix, position, count }) {
    // Replicas have different samples, so there is none in a log entry.
    if (isAlone !== true) return [-1, keyspace.size, 0, [], []];
    const keys: string[] = [];
    const sizes: number[] = [];
    let visited = 0;
    let keyBytes = 0;
    const next = keyspace.sample(position, (name, entry) => {
      if (visited >= count || keyBytes >= KEY_BYTES_MAX) return false;
      visited++;
      keyBytes += name.length;
      if (databaseOf(name) === database && keyOf(name).startsWith(prefix)) {
        keys.push(keyOf(name));
        sizes.push(entryBytes(costs, name, entry.valueBytes, entry.hasExpiry));
      }
      return true;
    });
    return [next, keyspace.size, visited, keys, sizes];
  },
};

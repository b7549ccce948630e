import { carryInvocation } from "../execution/command-codec.ts";
import { KeyFence } from "../placement/key-fence.ts";
import { readPlacement, type ShardPlacement, writePlacement } from "../placement/shard-placement.ts";
import type { QuerySpec } from "../query-spec.ts";

/**
 * Looks for a key that `placement` would not admit, among the next few thousand that were created after revision `after`. With the last
 * of them it also checks the keys of blocked clients. Reply: `[outcome, revision to continue after, key or null]`, where the outcome is
 * a {@link FOREIGN_KEY}.
 */
export interface ForeignKeyQuery {
  readonly type: "foreign-key";
  readonly placement: ShardPlacement;
  readonly after: number;
}

export const FOREIGN_KEY = Object.freeze({ none: 0, unfinished: 1, stored: 2, awaited: 3 });

const KEYS_MAX = 4_096;
const KEY_BYTES_MAX = 256 * 1024;

export const foreignKeyQuery: QuerySpec<ForeignKeyQuery> = {
  type: "foreign-key",
  tag: 150,
  uses: false,
  write(writer, { placement, after }) {
    writePlacement(writer, placement);
    writer.varint(after);
  },
  read: (reader) => ({ type: "foreign-key", placement: readPlacement(reader), after: reader.varint() }),
  carry: () => {},
  price: () => KEYS_MAX,
  answer({ shard }, { placement, after }) {
    const fence = new KeyFence(placement, shard.runner.hashModulo);
    let keys = 0;
    let bytes = 0;
    for (const cursor = shard.keyspace.cursor(after); cursor.next();) {
      const { key, entry } = cursor;
      if (!fence.admits(key)) return [FOREIGN_KEY.stored, after, key];
      bytes += key.length;
      if (++keys >= KEYS_MAX || bytes >= KEY_BYTES_MAX)
        return [FOREIGN_KEY.unfinished, entry.createdRevision, null];
    }
    const awaited: string[] = [];
    for (const { args } of shard.waits.records())
      carryInvocation(args, { key: (key) => awaited.push(key), value: () => {} }, shard.commands);
    const key = awaited.find((each) => !fence.admits(each));
    return key === undefined ? [FOREIGN_KEY.none, shard.revision, null] : [FOREIGN_KEY.awaited, after, key];
  },
};

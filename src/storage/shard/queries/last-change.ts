import { readKeys, writeKeys } from "../../../foundation/base/field-codec.ts";
import type { QuerySpec } from "../query-spec.ts";

/** Reply: the revision of the shard, and one after which none of `keys` has changed. @see last-changes.ts */
export interface LastChangeQuery {
  readonly type: "last-change";
  readonly keys: readonly string[];
}

export const lastChangeQuery: QuerySpec<LastChangeQuery> = {
  type: "last-change",
  tag: 33,
  uses: false,
  ignoresKeyLocks: true,
  write: (writer, { keys }) => writeKeys(writer, keys),
  read: (reader) => ({ type: "last-change", keys: readKeys(reader) }),
  carry({ keys }, payload) {
    for (const key of keys) payload.key(key);
  },
  answer: ({ shard, isAlone }, { keys }) => [
    shard.revision,
    // In a log entry, all replicas must give the same reply.
    isAlone ? shard.lastChanges.of(shard, keys) : shard.revision + 1,
  ],
};

import { readKey, writeKey } from "../../../foundation/base/field-codec.ts";
import type { QuerySpec } from "../query-spec.ts";

/** Reply: `[token, value or null]` of the first holder of a lock, or null if it has none. */
export interface LockHolderQuery {
  readonly type: "lock-holder";
  /** The lock's name in the lock table. */
  readonly name: string;
}

export const lockHolderQuery: QuerySpec<LockHolderQuery> = {
  type: "lock-holder",
  tag: 81,
  uses: false,
  ignoresKeyLocks: true,
  write: (writer, { name }) => writeKey(writer, name),
  read: (reader) => ({ type: "lock-holder", name: readKey(reader) }),
  carry: ({ name }, payload) => payload.key(name),
  answer({ shard }, { name }) {
    const holder = shard.locks.holderOf(name);
    return holder === undefined ? null : [holder.token, holder.value ?? null];
  },
};

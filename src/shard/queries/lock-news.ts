import type { LockNewsWanted } from "../locks/lock-table.ts";
import type { QuerySpec } from "../query-spec.ts";

/** Which waiters of an owner have got their locks. The leader holds the query for a while until there are some. Needs `SINCE.lockTable`. */
export interface LockNewsQuery extends LockNewsWanted {
  readonly type: "lock-news";
}

export const lockNewsQuery: QuerySpec<LockNewsQuery> = {
  type: "lock-news",
  tag: 80,
  uses: false,
  write(writer, { owner, afterToken, probe }) {
    writer.hex64(owner);
    writer.varint(afterToken);
    writer.varint(probe);
  },
  read: (reader) => ({
    type: "lock-news",
    owner: reader.bootNonce(),
    afterToken: reader.varint(),
    probe: reader.varint(),
  }),
  carry: () => {},
  answer: ({ shard }, query) => shard.locks.news(query),
};

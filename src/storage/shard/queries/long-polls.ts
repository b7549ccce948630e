/** Long-poll queries, which the leader answers when it has results for blocked clients or lock waiters. */

import type { NewsWanted } from "../blocking/wait-line.ts";
import type { LockNewsWanted } from "../locks/lock-table.ts";
import type { QuerySpec } from "../query-spec.ts";

/**
 * Which waiting calls of a node should be ended, because they have their answers, or because the shard does not know them. Reply: their tickets. The
 * leader holds the question until there are some, for a while.
 */
export interface WaitNewsQuery extends NewsWanted {
  readonly type: "wait-news";
}

export const waitNewsQuery: QuerySpec<WaitNewsQuery> = {
  type: "wait-news",
  tag: 30,
  uses: false,
  write(writer, { owner, oldest, ending }) {
    writer.hex64(owner);
    writer.varint(oldest);
    writer.varint(ending.length);
    for (const ticket of ending) writer.varint(ticket);
  },
  read(reader) {
    const owner = reader.bootNonce();
    const oldest = reader.varint();
    const ending: number[] = [];
    for (let left = reader.count(1); left > 0; left--) ending.push(reader.varint());
    return { type: "wait-news", owner, oldest, ending };
  },
  carry: () => {},
  answer: ({ shard }, query) => shard.waits.news(query),
};

/** Which waiters of an owner have got their locks. The leader holds the query for a while until there are some. */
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

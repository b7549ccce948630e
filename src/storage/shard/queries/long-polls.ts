/** Long-poll queries, which the leader answers when it has results for blocked clients or lock waiters. */

import { readKey, writeKey } from "../../../foundation/base/field-codec.ts";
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

/** Whether a lock may have another holder than the sender knows. Reply: `[1]` if so, and otherwise `[]`. Needs `SINCE.sharedRenewals`. */
export interface HolderNewsQuery {
  readonly type: "holder-news";
  /** The lock's name in the lock table. */
  readonly name: string;
  /** The token of the known holder, or 0 for none. */
  readonly token: number;
}

export const holderNewsQuery: QuerySpec<HolderNewsQuery> = {
  type: "holder-news",
  tag: 82,
  uses: false,
  write(writer, { name, token }) {
    writeKey(writer, name);
    writer.varint(token);
  },
  read: (reader) => ({ type: "holder-news", name: readKey(reader), token: reader.varint() }),
  carry: () => {},
  answer: ({ shard }, { name, token }) =>
    (shard.locks.holderOf(name)?.token ?? 0) !== token || shard.fence?.admits(name) === false ? [1] : [],
};

export type LongPoll = WaitNewsQuery | LockNewsQuery | HolderNewsQuery;

export function isLongPoll(query: { readonly type: string } | null): query is LongPoll {
  return query?.type === "wait-news" || query?.type === "lock-news" || query?.type === "holder-news";
}

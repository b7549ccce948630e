import type { QuerySpec } from "../query-spec.ts";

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
  answer({ shard: { keyspace, revision, sessions } }) {
    const bytes = keyspace.keyBytes + keyspace.valueBytes;
    return [keyspace.size, bytes, revision, sessions.size, keyspace.accountedBytes];
  },
};

import { ExpiredFirst } from "../expired-first.ts";
import { readKeys, writeKeys } from "../../base/field-codec.ts";
import { lookUpMany } from "../key-lookup.ts";
import type { QuerySpec } from "../query-spec.ts";

/** Reply: how many of `keys` exist, each mention counted. */
export interface ExistsQuery {
  readonly type: "exists";
  readonly keys: readonly string[];
}

export const existsQuery: QuerySpec<ExistsQuery> = {
  type: "exists",
  tag: 4,
  uses: true,
  write: (writer, { keys }) => writeKeys(writer, keys),
  read: (reader) => ({ type: "exists", keys: readKeys(reader) }),
  carry({ keys }, payload) {
    for (const key of keys) payload.key(key);
  },
  answer({ shard }, { keys }, nowMs) {
    const entries = lookUpMany(shard, keys, nowMs);
    if (entries instanceof ExpiredFirst) return entries;
    return entries.reduce((count, entry) => (entry === undefined ? count : count + 1), 0);
  },
};

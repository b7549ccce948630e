import { ExpiredFirst } from "../expired-first.ts";
import { readKeys, writeKeys } from "../../base/field-codec.ts";
import { lookUpMany } from "../key-lookup.ts";
import type { QuerySpec } from "../query-spec.ts";

/** Reply: an array in the order of `keys`: strings, and null for what is absent or no string. */
export interface GetManyQuery {
  readonly type: "get-many";
  readonly keys: readonly string[];
}

export const getManyQuery: QuerySpec<GetManyQuery> = {
  type: "get-many",
  tag: 3,
  uses: true,
  write: (writer, { keys }) => writeKeys(writer, keys),
  read: (reader) => ({ type: "get-many", keys: readKeys(reader) }),
  carry({ keys }, payload) {
    for (const key of keys) payload.key(key);
  },
  answer({ shard }, { keys }, nowMs) {
    const entries = lookUpMany(shard, keys, nowMs);
    if (entries instanceof ExpiredFirst) return entries;
    return entries.map((entry) => (typeof entry?.value === "string" ? entry.value : null));
  },
};

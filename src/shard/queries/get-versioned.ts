import { ExpiredFirst } from "../expired-first.ts";
import { readKey, writeKey } from "../../base/field-codec.ts";
import { lookUp, remainingMs } from "../key-lookup.ts";
import type { QuerySpec } from "../query-spec.ts";

/** Reply: [value or null when it is no string, version, remaining milliseconds or -1], or null. */
export interface GetVersionedQuery {
  readonly type: "get-versioned";
  readonly key: string;
}

export const getVersionedQuery: QuerySpec<GetVersionedQuery> = {
  type: "get-versioned",
  tag: 2,
  uses: true,
  write: (writer, { key }) => writeKey(writer, key),
  read: (reader) => ({ type: "get-versioned", key: readKey(reader) }),
  carry: ({ key }, payload) => payload.key(key),
  answer({ shard }, { key }, nowMs) {
    const entry = lookUp(shard, key, nowMs);
    if (entry === undefined) return null;
    if (entry instanceof ExpiredFirst) return entry;
    const { value } = entry;
    return [typeof value === "string" ? value : null, entry.version, remainingMs(shard, entry, nowMs)];
  },
};

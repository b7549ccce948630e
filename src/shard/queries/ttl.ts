import { ExpiredFirst } from "../expired-first.ts";
import { readKey, writeKey } from "../../base/field-codec.ts";
import { peek, remainingMs } from "../key-lookup.ts";
import type { QuerySpec } from "../query-spec.ts";

/** Reply: remaining milliseconds, -1 without expiry, -2 when absent. */
export interface TtlQuery {
  readonly type: "ttl";
  readonly key: string;
}

export const ttlQuery: QuerySpec<TtlQuery> = {
  type: "ttl",
  tag: 7,
  uses: false,
  write: (writer, { key }) => writeKey(writer, key),
  read: (reader) => ({ type: "ttl", key: readKey(reader) }),
  carry: ({ key }, payload) => payload.key(key),
  answer({ shard }, { key }, nowMs) {
    const entry = peek(shard, key, nowMs);
    if (entry === undefined) return -2;
    return entry instanceof ExpiredFirst ? entry : remainingMs(shard, entry, nowMs);
  },
};

import { ExpiredFirst } from "../expired-first.ts";
import { readKey, writeKey } from "../../base/field-codec.ts";
import { lookUp } from "../key-lookup.ts";
import type { QuerySpec } from "../query-spec.ts";
import { FAULTS } from "../reply.ts";

/** Reply: the value, null, or a fault when it is no string. */
export interface GetQuery {
  readonly type: "get";
  readonly key: string;
}

export const getQuery: QuerySpec<GetQuery> = {
  type: "get",
  tag: 1,
  uses: true,
  write: (writer, { key }) => writeKey(writer, key),
  read: (reader) => ({ type: "get", key: readKey(reader) }),
  carry: ({ key }, payload) => payload.key(key),
  answer({ shard }, { key }, nowMs) {
    const entry = lookUp(shard, key, nowMs);
    if (entry === undefined) return null;
    if (entry instanceof ExpiredFirst) return entry;
    const { value } = entry;
    return typeof value === "string" ? value : FAULTS["wrong-type"];
  },
};

import { ExpiredFirst } from "../expired-first.ts";
import { readKey, writeKey } from "../../base/field-codec.ts";
import { peek } from "../key-lookup.ts";
import type { QuerySpec } from "../query-spec.ts";
import { kindOf } from "../../store/value-table.ts";

/** Reply: the name of the kind of its value, or "none". */
export interface TypeOfQuery {
  readonly type: "type-of";
  readonly key: string;
}

export const typeOfQuery: QuerySpec<TypeOfQuery> = {
  type: "type-of",
  tag: 8,
  uses: false,
  write: (writer, { key }) => writeKey(writer, key),
  read: (reader) => ({ type: "type-of", key: readKey(reader) }),
  carry: ({ key }, payload) => payload.key(key),
  answer({ shard }, { key }, nowMs) {
    const entry = peek(shard, key, nowMs);
    if (entry === undefined) return "none";
    return entry instanceof ExpiredFirst ? entry : kindOf(entry.value).name;
  },
};

import { ExpiredFirst } from "../expired-first.ts";
import { readKey, writeKey } from "../../base/field-codec.ts";
import { lookUp } from "../key-lookup.ts";
import type { QuerySpec } from "../query-spec.ts";
import { FAULTS } from "../reply.ts";

/** Reply: length in bytes, 0 when absent. */
export interface LengthQuery {
  readonly type: "length";
  readonly key: string;
}

export const lengthQuery: QuerySpec<LengthQuery> = {
  type: "length",
  tag: 5,
  uses: true,
  write: (writer, { key }) => writeKey(writer, key),
  read: (reader) => ({ type: "length", key: readKey(reader) }),
  carry: ({ key }, payload) => payload.key(key),
  answer({ shard }, { key }, nowMs) {
    const entry = lookUp(shard, key, nowMs);
    if (entry === undefined) return 0;
    if (entry instanceof ExpiredFirst) return entry;
    const { value } = entry;
    return typeof value === "string" ? value.length : FAULTS["wrong-type"];
  },
};

import { ExpiredFirst } from "../expired-first.ts";
import { readKey, writeKey } from "../../base/field-codec.ts";
import { lookUp } from "../key-lookup.ts";
import type { QuerySpec } from "../query-spec.ts";
import { FAULTS } from "../reply.ts";

/** Reply: bytes `first` .. `last` (both included, negative from the end) as Redis GETRANGE. */
export interface GetRangeQuery {
  readonly type: "get-range";
  readonly key: string;
  readonly first: number;
  readonly last: number;
}

export const getRangeQuery: QuerySpec<GetRangeQuery> = {
  type: "get-range",
  tag: 6,
  uses: true,
  write(writer, { key, first, last }) {
    writeKey(writer, key);
    writer.signed(first);
    writer.signed(last);
  },
  read(reader) {
    return { type: "get-range", key: readKey(reader), first: reader.signed(), last: reader.signed() };
  },
  carry: ({ key }, payload) => payload.key(key),
  answer({ shard }, { key, first, last }, nowMs) {
    const entry = lookUp(shard, key, nowMs);
    if (entry === undefined) return "";
    if (entry instanceof ExpiredFirst) return entry;
    const { value } = entry;
    return typeof value === "string" ? byteRange(value, first, last) : FAULTS["wrong-type"];
  },
};

/** Redis GETRANGE: both ends included, negative ones count from the end. */
function byteRange(value: string, first: number, last: number): string {
  if (first < 0 && last < 0 && first > last) return "";
  const start = first < 0 ? Math.max(0, value.length + first) : first;
  const end = last < 0 ? Math.max(0, value.length + last) : Math.min(last, value.length - 1);
  return start > end ? "" : value.slice(start, end + 1);
}

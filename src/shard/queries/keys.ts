import { answerKeys } from "./key-listing.ts";
import type { QuerySpec } from "../query-spec.ts";

/** Reply: keys that match the glob `pattern`; at most `limit`. */
export interface KeysQuery {
  readonly type: "keys";
  readonly pattern: string;
  readonly limit: number;
}

export const keysQuery: QuerySpec<KeysQuery> = {
  type: "keys",
  tag: 10,
  uses: false,
  write(writer, { pattern, limit }) {
    writer.latin1(pattern);
    writer.varint(limit);
  },
  read: (reader) => ({ type: "keys", pattern: reader.latin1(), limit: reader.varint() }),
  carry: () => {},
  answer: ({ shard }, query, nowMs) => answerKeys(shard, query, nowMs),
};

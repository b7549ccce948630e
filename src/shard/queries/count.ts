import { answerCount, countPrice } from "./key-listing.ts";
import type { QuerySpec } from "../query-spec.ts";

/** Reply: number of keys. */
export interface CountQuery {
  readonly type: "count";
}

export const countQuery: QuerySpec<CountQuery> = {
  type: "count",
  tag: 9,
  uses: false,
  write: () => {},
  read: () => ({ type: "count" }),
  carry: () => {},
  price: countPrice,
  answer: ({ shard }, _query, nowMs) => answerCount(shard, nowMs),
};

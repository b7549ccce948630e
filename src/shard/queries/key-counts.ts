import { DATABASES } from "../../base/databases.ts";
import { countPrice } from "./key-listing.ts";
import type { QuerySpec } from "../query-spec.ts";

/** Reply: the number of keys in each database, from 0 on. Needs `SINCE.databases`. */
export interface KeyCountsQuery {
  readonly type: "key-counts";
}

export const keyCountsQuery: QuerySpec<KeyCountsQuery> = {
  type: "key-counts",
  tag: 36,
  uses: false,
  write: () => {},
  read: () => ({ type: "key-counts" }),
  carry: () => {},
  price: countPrice,
  answer: ({ shard: { keyspace, machineTimeMs } }) =>
    Array.from({ length: DATABASES }, (_, database) => keyspace.countLiving(database, machineTimeMs)),
};

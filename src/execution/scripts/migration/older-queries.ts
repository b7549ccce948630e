import type { Query } from "../../../storage/shard/query.ts";

/** Returns the query that a script in an entry of cluster version 2 asks instead of `query`. Its price and its reply may differ. */
export function queryOfVersion2(query: Query): Query {
  if (query.type === "uncounted") return query.query;
  return query.type === "expiry" ? { type: "ttl", key: query.key } : query;
}

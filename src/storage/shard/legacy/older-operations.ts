/** The substitutes for queries that releases 0.1.0 and 0.2.0 do not know. */
import { SINCE, type VersionGate } from "../../../foundation/base/cluster-version.ts";
import type { Query } from "../query.ts";

/** Returns the query that a cluster below version 3 is asked instead of `query`. */
export function olderQuery(gate: VersionGate, query: Query): Query {
  switch (query.type) {
    case "uncounted":
      return query.query;
    case "expiry":
      return { type: "ttl", key: query.key };
    case "expiry-counts":
    case "key-counts":
      return { type: gate.allows(SINCE.databases) ? "key-counts" : "count" };
    default:
      return query;
  }
}

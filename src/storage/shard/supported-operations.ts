/**
 * Builds the queries and commands that have a substitute in an older cluster. It is separate from their declarations, so that clients need
 * not load the store.
 */
// @public
import { SINCE, type VersionGate } from "../../foundation/base/cluster-version.ts";
import { olderQuery } from "./legacy/older-operations.ts";
import type { LogOp } from "./log-op.ts";
import type { CountedQuery } from "./queries/uncounted.ts";
import type { Query } from "./query.ts";

/** Returns `query`, or the nearest one that all members know. The reply to that may contain less. */
export function supported(gate: VersionGate, query: Query): Query {
  return gate.allows(SINCE.inspectionQueries) ? query : olderQuery(gate, query);
}

/** Returns `query` without an effect on hits and misses, if the cluster version allows that. */
export function uncounted(gate: VersionGate, query: CountedQuery): Query {
  return supported(gate, { type: "uncounted", query });
}

/** Returns the command that empties one database of a shard, or all of them if `database` is null. */
export function clearing(gate: VersionGate, database: number | null): LogOp {
  if (!gate.allows(SINCE.clearAll)) return { type: "clear" };
  return database === null ? { type: "clear-all" } : { type: "clear-database", database };
}

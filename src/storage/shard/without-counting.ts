/** Builds `uncounted` queries. It is separate from their declaration, so that clients need not load the store. */
import { SINCE, type VersionGate } from "../../foundation/base/cluster-version.ts";
import type { CountedQuery, UncountedQuery } from "./queries/uncounted.ts";

/** `query` without an effect on hits and misses, if the cluster version allows that. */
export function uncounted(version: VersionGate, query: CountedQuery): CountedQuery | UncountedQuery {
  return version.allows(SINCE.inspectionQueries) ? { type: "uncounted", query } : query;
}

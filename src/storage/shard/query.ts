/**
 * Everything that can be asked of a shard without changing it. Each query is declared in a file of its own in `queries/`.
 */
// @public
import type * as all from "./queries/all-queries.ts";
import type { QueryOf } from "./query-spec.ts";

export type Query = QueryOf<(typeof all)[keyof typeof all]>;

export type { CountedQuery } from "./queries/uncounted.ts";
/** By which a question for the encoding of a value is answered. */
export { ENCODING_LIMITS, type EncodingLimits } from "./queries/value-encoding.ts";

/** Finds a query's declaration, by the query or by its first byte on the wire. */
import { assert } from "../../foundation/base/assert.ts";
import * as all from "./queries/all-queries.ts";
import type { Query } from "./query.ts";
import type { QuerySpec } from "./query-spec.ts";

/** Each declaration accepts only its own queries, so look it up by the query. */
export type AnyQuerySpec = QuerySpec<Query>;

const specs = Object.freeze(Object.values(all)) as readonly AnyQuerySpec[];

const byType = new Map<string, AnyQuerySpec>();
const byTag: (AnyQuerySpec | undefined)[] = [];
for (const spec of specs) {
  assert(!byType.has(spec.type), "a query is declared once", { type: spec.type });
  assert(byTag[spec.tag] === undefined, "a tag belongs to one query", { tag: spec.tag });
  byType.set(spec.type, spec);
  byTag[spec.tag] = spec;
}

export function querySpec(query: Query): AnyQuerySpec {
  return byType.get(query.type) as AnyQuerySpec;
}

/** undefined: no known query starts with this byte. */
export function querySpecOfTag(tag: number): AnyQuerySpec | undefined {
  return byTag[tag];
}

import type { QuerySpec } from "../query-spec.ts";
import { type CallQuery, callQuery } from "./call.ts";
import { type ExistsQuery, existsQuery } from "./key-info.ts";
import {
  type GetQuery,
  type GetRangeQuery,
  type GetVersionedQuery,
  getQuery,
  getRangeQuery,
  getVersionedQuery,
  type LengthQuery,
  lengthQuery,
} from "./strings.ts";

export type CountedQuery =
  CallQuery | ExistsQuery | GetQuery | GetRangeQuery | GetVersionedQuery | LengthQuery;

/**
 * Runs `query` without counting a cache hit or miss, for a read that is part of a write, or an inspection. A call is answered in
 * one piece, so it must be short.
 */
export interface UncountedQuery {
  readonly type: "uncounted";
  readonly query: CountedQuery;
}

const SPECS = [
  callQuery,
  existsQuery,
  getQuery,
  getRangeQuery,
  getVersionedQuery,
  lengthQuery,
] as readonly QuerySpec<CountedQuery>[];

function specOf(query: CountedQuery): QuerySpec<CountedQuery> {
  return SPECS.find(({ type }) => type === query.type) as QuerySpec<CountedQuery>;
}

export const uncountedQuery: QuerySpec<UncountedQuery> = {
  type: "uncounted",
  tag: 110,
  uses: false,
  write(writer, { query }) {
    writer.u8(specOf(query).tag);
    specOf(query).write(writer, query);
  },
  read(reader) {
    const tag = reader.u8();
    const spec = SPECS.find((each) => each.tag === tag);
    return { type: "uncounted", query: spec?.read(reader) ?? reader.fail(`uncounted query with tag ${tag}`) };
  },
  carry: ({ query }, payload, commands) => specOf(query).carry(query, payload, commands),
  answer(asked, { query }, nowMs) {
    const { hits, misses } = asked.shard;
    const reply = specOf(query).answer(asked, query, nowMs);
    asked.shard.hits = hits;
    asked.shard.misses = misses;
    return reply;
  },
};

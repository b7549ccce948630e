/**
 * The encoding of queries, for reads that are forwarded to another node: a tag, and the fields that the query
 * declares in `shard/queries`.
 */
import { listFor } from "../../foundation/base/short-list.ts";
import { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import type { ByteWriter } from "../../foundation/encoding/byte-writer.ts";
import type { Query } from "../../storage/shard/query.ts";
import { querySpec, querySpecOfTag } from "../../storage/shard/query-table.ts";

export function encodeQuery(writer: ByteWriter, query: Query): void {
  const spec = querySpec(query);
  writer.u8(spec.tag);
  spec.write(writer, query);
}

/** Decodes one query that fills `bytes`, and keeps no view of them. Throws `WireError`. */
export function decodeQuery(bytes: Uint8Array): Query {
  const reader = new ByteReader(bytes);
  const query = readQuery(reader);
  reader.expectEnd();
  return query;
}

/** Reads one query; others may follow. */
export function readQuery(reader: ByteReader): Query {
  const tag = reader.u8();
  const spec = querySpecOfTag(tag);
  if (spec === undefined) reader.fail(`query with unknown tag ${tag}`);
  return spec.read(reader);
}

export function readQueries(reader: ByteReader, count: number): Query[] {
  const queries = listFor<Query>(count);
  for (let at = 0; at < count; at++) queries[at] = readQuery(reader);
  return queries;
}

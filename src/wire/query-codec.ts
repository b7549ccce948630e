/**
 * The encoding of queries, for reads that are forwarded to another node: a tag, and the fields that the query
 * declares in `shard/queries`.
 */
import type { Query } from "../shard/query.ts";
import { querySpec, querySpecOfTag } from "../shard/query-table.ts";
import { ByteReader } from "./byte-reader.ts";
import type { ByteWriter } from "./byte-writer.ts";

export function encodeQuery(writer: ByteWriter, query: Query): void {
  const spec = querySpec(query);
  writer.u8(spec.tag);
  spec.write(writer, query);
}

/** Decodes one query that fills `bytes`, and keeps no view of them. Throws `WireError`. */
export function decodeQuery(bytes: Uint8Array): Query {
  // The annotation tells the compiler that `fail` never returns.
  const reader: ByteReader = new ByteReader(bytes);
  const tag = reader.u8();
  const spec = querySpecOfTag(tag);
  if (spec === undefined) reader.fail(`query with unknown tag ${tag}`);
  const query = spec.read(reader);
  reader.expectEnd();
  return query;
}

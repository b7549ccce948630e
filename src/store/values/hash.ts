import { type TableShape, TextTable } from "../collections/text-table.ts";
import type { CollectionKind } from "../value-kind.ts";

const HASH: TableShape = { width: 2, smallMembersMax: 128, smallBytesMax: 64 };

/** Fields with their values. */
export const hashKind: CollectionKind<TextTable> = {
  name: "hash",
  tags: [8, 9],
  is: (value): value is TextTable => value instanceof TextTable && value.shape === HASH,
  create: (seed) => new TextTable(HASH, seed),
  sizeOf: (fields) => fields.size,
  bytesOf: (fields) => fields.bytes,
  sealedBytesOf: (fields) => fields.sealedBytes,
  freeze: (fields) => fields.copy(),
  split: (fields, bytesMax) => fields.split(bytesMax),
  join: (fields, next) => fields.join(next),
  merge: (fields, other) => fields.merge(other),
  digest: (hash, fields) => fields.digest(hash),
  write: (writer, fields) => fields.write(writer),
  read: (reader) => TextTable.read(reader, HASH),
};

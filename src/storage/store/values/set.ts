import { type TableShape, TextTable } from "../collections/text-table.ts";
import type { CollectionKind } from "../value-kind.ts";

const SET: TableShape = { width: 1, smallMembersMax: 128, smallBytesMax: 64 };

/** Members without an order. */
export const setKind: CollectionKind<TextTable> = {
  name: "set",
  tags: [12, 13],
  is: (value): value is TextTable => value instanceof TextTable && value.shape === SET,
  create: (seed) => new TextTable(SET, seed),
  sizeOf: (members) => members.size,
  bytesOf: (members) => members.bytes,
  sealedBytesOf: (members) => members.sealedBytes,
  freeze: (members) => members.copy(),
  split: (members, bytesMax) => members.split(bytesMax),
  join: (members, next) => members.join(next),
  merge: (members, other) => members.merge(other),
  digest: (hash, members) => members.digest(hash),
  write: (writer, members) => members.write(writer),
  read: (reader) => TextTable.read(reader, SET),
};

/** The members of a set, or the fields of a hash. */
export function namesOf(members: TextTable): string[] {
  const names: string[] = [];
  members.collect(names, "names");
  return names;
}

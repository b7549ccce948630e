import { type TableShape, TextTable } from "../collections/text-table.ts";
import { parseInt64 } from "../../base/integer-text.ts";
import type { CollectionKind } from "../value-kind.ts";

const SET: TableShape = { width: 1, smallMembersMax: 128, smallBytesMax: 64 };
/** The same, of a set that has held other members than whole numbers. This replica's own, and only for what Redis would say of it. */
const MIXED_SET: TableShape = { ...SET };
/** Redis keeps up to so many members as numbers if all are. */
const INTEGERS_MAX = 512;

/** Members without an order. */
export const setKind: CollectionKind<TextTable> = {
  name: "set",
  tags: [12, 13],
  is: (value): value is TextTable =>
    value instanceof TextTable && (value.shape === SET || value.shape === MIXED_SET),
  create: (seed) => new TextTable(SET, seed),
  sizeOf: (members) => members.size,
  encodingOf: (members) => {
    if (members.size <= INTEGERS_MAX && areNumbers(members, namesOf(members))) return "intset";
    return members.isSmall ? "listpack" : "hashtable";
  },
  bytesOf: (members) => members.bytes,
  freeze: (members) => members.copy(),
  split: (members, bytesMax) => members.split(bytesMax),
  join: (members, next) => members.join(next),
  merge: (members, other) => members.merge(other),
  digest: (hash, members) => members.digest(hash),
  write: (writer, members) => members.write(writer),
  read: (reader) => TextTable.read(reader, SET),
};

/** `names` were added to `members`. */
export function noteAdded(members: TextTable, names: readonly string[]): void {
  if (members.shape === SET && members.size <= INTEGERS_MAX && !names.every(isNumber))
    members.shape = MIXED_SET;
}

/** Whether `members`, which are called `names`, are whole numbers, and always were. */
export function areNumbers(members: TextTable, names: readonly string[]): boolean {
  return members.shape === SET && names.every(isNumber);
}

function isNumber(name: string): boolean {
  return parseInt64(name) !== null;
}

/** The members of a set, or the fields of a hash. */
export function namesOf(members: TextTable): string[] {
  const names: string[] = [];
  members.collect(names, "names");
  return names;
}

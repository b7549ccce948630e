/** Reads one whole value in the RDB format, for RESTORE. */
import { SortedSet } from "../store/collections/sorted-set.ts";
import { TextList } from "../store/collections/text-list.ts";
import type { StoredValue } from "../store/value-table.ts";
import { hashKind } from "../store/values/hash.ts";
import { setKind } from "../store/values/set.ts";
import { PIECE_MEMBERS, type Work } from "../store/work.ts";
import { COMMON_TYPE_MAX, type CollectionType, collectionLayout, type Member } from "./collection-layouts.ts";
import { DamagedDump, type RdbDialect, type RdbReader } from "./rdb-reader.ts";
import { readStream, STREAM_FORMS } from "./stream-dump.ts";

export const STRING_TYPE = 0;

/** Returns the version of the stream encoding that an RDB type uses, or undefined if the type is not a stream. */
export function streamForm(rdbType: number, dialect: RdbDialect): number | undefined {
  return rdbType <= COMMON_TYPE_MAX || dialect === "redis" ? STREAM_FORMS[rdbType] : undefined;
}

/** Reads the type and the value. Throws `DamagedDump` and `OversizedDump`. */
export function* readValue(reader: RdbReader): Work<StoredValue> {
  const rdbType = reader.byte();
  if (rdbType === STRING_TYPE) return reader.string();
  const form = streamForm(rdbType, reader.dialect);
  if (form !== undefined) return readStream(reader, form);
  const layout = collectionLayout(rdbType, reader.dialect);
  if (layout === undefined) throw new DamagedDump("unknown type");
  const { count, read } = layout.open(reader);
  const members: Member[] = [];
  for (let left = count; left > 0; left--)
    for (const member of read(reader)) if (members.push(member) % PIECE_MEMBERS === 0) yield;
  if (members.length === 0) throw new DamagedDump("it has no members");
  return yield* BUILDERS[layout.type](members);
}

const BUILDERS: Readonly<Record<CollectionType, (members: readonly Member[]) => Work<StoredValue>>> = {
  *list(members) {
    const list = new TextList();
    for (let from = 0; from < members.length; from += PIECE_MEMBERS) {
      list.pushAll(
        members.slice(from, from + PIECE_MEMBERS).map(({ name }) => name),
        "right",
      );
      yield;
    }
    return list;
  },
  *set(members) {
    const set = setKind.create(0);
    yield* addEach(members, ({ name }) => set.set(name));
    return set;
  },
  *hash(members) {
    const hash = hashKind.create(0);
    yield* addEach(members, ({ name, value, expiresAtMs }) => {
      const isNew = hash.set(name, value);
      if (expiresAtMs !== undefined) hash.expireAt(name, expiresAtMs);
      return isNew;
    });
    return hash;
  },
  *zset(members) {
    const set = new SortedSet(0);
    yield* addEach(members, ({ name, score = 0 }) => set.set(name, score));
    return set;
  },
};

/** `add` returns whether the member is new. */
function* addEach(members: readonly Member[], add: (member: Member) => boolean): Work<void> {
  for (const [at, member] of members.entries()) {
    if (!add(member)) throw new DamagedDump("a member comes twice");
    if (at % (PIECE_MEMBERS / 4) === 0) yield;
  }
}

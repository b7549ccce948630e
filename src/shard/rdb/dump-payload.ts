/**
 * The payload of DUMP and RESTORE: a value in the RDB format, the format version, and a checksum. Writes the simplest
 * encodings of Redis 7.0, and reads every encoding since Redis 2.6.
 */

import { isExpiringHash } from "../../store/collections/hash.ts";
import { SortedSet } from "../../store/collections/sorted-set.ts";
import { Stream } from "../../store/collections/stream.ts";
import { TextList } from "../../store/collections/text-list.ts";
import type { TextTable } from "../../store/collections/text-table.ts";
import type { StoredValue } from "../../store/value-table.ts";
import { hashKind } from "../../store/values/hash.ts";
import { setKind } from "../../store/values/set.ts";
import { finish, PIECE_MEMBERS, type Work } from "../../store/work.ts";
import { parseDouble } from "../execution/arguments.ts";
import { DumpBudget, OversizedDump } from "./dump-budget.ts";
import { sealing, unsealing } from "./dump-footer.ts";
import { EXPIRING_HASH, EXPIRING_HASH_VERSION, expiringHashPieces } from "./expiring-hash-dump.ts";
import { integerTexts, listpackTexts, ziplistTexts } from "./packed-lists.ts";
import { lengthText, stringText } from "./rdb-encoding.ts";
import { DamagedDump, RdbReader } from "./rdb-reader.ts";
import { readStream, streamText } from "./stream-dump.ts";

const STRING = 0;
const LIST = 1;
const SET = 2;
const HASH = 4;
const SORTED_SET = 5;
const STREAM = 19;

/** How each kind of dump is read, by its first byte. */
const READERS: Readonly<Record<number, (reader: RdbReader) => StoredValue | Work<StoredValue>>> = {
  [STRING]: (reader) => reader.string(),
  *[LIST](reader) {
    return yield* listOf(yield* stringsOf(reader, 1));
  },
  *[SET](reader) {
    return yield* setOf(yield* stringsOf(reader, 1));
  },
  3: readScored,
  *[HASH](reader) {
    return yield* hashOf(yield* stringsOf(reader, 2));
  },
  [SORTED_SET]: readSortedSet,
  10: (reader) => listOf(ziplistTexts(reader.string(), reader.budget)),
  11: (reader) => setOf(integerTexts(reader.string(), reader.budget)),
  12: (reader) => sortedSetOf(ziplistTexts(reader.string(), reader.budget)),
  13: (reader) => hashOf(ziplistTexts(reader.string(), reader.budget)),
  14: (reader) => listOf(reader.strings().flatMap((list) => ziplistTexts(list, reader.budget))),
  15: (reader) => readStream(reader, { hasCounts: false, hasActivity: false }),
  16: (reader) => hashOf(listpackTexts(reader.string(), reader.budget)),
  17: (reader) => sortedSetOf(listpackTexts(reader.string(), reader.budget)),
  18: readQuicklist,
  [STREAM]: (reader) => readStream(reader, { hasCounts: true, hasActivity: false }),
  20: (reader) => setOf(listpackTexts(reader.string(), reader.budget)),
  21: (reader) => readStream(reader, { hasCounts: true, hasActivity: true }),
};

/** The parts of a list since 7.0: one long text as it is, or a listpack. */
const PLAIN = 1;
const PACKED = 2;

export function dumpOf(value: StoredValue): string {
  return finish(dumping(value));
}

/** A piece at a time. `value` must not change meanwhile. Without `withFieldExpiry` Redis 7.0 can read every dump. */
export function* dumping(value: StoredValue, withFieldExpiry = true): Work<string> {
  const body = yield* bodyOf(value, withFieldExpiry);
  return yield* sealing(body, withFieldExpiry && isExpiringHash(value) ? EXPIRING_HASH_VERSION : undefined);
}

export type Restored =
  | { readonly type: "value"; readonly value: StoredValue }
  /** `damaged`: no dump, or changed on its way. `unreadable`: whole, but not what it says, or of a kind that is not known here. */
  | { readonly type: "damaged" | "unreadable" }
  /** It expands to more than `DUMP_EXPANDED_BYTES_MAX`. */
  | { readonly type: "oversized" };

export function restoredFrom(dump: string): Restored {
  return finish(restoringFrom(dump));
}

/** A piece at a time. `charge` receives the steps of work beyond the size of the dump. */
export function* restoringFrom(dump: string, charge?: (steps: number) => void): Work<Restored> {
  const text = yield* unsealing(dump);
  if (text === null || text === "") return { type: "damaged" };
  const reader = new RdbReader(text, new DumpBudget(charge));
  const read = READERS[reader.byte()];
  try {
    const started = read?.(reader);
    const value = isWork(started) ? yield* started : started;
    return value === undefined || !reader.isAtEnd ? { type: "unreadable" } : { type: "value", value };
  } catch (error) {
    if (error instanceof OversizedDump) return { type: "oversized" };
    if (error instanceof DamagedDump) return { type: "unreadable" };
    throw error;
  }
}

function* bodyOf(value: StoredValue, withFieldExpiry: boolean): Work<string> {
  let body = kindText(value, withFieldExpiry);
  for (const piece of valuePieces(value, withFieldExpiry)) {
    body += piece;
    yield;
  }
  return body;
}

/** The byte that tells what kind of value follows. */
export function kindText(value: StoredValue, withFieldExpiry: boolean): string {
  if (withFieldExpiry && isExpiringHash(value)) return String.fromCharCode(EXPIRING_HASH);
  if (typeof value === "string") return String.fromCharCode(STRING);
  if (value instanceof Stream) return String.fromCharCode(STREAM);
  if (value instanceof SortedSet) return String.fromCharCode(SORTED_SET);
  return String.fromCharCode(value instanceof TextList ? LIST : hashKind.is(value) ? HASH : SET);
}

/** What follows that byte, in pieces that take a millisecond at most. An empty one only marks a pause. `value` must not change meanwhile. */
export function* valuePieces(value: StoredValue, withFieldExpiry: boolean): Generator<string, void> {
  if (typeof value === "string") {
    yield stringText(value);
  } else if (withFieldExpiry && isExpiringHash(value)) {
    yield* expiringHashPieces(value);
  } else if (value instanceof Stream) {
    const work = streamText(value);
    let step = work.next();
    for (; step.done !== true; step = work.next()) yield "";
    yield step.value;
  } else {
    yield lengthText(value.size);
    yield* value instanceof SortedSet ? scoredPieces(value) : textPieces(value);
  }
}

function* scoredPieces(set: SortedSet): Generator<string, void> {
  for (let from = 0; from < set.size; from += PIECE_MEMBERS) {
    const texts: string[] = [];
    const end = Math.min(from + PIECE_MEMBERS, set.size);
    set.visit(from, end, (name, score) => texts.push(stringText(name), doubleText(score)));
    yield texts.join("");
  }
}

function* textPieces(value: TextList | TextTable): Generator<string, void> {
  for (const texts of value.inPieces()) yield texts.map(stringText).join("");
}

function isWork(value: StoredValue | Work<StoredValue> | undefined): value is Work<StoredValue> {
  return typeof value === "object" && "next" in value;
}

/** As many strings as a count says, times `width`. */
function* stringsOf(reader: RdbReader, width: number): Work<string[]> {
  const texts: string[] = [];
  for (let left = reader.count() * width; left > 0; left--) {
    texts.push(reader.string());
    if (left % PIECE_MEMBERS === 0) yield;
  }
  return texts;
}

function* listOf(texts: readonly string[]): Work<TextList> {
  const list = new TextList();
  filled(texts);
  for (let from = 0; from < texts.length; from += PIECE_MEMBERS) {
    list.pushAll(texts.slice(from, from + PIECE_MEMBERS), "right");
    yield;
  }
  return list;
}

function* setOf(names: readonly string[]): Work<StoredValue> {
  const set = setKind.create(0);
  for (const [at, name] of filled(names).entries()) {
    if (!set.set(name)) throw new DamagedDump("a member comes twice");
    if (at % PIECE_MEMBERS === 0) yield;
  }
  return set;
}

function* hashOf(texts: readonly string[]): Work<StoredValue> {
  const hash = hashKind.create(0);
  for (const [at, [field, value]] of pairsOf(texts).entries()) {
    if (!hash.set(field, value)) throw new DamagedDump("a field comes twice");
    if (at % PIECE_MEMBERS === 0) yield;
  }
  return hash;
}

function* sortedSetOf(texts: readonly string[]): Work<SortedSet> {
  const set = new SortedSet(0);
  for (const [at, [name, score]] of pairsOf(texts).entries()) {
    addScored(set, name, parseDouble(score) ?? Number.NaN);
    if (at % (PIECE_MEMBERS / 4) === 0) yield;
  }
  return set;
}

/** Scores as numbers. */
function* readSortedSet(reader: RdbReader): Work<SortedSet> {
  const set = new SortedSet(0);
  for (let left = reader.count(); left > 0; left--) {
    addScored(set, reader.string(), reader.double());
    if (left % (PIECE_MEMBERS / 4) === 0) yield;
  }
  if (set.size === 0) throw new DamagedDump("it has no members");
  return set;
}

/** Scores as texts, before Redis 4. */
function readScored(reader: RdbReader): Work<SortedSet> {
  const texts: string[] = [];
  for (let left = reader.count(); left > 0; left--) texts.push(reader.string(), reader.digits());
  return sortedSetOf(texts);
}

function addScored(set: SortedSet, name: string, score: number): void {
  if (Number.isNaN(score) || !set.set(name, score))
    throw new DamagedDump("a score is none, or a member comes twice");
}

function readQuicklist(reader: RdbReader): Work<TextList> {
  const texts: string[] = [];
  for (let left = reader.count(); left > 0; left--) {
    const form = reader.count();
    if (form !== PLAIN && form !== PACKED) throw new DamagedDump("a part of a list is none");
    const part = reader.string();
    if (form === PLAIN) texts.push(part);
    else for (const text of listpackTexts(part, reader.budget)) texts.push(text);
  }
  return listOf(texts);
}

function pairsOf(texts: readonly string[]): (readonly [name: string, value: string])[] {
  if (texts.length % 2 !== 0) throw new DamagedDump("a name has no value");
  const pairs: (readonly [string, string])[] = [];
  for (let at = 0; at < filled(texts).length; at += 2)
    pairs.push([texts[at] as string, texts[at + 1] as string]);
  return pairs;
}

/** No key has a collection without members. */
function filled(texts: readonly string[]): readonly string[] {
  if (texts.length === 0) throw new DamagedDump("it has no members");
  return texts;
}

const number = new DataView(new ArrayBuffer(8));

function doubleText(value: number): string {
  number.setFloat64(0, value, true);
  return String.fromCharCode(...new Uint8Array(number.buffer));
}

/**
 * How each RDB type stores a list, set, hash or sorted set: as a number of blocks, each with one member or a packed list of
 * them. RESTORE reads all blocks of a payload, and the reader of files one block at a time.
 */

import { parseDouble } from "../../foundation/base/double-text.ts";
import { FIELD_MOMENT_MS_MAX } from "../store/collections/hash.ts";
import { integerOf, wholeOf } from "./little-endian.ts";
import { integerTexts, listpackTexts, ziplistTexts, zipmapTexts } from "./packed-lists.ts";
import { DamagedDump, type RdbDialect, type RdbReader } from "./rdb-reader.ts";

export type CollectionType = "list" | "set" | "hash" | "zset";

export interface Member {
  /** An element, a member or a field. */
  readonly name: string;
  /** The value of a hash field. */
  readonly value?: string;
  /** When a hash field expires, in milliseconds since 1970. Absent if it does not. */
  readonly expiresAtMs?: number;
  readonly score?: number;
}

export interface Blocks {
  readonly count: number;
  read(reader: RdbReader): Member[];
}

export interface CollectionLayout {
  readonly type: CollectionType;
  /** Reads the header that precedes the blocks. */
  open(reader: RdbReader): Blocks;
}

/** The last type that Redis and Valkey have in common. */
export const COMMON_TYPE_MAX = 21;

/** The blocks of a list since Redis 7.0: one long element, or a listpack. */
const PLAIN = 1;
const PACKED = 2;

const ziplist = (reader: RdbReader): string[] => ziplistTexts(reader.string(), reader.budget);
const listpack = (reader: RdbReader): string[] => listpackTexts(reader.string(), reader);

const COMMON: Readonly<Record<number, CollectionLayout>> = {
  1: counted("list", (reader) => [{ name: reader.string() }]),
  2: counted("set", (reader) => [{ name: reader.string() }]),
  3: counted("zset", (reader) => scored([reader.string(), reader.digits()])),
  4: counted("hash", (reader) => [{ name: reader.string(), value: reader.string() }]),
  5: counted("zset", (reader) => [{ name: reader.string(), score: checkedScore(reader.double()) }]),
  10: packed("list", (reader) => named(ziplist(reader))),
  11: packed("set", (reader) => named(integerTexts(reader.string(), reader.budget))),
  12: packed("zset", (reader) => scored(ziplist(reader))),
  13: packed("hash", (reader) => fields(ziplist(reader))),
  14: counted("list", (reader) => named(ziplist(reader))),
  16: packed("hash", (reader) => fields(listpack(reader))),
  17: packed("zset", (reader) => scored(listpack(reader))),
  18: counted("list", (reader) => {
    const form = reader.whole();
    if (form !== PLAIN && form !== PACKED) throw new DamagedDump("unknown kind of list node");
    return named(form === PLAIN ? [reader.string()] : listpack(reader));
  }),
  20: packed("set", (reader) => named(listpack(reader))),
};

/** The layouts by dialect and RDB type. The types beyond the common ones are hashes whose fields expire. */
const LAYOUTS: Readonly<Record<RdbDialect, Readonly<Record<number, CollectionLayout>>>> = {
  "redis-7.2": COMMON,
  redis: {
    ...COMMON,
    // Each field has 0, or one more than the distance of its expiry from the earliest one.
    24: {
      type: "hash",
      open(header) {
        const earliestMs = header.bytes(8);
        return { count: Number(header.whole()), read: (reader) => [readRelativeField(reader, earliestMs)] };
      },
    },
    25: packed("hash", (reader) => {
      reader.bytes(8);
      return grouped(listpack(reader), 3, (name, value, expiry) => field(name, value, Number(expiry)));
    }),
  },
  valkey: {
    ...COMMON,
    22: counted("hash", (reader) => [field(reader.string(), reader.string(), readFieldExpiry(reader))]),
  },
};

/** A small hash before Redis 2.6. It occurs only in files, since DUMP is newer. */
export const ZIPMAP = packed("hash", (reader) => fields(zipmapTexts(reader.string(), reader.budget)));

export function collectionLayout(rdbType: number, dialect: RdbDialect): CollectionLayout | undefined {
  return LAYOUTS[dialect][rdbType];
}

function counted(type: CollectionType, read: Blocks["read"]): CollectionLayout {
  return { type, open: (reader) => ({ count: Number(reader.whole()), read }) };
}

function packed(type: CollectionType, read: Blocks["read"]): CollectionLayout {
  return { type, open: () => ({ count: 1, read }) };
}

function named(names: readonly string[]): Member[] {
  return names.map((name) => ({ name }));
}

function fields(texts: readonly string[]): Member[] {
  return grouped(texts, 2, (name, value) => ({ name, value }));
}

function scored(texts: readonly string[]): Member[] {
  return grouped(texts, 2, (name, score) => ({
    name,
    score: checkedScore(parseDouble(score) ?? Number.NaN),
  }));
}

function grouped(
  texts: readonly string[],
  width: number,
  member: (first: string, second: string, third?: string) => Member,
): Member[] {
  if (texts.length % width !== 0) throw new DamagedDump("a member is incomplete");
  const members: Member[] = [];
  for (let at = 0; at < texts.length; at += width)
    members.push(member(texts[at] as string, texts[at + 1] as string, texts[at + 2]));
  return members;
}

function checkedScore(score: number): number {
  if (Number.isNaN(score)) throw new DamagedDump("a score is not a number");
  return score;
}

function readRelativeField(reader: RdbReader, earliestMs: string): Member {
  const distance = Number(reader.whole());
  return field(
    reader.string(),
    reader.string(),
    distance === 0 ? 0 : Number(wholeOf(earliestMs)) + distance - 1,
  );
}

/** Valkey writes -1 for a field that does not expire, and accepts times up to 2^63. */
function readFieldExpiry(reader: RdbReader): number {
  const expiresAtMs = Number(integerOf(reader.bytes(8)));
  return expiresAtMs === -1 ? 0 : expiresAtMs;
}

/** `expiresAtMs` is 0 if the field does not expire. */
function field(name: string, value: string, expiresAtMs: number): Member {
  if (!Number.isInteger(expiresAtMs) || expiresAtMs < 0)
    throw new DamagedDump("invalid expiry of a hash field");
  return expiresAtMs === 0
    ? { name, value }
    : { name, value, expiresAtMs: Math.min(expiresAtMs, FIELD_MOMENT_MS_MAX) };
}

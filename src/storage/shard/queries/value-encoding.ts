/**
 * The reply of OBJECT ENCODING: the encoding that Redis would choose for a value. It is computed from the value and the
 * settings on request. The store keeps no state for it.
 */
import type { FieldReader, FieldWriter } from "../../../foundation/base/field-codec.ts";
import { parseInt64 } from "../../../foundation/base/integer-text.ts";
import type { TextList } from "../../store/collections/text-list.ts";
import { isString, type StoredValue } from "../../store/value-table.ts";
import { hashKind } from "../../store/values/hash.ts";
import { listKind } from "../../store/values/list.ts";
import { namesOf, setKind } from "../../store/values/set.ts";
import { sortedSetKind } from "../../store/values/sorted-set.ts";

/** Up to where Redis keeps a collection in one piece: so many members, none of them longer. */
export interface EncodingLimits {
  readonly hashMembers: number;
  readonly hashBytes: number;
  /** Whole numbers only. */
  readonly setNumbers: number;
  readonly setMembers: number;
  readonly setBytes: number;
  readonly sortedSetMembers: number;
  readonly sortedSetBytes: number;
  /** Elements; or from -1 to -5 bytes of all: 4, 8, 16, 32 or 64 KiB. */
  readonly listSize: number;
}

export const ENCODING_LIMITS: EncodingLimits = Object.freeze({
  hashMembers: 128,
  hashBytes: 64,
  setNumbers: 512,
  setMembers: 128,
  setBytes: 64,
  sortedSetMembers: 128,
  sortedSetBytes: 64,
  listSize: -2,
});
const NAMES = Object.keys(ENCODING_LIMITS) as readonly (keyof EncodingLimits)[];

/** The longest string that Redis keeps in one piece with its header. */
const EMBEDDED_BYTES_MAX = 44;
const LIST_BYTES_LEAST = 4_096;
/** Members that are looked at for it. A larger collection counts as large. */
const LOOKED_AT_MAX = 10_000;

/** The encoding that Redis with these `limits` would choose if it loaded `value` now. */
export function encodingOf(value: StoredValue, limits: EncodingLimits): string {
  if (isString(value)) {
    if (typeof value === "string" && parseInt64(value) !== null) return "int";
    return value.length <= EMBEDDED_BYTES_MAX ? "embstr" : "raw";
  }
  if (hashKind.is(value)) {
    const texts: string[] = [];
    if (isLookedAt(value, limits.hashMembers)) value.collect(texts, "both");
    if (texts.length === 0 || !areShort(texts, limits.hashBytes)) return "hashtable";
    return value.hasExpiries ? "listpackex" : "listpack";
  }
  if (setKind.is(value)) {
    const names = isLookedAt(value, Math.max(limits.setNumbers, limits.setMembers)) ? namesOf(value) : [];
    if (names.length > 0 && names.length <= limits.setNumbers && names.every(isInteger)) return "intset";
    const isSmall = names.length > 0 && names.length <= limits.setMembers && areShort(names, limits.setBytes);
    return isSmall ? "listpack" : "hashtable";
  }
  if (sortedSetKind.is(value)) {
    const names: string[] = [];
    if (isLookedAt(value, limits.sortedSetMembers))
      value.visit(0, value.size, (name) => void names.push(name));
    return names.length > 0 && areShort(names, limits.sortedSetBytes) ? "listpack" : "skiplist";
  }
  return listKind.is(value) ? (fitsList(value, limits.listSize) ? "listpack" : "quicklist") : "stream";
}

function isInteger(text: string): boolean {
  return parseInt64(text) !== null;
}

function fitsList(list: TextList, size: number): boolean {
  if (size >= 0) return list.size <= Math.max(1, size);
  return list.packedBytes <= LIST_BYTES_LEAST * 2 ** (Math.min(5, -size) - 1);
}

function isLookedAt({ size }: { readonly size: number }, membersMax: number): boolean {
  return size <= Math.min(membersMax, LOOKED_AT_MAX);
}

function areShort(texts: readonly string[], bytesMax: number): boolean {
  return texts.every(({ length }) => length <= bytesMax);
}

export function writeLimits(writer: FieldWriter, limits: EncodingLimits | null): void {
  writer.bool(limits !== null);
  if (limits !== null) for (const name of NAMES) writer.signed(limits[name]);
}

export function readLimits(reader: FieldReader): EncodingLimits | null {
  if (!reader.bool()) return null;
  const limits: { -readonly [Name in keyof EncodingLimits]: number } = { ...ENCODING_LIMITS };
  for (const name of NAMES) limits[name] = reader.signed();
  return limits;
}

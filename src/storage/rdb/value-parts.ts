/** Reads one value of an RDB file in parts of bounded size. Values that Crema cannot store are skipped and named. */
import { STRING_BYTES_MAX, VALUE_BYTES_MAX } from "../../foundation/base/limits.ts";
import { Stream } from "../store/collections/stream.ts";
import {
  type CollectionLayout,
  type CollectionType,
  collectionLayout,
  type Member,
  ZIPMAP,
} from "./collection-layouts.ts";
import type { Parsing, RdbInput } from "./rdb-input.ts";
import { DamagedDump, type RdbReader } from "./rdb-reader.ts";
import { STRING_TYPE, streamForm } from "./read-value.ts";
import { addEntries, readStreamState } from "./stream-dump.ts";
import { readEntries } from "./stream-entries.ts";
import { stringPieces } from "./string-pieces.ts";

/** A string of more than 16 MiB has several parts. A stream is one part, because its groups follow its entries and may refer to deleted ones. */
export type ValuePart =
  | { readonly type: "string"; readonly value: string }
  | { readonly type: "stream"; readonly value: Stream }
  | { readonly type: CollectionType; readonly members: readonly Member[] }
  /** Always the last part. Earlier parts of the value are void. */
  | { readonly type: "unsupported"; readonly reason: string };

const MODULE_TYPE = 7;
const ZIPMAP_TYPE = 9;
const ARRAY_TYPE = 28;
const PART_MEMBERS_MAX = 1_000;
const PART_BYTES_MAX = 512 * 1024;
/** Stands for a value of a supported type that exceeds a limit. */
export const TOO_LARGE = {
  type: "unsupported",
  reason: "a string of more than 512 MiB or a member of more than 16 MiB",
} as const;
const MODULE_NAME_DIGITS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

/**
 * The parser yields all parts but the last, and returns that one. It reads nothing before it is iterated. The last part of a
 * collection is empty only if the collection is. null: the type is unknown.
 */
export function readParts(input: RdbInput, rdbType: number): Parsing<ValuePart, ValuePart> | null {
  if (rdbType === STRING_TYPE) return readString(input);
  const layout = rdbType === ZIPMAP_TYPE ? ZIPMAP : collectionLayout(rdbType, input.dialect);
  if (layout !== undefined) return readCollection(input, layout);
  const form = streamForm(rdbType, input.dialect);
  if (form !== undefined) return readStream(input, form);
  if (rdbType === MODULE_TYPE) return skipModuleValue(input);
  return rdbType === ARRAY_TYPE && input.dialect === "redis" ? skipArray(input) : null;
}

function* skipModuleValue(input: RdbInput): Parsing<ValuePart> {
  return { type: "unsupported", reason: `module type ${yield* skipModuleData(input)}` };
}

function* readString(input: RdbInput): Parsing<ValuePart, ValuePart> {
  const { length, storedBytes } = yield* input.peek((reader) => reader.stringHeader());
  if (length <= VALUE_BYTES_MAX && storedBytes <= 2 * VALUE_BYTES_MAX)
    return { type: "string", value: yield* input.read((reader) => reader.string()) };
  if (length > STRING_BYTES_MAX) {
    yield* skipString(input);
    return TOO_LARGE;
  }
  let value = "";
  for (const piece of stringPieces(input)) {
    if (piece === null) yield null;
    else {
      if (value !== "") yield { type: "string", value };
      value = piece;
    }
  }
  return { type: "string", value };
}

function* readCollection(input: RdbInput, { type, open }: CollectionLayout): Parsing<ValuePart, ValuePart> {
  const { count, read } = yield* input.read(open);
  let members: Member[] = [];
  let bytes = 0;
  let isTooLarge = false;
  for (let left = count; left > 0; left--) {
    for (const member of yield* input.read(read)) {
      const valueBytes = member.value?.length ?? 0;
      isTooLarge ||= Math.max(member.name.length, valueBytes) > VALUE_BYTES_MAX;
      if (isTooLarge) break;
      if (members.length === PART_MEMBERS_MAX || bytes >= PART_BYTES_MAX) {
        yield { type, members };
        members = [];
        bytes = 0;
      }
      members.push(member);
      bytes += member.name.length + valueBytes;
    }
  }
  return isTooLarge ? TOO_LARGE : { type, members };
}

function* readStream(input: RdbInput, form: number): Parsing<ValuePart> {
  const value = new Stream();
  let isTooLarge = false;
  for (let left = yield* input.read(readCount); left > 0; left--) {
    const entries = yield* input.read(readEntries);
    isTooLarge ||= entries.some(([, fields]) => fields.some(({ length }) => length > VALUE_BYTES_MAX));
    addEntries(value, entries);
  }
  yield* input.read((reader) => readStreamState(reader, value, form));
  return isTooLarge ? TOO_LARGE : { type: "stream", value };
}

/** Skips the id of a module and its tagged values. Returns the name in the id: nine digits of six bits, above ten bits of version. */
export function* skipModuleData(input: RdbInput): Parsing<string> {
  const id = BigInt(yield* input.read((reader) => reader.whole()));
  for (let tag = yield* input.read(readCount); tag !== 0; tag = yield* input.read(readCount)) {
    if (tag === 1 || tag === 2) yield* input.read(readCount);
    else if (tag === 3 || tag === 4) yield* input.skip(tag === 3 ? 4 : 8);
    else if (tag === 5) yield* skipString(input);
    else throw new DamagedDump("unknown tag in the data of a module");
  }
  return Array.from(
    { length: 9 },
    (_, at) => MODULE_NAME_DIGITS[Number((id >> BigInt(58 - 6 * at)) & 63n)],
  ).join("");
}

/** Skips an array: a count, an optional insert position, and elements with an index and a tag (1 and 2: number; otherwise string). */
function* skipArray(input: RdbInput): Parsing<ValuePart> {
  const count = yield* input.read(readCount);
  if ((yield* input.read(readCount)) !== 0) yield* input.read(readCount);
  for (let left = count; left > 0; left--) {
    yield* input.read(readCount);
    const tag = yield* input.read(readCount);
    yield* tag === 1 || tag === 2 ? input.skip(8) : skipString(input);
  }
  return { type: "unsupported", reason: "the array type of Redis 8.8" };
}

function* skipString(input: RdbInput): Parsing<void> {
  yield* input.skip((yield* input.read((reader) => reader.stringHeader())).storedBytes);
}

export function readCount(reader: RdbReader): number {
  return Number(reader.whole());
}

/**
 * The part of `encoding/byte-writer` and `encoding/byte-reader` that commands and queries need for their fields. So
 * each can declare its encoding here, in the pure room.
 */

import { brokenInvariant } from "./assert.ts";
import { DATABASES, fitsKeyLimit, NAME_BYTES_MAX } from "./databases.ts";
import type { BootNonce, NodeId } from "./ids.ts";
import { VALUE_BYTES_MAX } from "./limits.ts";
import { listFor } from "./short-list.ts";

export interface FieldWriter {
  u8(value: number): void;
  /** An integer >= 0. */
  varint(value: number): void;
  /** Any safe integer. */
  signed(value: number): void;
  /** -2^63 .. 2^63-1. */
  int64(value: bigint): void;
  f64(value: number): void;
  bool(value: boolean): void;
  latin1(text: string): void;
  hex64(id: NodeId | BootNonce): void;
  /** Appends fields that are already encoded. */
  raw(bytes: Uint8Array): void;
}

/** Every method refuses bytes that do not encode such a field. */
export interface FieldReader {
  /** Returns the byte that lies `skipped` bytes ahead, without reading it. It is undefined behind the end. */
  peek(skipped: number): number | undefined;
  u8(): number;
  varint(): number;
  signed(): number;
  int64(): bigint;
  f64(): number;
  bool(): boolean;
  latin1(bytesMax?: number): string;
  /** As `latin1`, and faster for a text that recurs, such as the name of a command. */
  name(bytesMax?: number): string;
  nodeId(): NodeId;
  bootNonce(): BootNonce;
  /** How many elements follow, each of at least `elementBytesMin` bytes. */
  count(elementBytesMin: number): number;
  /** Reads what is valid or not by what its texts say: they are there even if nobody wants the result. */
  reading<Value>(read: () => Value): Value;
  /** Refuses the input because of what was read last. */
  fail(message: string): never;
}

/** The parts of these that stored values use. */
export type ValueWriter = Pick<FieldWriter, "u8" | "varint" | "bool" | "latin1">;
export type ValueReader = Pick<FieldReader, "u8" | "varint" | "bool" | "latin1" | "count" | "fail">;

/**
 * Replicas could not decode an entry with a longer key, and the shard would stop. So it must not get that
 * far.
 */
export function writeKey(writer: FieldWriter, key: string): void {
  if (!fitsKeyLimit(key)) throw brokenInvariant("a key fits its limit", { bytes: key.length });
  writer.latin1(key);
}

export function readKey(reader: FieldReader): string {
  const key = reader.latin1(NAME_BYTES_MAX);
  return fitsKeyLimit(key) ? key : reader.fail(`a key of ${key.length} bytes`);
}

/** A paged string must have been detached from its operation before. */
export function writeValue(writer: ValueWriter, value: string | { readonly length: number }): void {
  if (typeof value !== "string" || value.length > VALUE_BYTES_MAX)
    throw brokenInvariant("a value fits its limit", {
      bytes: value.length,
    });
  writer.latin1(value);
}

export function readValue(reader: ValueReader): string {
  return reader.latin1(VALUE_BYTES_MAX);
}

export function writeKeys(writer: FieldWriter, keys: readonly string[]): void {
  writer.varint(keys.length);
  for (const key of keys) writeKey(writer, key);
}

export function readKeys(reader: FieldReader): string[] {
  return readList(reader, 1, readKey);
}

/** A count and so many elements, each of at least `elementBytesMin` bytes. */
export function readList<Element>(
  reader: FieldReader,
  elementBytesMin: number,
  read: (reader: FieldReader) => Element,
): Element[] {
  const count = reader.count(elementBytesMin);
  const list = listFor<Element>(count);
  for (let at = 0; at < count; at++) list[at] = read(reader);
  return list;
}

export function readDatabase(reader: FieldReader): number {
  const database = reader.u8();
  return database < DATABASES ? database : reader.fail(`database ${database}`);
}

/** One of `choices`, which is only extended at its end, because its position is its encoding. */
export function choiceAt<Choice>(reader: FieldReader, choices: readonly Choice[], at: number): Choice {
  return choices[at] ?? reader.fail(`choice ${at} of ${choices.length}`);
}

/**
 * A small collection as one string, so that it can lie in a segment: the tag of its kind, its accounted bytes, and the fields that a snapshot
 * has for it. A replica that is restored from those fields equals the original, so unpacking is exact too.
 */
import { InvariantError } from "../../../foundation/base/assert.ts";
import type { ValueReader, ValueWriter } from "../../../foundation/base/field-codec.ts";
import { type Collection, collectionKindOf, kindOfTag, plainBytesOf } from "../value-table.ts";

/** Each access decodes a whole packed collection, so larger ones stay objects. */
export const PLAIN_BYTES_MAX = 1_536;

export function isPackable(value: Collection): boolean {
  return plainBytesOf(value) <= PLAIN_BYTES_MAX;
}

export function packCollection(value: Collection): string {
  const kind = collectionKindOf(value);
  const writer = new StringWriter();
  writer.u8(kind.tags[0]);
  writer.varint(kind.bytesOf(value));
  kind.write(writer, value);
  return writer.text;
}

export function unpackCollection(packed: string): Collection {
  const reader = new StringReader(packed);
  const kind = kindOfTag(reader.u8()) ?? reader.fail("unknown kind");
  reader.varint();
  return kind.read(reader) as Collection;
}

export function accountedBytesOfPacked(packed: string): number {
  const reader = new StringReader(packed);
  reader.u8();
  return reader.varint();
}

/** Returns the tag and the fields, without the accounted bytes. */
export function fieldsOfPacked(packed: string): string {
  let last = 1;
  while (packed.charCodeAt(last) > 0x7f) last++;
  return packed.charAt(0) + packed.slice(last + 1);
}

/** Returns the length of the tag and the accounted bytes of the packed collection at offset `at`. */
export function packedHeaderBytesAt(bytes: Uint8Array, at: number): number {
  let last = at + 1;
  while ((bytes[last] as number) > 0x7f) last++;
  return last + 1 - at;
}

/** Returns the length that {@link writePackedHeader} needs. */
export function packedHeaderBytesFor(accountedBytes: number): number {
  let length = 2;
  for (let rest = accountedBytes; rest > 0x7f; rest = Math.floor(rest / 0x80)) length++;
  return length;
}

/** Writes the tag and the accounted bytes of a packed collection at offset `at`. */
export function writePackedHeader(bytes: Uint8Array, at: number, tag: number, accountedBytes: number): void {
  let end = at;
  let rest = accountedBytes;
  bytes[end++] = tag;
  for (; rest > 0x7f; rest = Math.floor(rest / 0x80)) bytes[end++] = (rest % 0x80) | 0x80;
  bytes[end] = rest;
}

class StringWriter implements ValueWriter {
  text = "";

  u8(value: number): void {
    this.text += String.fromCharCode(value);
  }

  bool(value: boolean): void {
    this.u8(value ? 1 : 0);
  }

  varint(value: number): void {
    let rest = value;
    for (; rest > 0x7f; rest = Math.floor(rest / 0x80)) this.u8((rest % 0x80) | 0x80);
    this.u8(rest);
  }

  latin1(text: string): void {
    this.varint(text.length);
    this.text += text;
  }
}

/** Reads only what this process wrote or validated, so it checks no limits. */
class StringReader implements ValueReader {
  readonly #text: string;
  #at = 0;

  constructor(text: string) {
    this.#text = text;
  }

  u8(): number {
    return this.#text.charCodeAt(this.#at++);
  }

  bool(): boolean {
    return this.u8() === 1;
  }

  varint(): number {
    let byte = this.u8();
    let value = byte & 0x7f;
    for (let weight = 0x80; byte > 0x7f; weight *= 0x80) {
      byte = this.u8();
      value += (byte & 0x7f) * weight;
    }
    return value;
  }

  count(): number {
    return this.varint();
  }

  latin1(): string {
    const length = this.varint();
    this.#at += length;
    return this.#text.slice(this.#at - length, this.#at);
  }

  fail(message: string): never {
    throw new InvariantError(`invariant broken: a packed collection is readable (${message})`);
  }
}

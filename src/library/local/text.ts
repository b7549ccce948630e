/** Strings are stored as UTF-8. One with a lone surrogate would come back changed, so it is refused. */
import { Buffer } from "node:buffer";
import { types } from "node:util";

const LONE_SURROGATE = /\p{Surrogate}/u;

export function hasLoneSurrogate(text: string): boolean {
  return LONE_SURROGATE.test(text);
}

/** The bytes of a value. An ASCII string stands for its own bytes. Throws `TypeError` for any other type than string or bytes. */
export function sourceOf(value: unknown): string | Uint8Array {
  if (typeof value !== "string") {
    // Under Jest, arrays may come from another realm.
    if (value instanceof Uint8Array || types.isUint8Array(value)) return value;
    throw new TypeError("a value must be a string or a Uint8Array");
  }
  if (Buffer.byteLength(value) === value.length) return value;
  if (hasLoneSurrogate(value))
    throw new TypeError("a string with a lone surrogate cannot be stored; toWellFormed() replaces it");
  return Buffer.from(value);
}

/** As {@link sourceOf}, but always a string with one byte in each code unit, as the collections take it. */
export function binaryOf(value: unknown): string {
  const source = sourceOf(value);
  if (typeof source === "string") return source;
  return Buffer.from(source.buffer, source.byteOffset, source.length).toString("latin1");
}

/** Decodes a string of bytes as UTF-8. A malformed sequence becomes U+FFFD, as everywhere in Node.js. */
export function textOf(binary: string): string {
  return Buffer.byteLength(binary) === binary.length ? binary : Buffer.from(binary, "latin1").toString();
}

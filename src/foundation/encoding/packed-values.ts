/**
 * What programs store, whatever it is, as the bytes of one value. Text is stored as it is, so that other clients write and read it, too. Everything
 * else begins with a byte that no text in UTF-8 contains, then says whether a `Map` or `Set` is in it, and is MessagePack from there on.
 */
import { Buffer } from "node:buffer";
import { STRING_BYTES_MAX } from "../../foundation/base/limits.ts";
import { checkedText, storable } from "./storable-values.ts";
import { untagCollections } from "./tagged-collections.ts";
import { decodeValue, encodeValue } from "./value-codec.ts";
import { WireError } from "./wire-error.ts";

const PACKED = 0xc1;
const PLAIN = 0;
const TAGGED = 1;
const HEADER_BYTES = 2;

const utf8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** Throws `TypeError` for a value that {@link unpackValue} would not return as it is. */
export function packValue(value: unknown): string | Uint8Array {
  if (typeof value === "string") return checkedText(value);
  const { data, isTagged } = storable(value);
  const body = encodeValue(data, STRING_BYTES_MAX - HEADER_BYTES);
  return Buffer.concat([Uint8Array.of(PACKED, isTagged ? TAGGED : PLAIN), body]);
}

/** Whether `bytes` begin as {@link packValue} lets all begin that is no text. */
export function isPacked(bytes: Uint8Array): boolean {
  return bytes[0] === PACKED;
}

/** Throws {@link WireError} for what {@link packValue} has not written, unless it is text. */
export function unpackValue(bytes: Uint8Array): unknown {
  if (!isPacked(bytes)) return textOf(bytes);
  const kind = bytes[1];
  if (kind !== PLAIN && kind !== TAGGED) throw new WireError(`unknown packing format ${kind}`, 1);
  const value = decodeValue(bytes.subarray(HEADER_BYTES), STRING_BYTES_MAX);
  return kind === PLAIN ? value : untagCollections(value);
}

function textOf(bytes: Uint8Array): string {
  try {
    return utf8.decode(bytes);
  } catch {
    throw new WireError("neither a string nor a packed value", 0);
  }
}

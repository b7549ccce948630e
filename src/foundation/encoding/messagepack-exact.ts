/**
 * Corrections for two values that msgpackr does not return as they were given: it writes -0 as the integer 0, and it drops a byte order
 * mark at the start of a long string. The bytes remain standard MessagePack; the extension types below never leave this process.
 */
import { Buffer } from "node:buffer";
import { addExtension } from "msgpackr/pack";
import { forEachString } from "./messagepack-check.ts";

const EXTENSION_NEGATIVE_ZERO = 0x30;
const EXTENSION_STRING = 0x31;
const EXT_32 = 0xc9;
const FLOAT_64_NEGATIVE_ZERO = Uint8Array.of(0xcb, 0x80, 0, 0, 0, 0, 0, 0, 0);
const BYTE_ORDER_MARK = Buffer.from("\ufeff");

class NegativeZero {}

/** Put this in place of -0 in a value that is about to be encoded. It decodes as -0. */
export const NEGATIVE_ZERO: object = new NegativeZero();

/** The second argument of an extension's `pack`, which msgpackr's declarations omit. */
type Allocate = (bytes: number) => { readonly target: Uint8Array; readonly position: number };

function packNegativeZero(_value: unknown, allocate: Allocate): void {
  const { target, position } = allocate(FLOAT_64_NEGATIVE_ZERO.length);
  target.set(FLOAT_64_NEGATIVE_ZERO, position);
}

addExtension({ Class: NegativeZero, type: EXTENSION_NEGATIVE_ZERO, pack: packNegativeZero as never });
addExtension({ type: EXTENSION_STRING, unpack: (bytes: Uint8Array) => Buffer.from(bytes).toString("utf8") });

/** Returns checked MessagePack in a form from which msgpackr decodes strings with their byte order marks. Usually `bytes` itself. */
export function keepingByteOrderMarks(bytes: Uint8Array): Uint8Array {
  const view = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  if (!view.includes(BYTE_ORDER_MARK)) return bytes;
  const parts: Uint8Array[] = [];
  let copied = 0;
  forEachString(bytes, (headAt, start, end) => {
    if (!BYTE_ORDER_MARK.equals(view.subarray(start, Math.min(end, start + BYTE_ORDER_MARK.length)))) return;
    const head = Buffer.of(EXT_32, 0, 0, 0, 0, EXTENSION_STRING);
    head.writeUInt32BE(end - start, 1);
    parts.push(bytes.subarray(copied, headAt), head);
    copied = start;
  });
  const joined = Buffer.concat([...parts, bytes.subarray(copied)]);
  // Binary fields are decoded as slices of the input, and take its class.
  return Buffer.isBuffer(bytes) ? joined : new Uint8Array(joined);
}

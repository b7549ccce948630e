/**
 * Converts between what callers use (text, bytes) and what the pure rooms use: binary strings with one code
 * unit per byte.
 */
import { Buffer } from "node:buffer";
import { unshared } from "../store/flat-string.ts";

/** The UTF-8 bytes of `text` as a binary string. */
export function binaryFromText(text: string): string {
  if (typeof text !== "string")
    throw Object.assign(new TypeError(`a key or name must be a string, got ${typeof text}`), {
      code: "ERR_INVALID_ARG_TYPE",
    });
  return isAscii(text) ? text : Buffer.from(text, "utf8").toString("latin1");
}

export function binaryFromBytes(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString("latin1");
}

/** Reads `binary` as UTF-8; a malformed sequence becomes U+FFFD, as everywhere in Node.js. */
export function textFromBinary(binary: string): string {
  return isAscii(binary) ? unshared(binary) : Buffer.from(binary, "latin1").toString("utf8");
}

export function bytesFromBinary(binary: string): Uint8Array {
  return new Uint8Array(Buffer.from(binary, "latin1"));
}

/**
 * Each other code unit takes two bytes or more. For a value of 64 bytes this native count is five times as
 * fast as a loop.
 */
function isAscii(text: string): boolean {
  return Buffer.byteLength(text) === text.length;
}

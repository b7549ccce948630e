/**
 * Converts between what callers use (text, bytes) and what the pure rooms use: binary strings with one code
 * unit per byte.
 */
// @public
import { Buffer, constants } from "node:buffer";
import { CremaError } from "../../foundation/base/errors.ts";
import { VALUE_BYTES_MAX } from "../../foundation/base/limits.ts";
import { PagedString } from "../../storage/store/collections/paged-string.ts";
import type { StringValue } from "../../storage/store/value-table.ts";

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
export function textFromBinary(binary: StringValue): string {
  if (typeof binary !== "string") return textFromPaged(binary);
  return isAscii(binary) ? binary : Buffer.from(binary, "latin1").toString("utf8");
}

export function bytesFromBinary(binary: StringValue): Uint8Array {
  return typeof binary === "string" ? new Uint8Array(Buffer.from(binary, "latin1")) : binary.toBytes();
}

/** As {@link bytesFromBinary}, for a reader that keeps no view of the result. Short results share a pooled buffer, which saves an allocation. */
export function pooledBytesFromBinary(binary: string): Uint8Array {
  const { buffer, byteOffset, length } = Buffer.from(binary, "latin1");
  return new Uint8Array(buffer, byteOffset, length);
}

/** A copy of `bytes` as the value of a write, which is paged if it is long. */
export function valueFromBytes(bytes: Uint8Array): StringValue {
  if (bytes.length <= VALUE_BYTES_MAX) return binaryFromBytes(bytes);
  const paged = new PagedString();
  paged.setBytes(0, bytes);
  return paged;
}

function textFromPaged(paged: PagedString): string {
  if (paged.length <= constants.MAX_STRING_LENGTH)
    return Buffer.from(paged.toBytes().buffer).toString("utf8");
  throw new CremaError(
    "CREMA_VALUE_TOO_LARGE",
    `the value has ${paged.length} bytes, and a JavaScript string at most ${constants.MAX_STRING_LENGTH}; read it as bytes`,
  );
}

/**
 * Each other code unit takes two bytes or more. For a value of 64 bytes this native count is five times as
 * fast as a loop.
 */
export function isAscii(text: string): boolean {
  return Buffer.byteLength(text) === text.length;
}

/**
 * Structured values of the control plane, as MessagePack: null, undefined, booleans, numbers, bigints,
 * strings, dates, `Uint8Array`, and arrays and plain objects of these. A `Map` or `Set` arrives as an object
 * or array. Input is checked before anything is built from it, because it may come from a stranger.
 */
import { Buffer } from "node:buffer";
// The package itself also loads an addon for long texts, for which it asks the system more than a start takes otherwise.
import { addExtension, Packr } from "msgpackr/pack";
import type { ByteWriter } from "./byte-writer.ts";
import { checkMessagePack } from "./messagepack-check.ts";
import { keepingByteOrderMarks } from "./messagepack-exact.ts";
import { WireError } from "./wire-error.ts";

/** Largest encoded value. Larger data travels as bulk streams. */
export const STRUCTURED_VALUE_BYTES_MAX = 4 * 1024 * 1024;

const packr = new Packr({
  useRecords: false,
  mapsAsObjects: true,
  copyBuffers: true,
  useBigIntExtension: true,
});

// Under jsdom, the global `Uint8Array` belongs to another realm than Node.js' own byte arrays, and msgpackr would encode those as objects.
const NodeByteArray: unknown = Object.getPrototypeOf(Buffer);
if (NodeByteArray !== Uint8Array)
  addExtension({
    Class: NodeByteArray as typeof Uint8Array,
    write: (bytes: Uint8Array) => new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length),
  });

/** Thrown by {@link writeValue}: the value cannot travel, for the reason in the message. */
export class UnsendableValueError extends TypeError {
  override readonly name = "UnsendableValueError";
}

/**
 * Appends `value` without a length, so it must come last, or the caller notes where it ends. Writes nothing
 * if it throws.
 */
export function writeValue(writer: ByteWriter, value: unknown): void {
  const bytes = encodeValue(value);
  writer.raw(bytes);
}

/** Encodes `value` on its own. Throws {@link UnsendableValueError}. */
export function encodeValue(value: unknown, bytesMax = STRUCTURED_VALUE_BYTES_MAX): Uint8Array {
  let bytes: Uint8Array;
  try {
    bytes = packr.pack(value);
  } catch (cause) {
    throw new UnsendableValueError(`value cannot be encoded: ${reasonOf(cause)}`, { cause });
  }
  if (bytes.length > bytesMax) {
    throw new UnsendableValueError(`value of ${bytes.length} encoded bytes, limit ${bytesMax}`);
  }
  return bytes;
}

/**
 * Decodes one value that fills `bytes`, and keeps no view of them. Throws {@link WireError} for input that is
 * malformed, too large, too deep, or of an unsupported kind.
 */
export function decodeValue(bytes: Uint8Array, bytesMax = STRUCTURED_VALUE_BYTES_MAX): unknown {
  if (bytes.length > bytesMax) throw new WireError("value too large", 0);
  checkMessagePack(bytes);
  try {
    return packr.unpack(keepingByteOrderMarks(bytes));
  } catch (cause) {
    throw new WireError(`malformed value: ${reasonOf(cause)}`, 0);
  }
}

function reasonOf(cause: unknown): string {
  return cause instanceof Error ? cause.message : String(cause);
}

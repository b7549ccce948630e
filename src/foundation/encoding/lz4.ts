/**
 * LZ4 for whole buffers that go to files. The package `lz4-wasm-nodejs` does the work (lz4_flex with its
 * checked decoder, so damaged input is an error and never a read out of bounds).
 *
 * Layout: the unpacked length as a little-endian u32, then one LZ4 block. The length comes from outside. So
 * before memory is allocated, it is checked against the caller's limit and against what so few bytes can
 * expand to.
 *
 * The package compiles WebAssembly when it is loaded, so it is loaded at the first use: nodes without a disk start sooner. The build puts
 * it inside this package (packaging/portable.ts).
 */
import { Buffer } from "node:buffer";
import { createRequire } from "node:module";
import { WireError } from "./wire-error.ts";

type Lz4 = typeof import("lz4-wasm-nodejs");

const LENGTH_BYTES = 4;
/** No LZ4 block expands further, because each byte of a match length stands for at most 255 bytes. */
const RATIO_MAX = 255;

let loaded: Lz4 | null = null;

function lz4(): Lz4 {
  loaded ??= createRequire(import.meta.url)("lz4-wasm-nodejs") as Lz4;
  return loaded;
}

/** Returns `bytes` packed, for the caller to keep; in the worst case half a percent and 24 bytes longer. */
export function lz4Compress(bytes: Uint8Array): Uint8Array {
  return lz4().compress(bytes);
}

/** Returns `bytes` in the layout of {@link lz4Compress} without searching for matches: as one run of literals. */
export function lz4Store(bytes: Uint8Array): Uint8Array {
  // The token holds a length of up to 14. For a longer one it holds 15, and further bytes add to that until one is below 255.
  const rest = bytes.length - 15;
  const start = LENGTH_BYTES + 1 + (rest < 0 ? 0 : Math.floor(rest / 255) + 1);
  const block = Buffer.allocUnsafeSlow(start + bytes.length);
  block.writeUInt32LE(bytes.length);
  block[LENGTH_BYTES] = Math.min(bytes.length, 15) << 4;
  if (rest >= 0) block.fill(255, LENGTH_BYTES + 1, start - 1)[start - 1] = rest % 255;
  block.set(bytes, start);
  return block;
}

/**
 * Unpacks what `lz4Compress` packed, for the caller to keep. Throws `WireError` for other input, and for more
 * than `decompressedBytesMax` bytes. Damaged input can still unpack to wrong data: protect it with a
 * checksum.
 */
export function lz4Decompress(bytes: Uint8Array, decompressedBytesMax: number): Uint8Array {
  if (bytes.length <= LENGTH_BYTES) throw new WireError("truncated compressed data", bytes.length);
  const length = Buffer.from(bytes.buffer, bytes.byteOffset, LENGTH_BYTES).readUInt32LE();
  if (length > decompressedBytesMax) {
    throw new WireError(`compressed data declares ${length} bytes, the limit is ${decompressedBytesMax}`, 0);
  }
  if (length > (bytes.length - LENGTH_BYTES) * RATIO_MAX) {
    throw new WireError(`compressed data declares ${length} bytes, more than it can expand to`, 0);
  }
  const codec = lz4();
  let unpacked: Uint8Array;
  try {
    unpacked = codec.decompress(bytes);
  } catch (error) {
    throw new WireError(`decompression failed: ${reasonOf(error)}`, LENGTH_BYTES);
  }
  if (unpacked.length !== length) {
    throw new WireError(`decompressed to ${unpacked.length} bytes instead of the declared ${length}`, 0);
  }
  return unpacked;
}

/** The package throws plain strings. */
function reasonOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

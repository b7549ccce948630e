/**
 * The envelope of everything in the change stream: length, CRC-32 of the rest, format version, kind, payload.
 * @see docs/reference/change-format.md
 */
// @public
import { Buffer } from "node:buffer";
import { ByteReader } from "../../../foundation/encoding/byte-reader.ts";
import { ByteWriter } from "../../../foundation/encoding/byte-writer.ts";
import { crc32 } from "../../../foundation/encoding/crc32.ts";
import { lz4Compress, lz4Decompress } from "../../../foundation/encoding/lz4.ts";
import { WireError } from "../../../foundation/encoding/wire-error.ts";

export const CHANGE_FORMAT_VERSION = 1;

export const FRAME_KINDS = Object.freeze({
  entry: 1,
  snapshot: 2,
  batch: 3,
  json: 4,
  compressed: 5,
  backup: 6,
});

/** The size of a frame's length and checksum fields. */
const PREFIX_BYTES = 8;
export const CHANGE_FRAME_BYTES_MAX = 1024 * 1024 * 1024;

/** Starts a frame at the end of `writer`, and returns its offset for {@link endFrame}. */
export function beginFrame(writer: ByteWriter, kind: number): number {
  const start = writer.length;
  writer.u32(0);
  writer.u32(0);
  writer.u8(CHANGE_FORMAT_VERSION);
  writer.u8(kind);
  return start;
}

export function endFrame(writer: ByteWriter, start: number): void {
  writer.patchU32(start, writer.length - start - PREFIX_BYTES);
  writer.patchU32(start + 4, crc32(writer.view(start + PREFIX_BYTES)));
}

/** The kind that a frame claims to have. It is not checked. */
export function kindOfFrame(frame: Uint8Array): number | undefined {
  return frame[PREFIX_BYTES + 1];
}

/** The checksum that a frame claims to have. It is not checked. */
export function checksumOfFrame(frame: Uint8Array): number {
  return new ByteReader(frame, 4).u32();
}

/** As {@link endFrame} for a frame that is written in `pieces`, with a `pause` after each. Rejects if no reader would accept its size. */
export async function collectFrame(
  pieces: Iterable<Uint8Array>,
  pause: () => Promise<void>,
): Promise<Uint8Array[]> {
  const prefix = Buffer.alloc(PREFIX_BYTES);
  const all: Uint8Array[] = [prefix];
  let [length, checksum] = [0, 0];
  for (const piece of pieces) {
    const body = all.length === 1 ? piece.subarray(PREFIX_BYTES) : piece;
    all.push(body);
    length += body.length;
    if (PREFIX_BYTES + length > CHANGE_FRAME_BYTES_MAX) throw new WireError("change frame is too large", 0);
    if (body.length > 0) checksum = crc32(body, 0, checksum);
    await pause();
  }
  prefix.writeUInt32BE(length, 0);
  prefix.writeUInt32BE(checksum, 4);
  return all;
}

/** Wraps a whole frame in a compressed one. */
export function compressFrame(frame: Uint8Array): Uint8Array {
  const writer = new ByteWriter();
  const start = beginFrame(writer, FRAME_KINDS.compressed);
  writer.raw(lz4Compress(frame));
  endFrame(writer, start);
  return writer.take();
}

export interface OpenedFrame {
  readonly kind: number;
  /** A reader positioned at the start of the payload. */
  readonly reader: ByteReader;
}

/** Checks one whole frame, and unwraps it if it is compressed. Throws `WireError`. */
export function openFrame(frame: Uint8Array): OpenedFrame {
  const outer = checkFrame(frame);
  if (outer.kind !== FRAME_KINDS.compressed) return outer;
  return checkFrame(lz4Decompress(outer.reader.raw(outer.reader.remaining), CHANGE_FRAME_BYTES_MAX));
}

function checkFrame(frame: Uint8Array): OpenedFrame {
  const reader = new ByteReader(frame);
  if (reader.u32() !== frame.length - PREFIX_BYTES) throw new WireError("truncated change frame", 0);
  if (reader.u32() !== crc32(frame, PREFIX_BYTES)) throw new WireError("checksum does not match", 4);
  const version = reader.u8();
  if (version !== CHANGE_FORMAT_VERSION) reader.fail(`change frame of unknown format version ${version}`);
  return { kind: reader.u8(), reader };
}

/** Cuts a stream of bytes into frames. */
export class FrameSplitter {
  /** Bytes of a frame that is not complete yet. */
  pendingBytes = 0;
  readonly #frameBytesMax: number;
  #pieces: Uint8Array[] = [];
  #neededBytes = PREFIX_BYTES;

  constructor(frameBytesMax = CHANGE_FRAME_BYTES_MAX) {
    this.#frameBytesMax = frameBytesMax;
  }

  /** The frames that `bytes` completes, unchecked. They may be views of `bytes`, which must not change afterwards. */
  push(bytes: Uint8Array): Uint8Array[] {
    this.#pieces.push(bytes);
    this.pendingBytes += bytes.length;
    if (this.pendingBytes < this.#neededBytes) return [];
    let rest = this.#pieces.length === 1 ? bytes : Buffer.concat(this.#pieces);
    const frames: Uint8Array[] = [];
    for (;;) {
      this.#neededBytes = PREFIX_BYTES + (rest.length < PREFIX_BYTES ? 0 : new ByteReader(rest).u32());
      if (this.#neededBytes > this.#frameBytesMax) throw new WireError("change frame is too large", 0);
      if (rest.length < this.#neededBytes) break;
      frames.push(rest.subarray(0, this.#neededBytes));
      rest = rest.subarray(this.#neededBytes);
    }
    this.#pieces = rest.length === 0 ? [] : [rest];
    this.pendingBytes = rest.length;
    return frames;
  }
}

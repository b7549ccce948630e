/**
 * The format of logs and snapshots. A file is a header and frames. Numbers are little-endian.
 *
 *   file header   magic (8 bytes), generation (double), length of the previous log (double), salt (32), checksum (32)
 *   frame         salt (32), length (32), synced length (double), checksum of the payload (32), checksum (32), payload
 *
 * Checksums are CRC-32C. The salt is random for each file, so neither a stored value nor the remains of another file can
 * pass for a frame. The synced length says how much of the file was durable when the frame was written. It distinguishes a torn
 * end, which may be dropped, from damage.
 */
import { Buffer } from "node:buffer";
import { closeSync, fstatSync, openSync, readSync } from "node:fs";
import { crc32c } from "node:zlib";
import { CremaError } from "../../../foundation/base/errors.ts";

const MAGIC = Buffer.from("CREMALS1");
export const FILE_HEADER_BYTES = 32;
export const FRAME_HEADER_BYTES = 24;
const READ_BYTES = 1024 * 1024;

export interface FileHeader {
  readonly generation: number;
  readonly previousLogBytes: number;
  readonly salt: number;
}

/** Returns a random salt. It is never 0, because a hole in a file reads as zeros. */
export function newSalt(): number {
  return ((crypto.getRandomValues(new Uint32Array(1))[0] as number) | 1) >>> 0;
}

export function encodeFileHeader({ generation, previousLogBytes, salt }: FileHeader): Buffer {
  const bytes = Buffer.alloc(FILE_HEADER_BYTES);
  MAGIC.copy(bytes);
  bytes.writeDoubleLE(generation, 8);
  bytes.writeDoubleLE(previousLogBytes, 16);
  bytes.writeUInt32LE(salt, 24);
  bytes.writeUInt32LE(crc32c(bytes.subarray(0, 28)), 28);
  return bytes;
}

/** Fills in the header of `frame`, whose payload follows it. */
export function sealFrame(frame: Buffer, salt: number, syncedBytes: number): void {
  frame.writeUInt32LE(salt, 0);
  frame.writeUInt32LE(frame.length - FRAME_HEADER_BYTES, 4);
  frame.writeDoubleLE(syncedBytes, 8);
  frame.writeUInt32LE(crc32c(frame.subarray(FRAME_HEADER_BYTES)), 16);
  frame.writeUInt32LE(crc32c(frame.subarray(0, 20)), 20);
}

export function damaged(path: string, problem: string): CremaError {
  return new CremaError(
    "CREMA_STORE_DAMAGED",
    `${path} ${problem}: restore the directory, or start with an empty one`,
  );
}

export class FrameReader {
  readonly path: string;
  readonly size: number;
  readonly header: FileHeader;
  /** The end of the last valid frame that was read. */
  position = FILE_HEADER_BYTES;
  readonly #descriptor: number;
  #window = Buffer.alloc(0);
  #windowStart = 0;

  private constructor(path: string, descriptor: number, generation: number) {
    this.path = path;
    this.#descriptor = descriptor;
    this.size = fstatSync(descriptor).size;
    const bytes = this.#read(0, FILE_HEADER_BYTES);
    if (
      bytes === null ||
      !bytes.subarray(0, 8).equals(MAGIC) ||
      bytes.readUInt32LE(28) !== crc32c(bytes.subarray(0, 28))
    )
      throw damaged(path, "has a damaged header");
    if (bytes.readDoubleLE(8) !== generation) throw damaged(path, "is another file under this name");
    this.header = { generation, previousLogBytes: bytes.readDoubleLE(16), salt: bytes.readUInt32LE(24) };
  }

  /** Opens a file for the duration of `read`. Throws CREMA_STORE_DAMAGED if its header is not that of `generation`. */
  static use<Result>(path: string, generation: number, read: (reader: FrameReader) => Result): Result {
    const descriptor = openSync(path, "r");
    try {
      return read(new FrameReader(path, descriptor, generation));
    } finally {
      closeSync(descriptor);
    }
  }

  /** The payload of the next frame, or null at the end of the file or at an invalid frame. */
  next(): Buffer | null {
    const header = this.#frameHeaderAt(this.position);
    if (header === null) return null;
    const payload = this.#read(this.position + FRAME_HEADER_BYTES, header.readUInt32LE(4));
    if (payload === null || crc32c(payload) !== header.readUInt32LE(16)) return null;
    this.position += FRAME_HEADER_BYTES + payload.length;
    return payload;
  }

  /** Whether a later frame says that the bytes at the current position had been synced. */
  wasSynced(): boolean {
    const salt = Buffer.alloc(4);
    salt.writeUInt32LE(this.header.salt);
    for (let start = this.position; start < this.size; start += READ_BYTES) {
      const bytes = this.#read(start, Math.min(READ_BYTES + salt.length - 1, this.size - start)) as Buffer;
      for (let at = bytes.indexOf(salt); at !== -1; at = bytes.indexOf(salt, at + 1))
        if ((this.#frameHeaderAt(start + at)?.readDoubleLE(8) ?? 0) > this.position) return true;
    }
    return false;
  }

  #frameHeaderAt(position: number): Buffer | null {
    const header = this.#read(position, FRAME_HEADER_BYTES);
    if (header === null || header.readUInt32LE(0) !== this.header.salt) return null;
    return header.readUInt32LE(20) === crc32c(header.subarray(0, 20)) ? header : null;
  }

  /** Reads a range of the file, or returns null if the file ends earlier. Results stay valid, because a window is never reused. */
  #read(position: number, length: number): Buffer | null {
    if (position + length > this.size) return null;
    if (position < this.#windowStart || position + length > this.#windowStart + this.#window.length) {
      const window = Buffer.allocUnsafe(Math.min(Math.max(length, READ_BYTES), this.size - position));
      for (let done = 0; done < window.length;) {
        const bytes = readSync(this.#descriptor, window, done, window.length - done, position + done);
        if (bytes === 0) throw damaged(this.path, "was truncated while it was being read");
        done += bytes;
      }
      this.#window = window;
      this.#windowStart = position;
    }
    return this.#window.subarray(position - this.#windowStart, position - this.#windowStart + length);
  }
}

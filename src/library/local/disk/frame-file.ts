/** Writes a log or snapshot. A file gets its name only when its beginning is durable, so a named file always has a header. */
import type { Buffer } from "node:buffer";
import {
  closeSync,
  fdatasyncSync,
  fsyncSync,
  ftruncateSync,
  openSync,
  renameSync,
  rmSync,
  writeSync,
} from "node:fs";
import { dirname } from "node:path";
import { encodeFileHeader, FILE_HEADER_BYTES, newSalt, sealFrame } from "./frames.ts";

export const TEMPORARY_SUFFIX = ".tmp";
const OWNER_ONLY = 0o600;

export class FrameFile {
  readonly path: string;
  readonly generation: number;
  /** Bytes up to the end of the last complete frame. */
  length: number;
  syncedBytes = 0;
  readonly salt: number;
  readonly #descriptor: number;
  #hasTornEnd = false;

  private constructor(path: string, descriptor: number, generation: number, salt: number, length: number) {
    this.path = path;
    this.#descriptor = descriptor;
    this.generation = generation;
    this.salt = salt;
    this.length = length;
  }

  /** Creates a file under a temporary name, until {@link FrameFile.publish}. */
  static create(path: string, generation: number, previousLogBytes: number): FrameFile {
    const salt = newSalt();
    const descriptor = openSync(path + TEMPORARY_SUFFIX, "w", OWNER_ONLY);
    const file = new FrameFile(path, descriptor, generation, salt, FILE_HEADER_BYTES);
    try {
      file.#writeAt(encodeFileHeader({ generation, previousLogBytes, salt }), 0);
    } catch (error) {
      file.discard();
      throw error;
    }
    return file;
  }

  /** Opens a log to continue it after `length` bytes, and drops the rest. */
  static resume(path: string, generation: number, salt: number, length: number): FrameFile {
    const file = new FrameFile(path, openSync(path, "r+"), generation, salt, length);
    try {
      ftruncateSync(file.#descriptor, length);
      file.sync();
    } catch (error) {
      file.close();
      throw error;
    }
    return file;
  }

  /** Turns the file at `oldPath` into an empty log without a predecessor, and makes its new name durable. */
  static recycle(oldPath: string, path: string, generation: number): FrameFile {
    const salt = newSalt();
    const file = new FrameFile(path, openSync(oldPath, "r+"), generation, salt, FILE_HEADER_BYTES);
    try {
      ftruncateSync(file.#descriptor, FILE_HEADER_BYTES);
      file.#writeAt(encodeFileHeader({ generation, previousLogBytes: 0, salt }), 0);
      file.sync();
      renameSync(oldPath, path);
      syncDirectoryOf(path);
    } catch (error) {
      file.close();
      throw error;
    }
    return file;
  }

  /** Appends a frame whose header is still to be filled in. If it fails, it can be tried again. */
  append(frame: Buffer): void {
    if (this.#hasTornEnd) ftruncateSync(this.#descriptor, this.length);
    sealFrame(frame, this.salt, this.syncedBytes);
    this.#hasTornEnd = true;
    this.#writeAt(frame, this.length);
    this.#hasTornEnd = false;
    this.length += frame.length;
  }

  sync(): void {
    if (this.syncedBytes === this.length) return;
    fdatasyncSync(this.#descriptor);
    this.syncedBytes = this.length;
  }

  /** Syncs the file and gives it its name. The caller then syncs the directory. */
  publish(): void {
    this.sync();
    renameSync(this.path + TEMPORARY_SUFFIX, this.path);
  }

  close(): void {
    closeSync(this.#descriptor);
  }

  /** Closes and deletes a file that was not published. */
  discard(): void {
    this.close();
    rmSync(this.path + TEMPORARY_SUFFIX, { force: true });
  }

  #writeAt(bytes: Buffer, position: number): void {
    for (let done = 0; done < bytes.length;)
      done += writeSync(this.#descriptor, bytes, done, bytes.length - done, position + done);
  }
}

/** Makes the name of a file durable. Windows cannot sync a directory; NTFS journals its names. */
export function syncDirectoryOf(path: string): void {
  if (process.platform === "win32") return;
  const descriptor = openSync(dirname(path), "r");
  try {
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}

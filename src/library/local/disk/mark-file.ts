/**
 * The file in which the embedded store marks how far its newest log is synced. @see src/storage/log-files/log-end.ts
 *
 *   u32 CRC-32C of the rest | u32 salt of the log | u32 salt of the log before | f64 generation | f64 synced bytes; little-endian
 */

import { closeSync, constants, fdatasyncSync, openSync, readFileSync, writeSync } from "node:fs";
import { crc32c } from "node:zlib";
import { CremaError } from "../../../foundation/base/errors.ts";
import { errorCode } from "../../../foundation/base/system-error.ts";
import { lostEndMessage, type MarkFile } from "../../../storage/log-files/log-end.ts";
import type { FrameFile } from "./frame-file.ts";

const MARK_BYTES = 28;

/** A log as it was found or written. Its salt distinguishes it from a later log of the same generation. */
export type LogExtent = Pick<FrameFile, "generation" | "salt" | "syncedBytes">;

export class StoreMarkFile implements MarkFile<LogExtent> {
  readonly path: string;
  /** A sync would block the program, so the mark is left to the operating system until the store closes. */
  readonly syncEveryMs = null;
  readonly #bytes = Buffer.alloc(MARK_BYTES);
  #descriptor: number | null = null;
  #log: LogExtent | null = null;
  #previousSalt = 0;

  constructor(path: string) {
    this.path = path;
  }

  /**
   * Throws CREMA_STORE_DAMAGED if the newest log ends before the mark. `newest` is null if there is no log. A log with an unknown salt is
   * accepted, because the store was cleared after the mark was written.
   */
  verify(newest: LogExtent | null): void {
    const bytes = readIfPresent(this.path);
    if (bytes?.length !== MARK_BYTES || bytes.readUInt32LE(0) !== crc32c(bytes.subarray(4))) return;
    const [generation, syncedBytes] = [bytes.readDoubleLE(12), bytes.readDoubleLE(20)];
    const isCut = newest?.salt === bytes.readUInt32LE(4) && newest.syncedBytes < syncedBytes;
    const isMissing =
      newest === null || (newest.salt === bytes.readUInt32LE(8) && newest.generation === generation - 1);
    if (newest?.salt === bytes.readUInt32LE(4)) this.#previousSalt = bytes.readUInt32LE(8);
    if (!isCut && !isMissing) return;
    const found = isCut ? `has ${newest.syncedBytes} valid bytes` : "is missing";
    throw new CremaError(
      "CREMA_STORE_DAMAGED",
      lostEndMessage(
        `log ${generation} of the store ${found}, although ${syncedBytes} bytes were synced`,
        "Restore the directory from a copy",
        this.path,
      ),
    );
  }

  /** Every new log must be written at least once, because the mark also names the log before it. */
  write(log: LogExtent, sync: boolean): void {
    if (this.#log !== null && this.#log !== log) this.#previousSalt = this.#log.salt;
    this.#log = log;
    const bytes = this.#bytes;
    bytes.writeUInt32LE(log.salt, 4);
    bytes.writeUInt32LE(this.#previousSalt, 8);
    bytes.writeDoubleLE(log.generation, 12);
    bytes.writeDoubleLE(log.syncedBytes, 20);
    bytes.writeUInt32LE(crc32c(bytes.subarray(4)), 0);
    this.#descriptor ??= openSync(this.path, constants.O_WRONLY | constants.O_CREAT, 0o600);
    writeSync(this.#descriptor, bytes, 0, MARK_BYTES, 0);
    if (sync) fdatasyncSync(this.#descriptor);
  }

  close(): void {
    if (this.#descriptor !== null) closeSync(this.#descriptor);
    this.#descriptor = null;
  }
}

function readIfPresent(path: string): Buffer | null {
  try {
    return readFileSync(path);
  } catch (error) {
    if (errorCode(error) === "ENOENT") return null;
    throw error;
  }
}

/**
 * How far the newest log is known to be synced, kept in a file of its own. A log that ends earlier has lost acknowledged changes, which
 * would otherwise look like a torn write. The mark follows the log, so it may be too low and is never too high.
 *
 *   u32 CRC-32C of the rest | u32 salt of the log | u32 salt of the log before | f64 generation | f64 synced bytes; little-endian
 */
import { closeSync, constants, fdatasyncSync, openSync, readFileSync, writeSync } from "node:fs";
import { CremaError } from "../../../foundation/base/errors.ts";
import { errorCode } from "../../../foundation/base/system-error.ts";
import { crc32c } from "../../../network/wire/crc32c.ts";
import type { FrameFile } from "./frame-file.ts";

const MARK_BYTES = 28;
/** The mark lags by this much while the program writes. The system writes it back, and `close` syncs it. */
const WRITE_EVERY_MS = 10;

/** A log as it was found or written. Its salt tells it from a later log of the same generation. */
export type LogExtent = Pick<FrameFile, "generation" | "salt" | "syncedBytes">;

export class LogEndFile {
  readonly #path: string;
  readonly #bytes = Buffer.alloc(MARK_BYTES);
  #descriptor: number | null = null;
  #log: LogExtent | null = null;
  #previousSalt = 0;
  #writtenAtMs = Number.NEGATIVE_INFINITY;
  #timer: NodeJS.Timeout | null = null;
  #hasWarned = false;

  constructor(path: string) {
    this.#path = path;
  }

  /**
   * Throws CREMA_STORE_DAMAGED if `newest`, the newest log (null: there is none), ends before the mark. Unrelated logs pass: the store
   * was cleared after the mark was written.
   */
  verify(newest: LogExtent | null): void {
    const bytes = readIfPresent(this.#path);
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
      `log ${generation} of the store ${found}, although ${syncedBytes} bytes were synced. ` +
        `Restore the directory from a copy, or delete ${this.#path} to accept the loss`,
    );
  }

  /** `log` is the newest log, and has been synced. */
  advance(log: LogExtent): void {
    const isNew = log !== this.#log;
    if (isNew && this.#log !== null) this.#previousSalt = this.#log.salt;
    this.#log = log;
    if (isNew || performance.now() - this.#writtenAtMs >= WRITE_EVERY_MS) this.#write(false);
    else this.#timer ??= setTimeout(() => this.#write(false), WRITE_EVERY_MS).unref();
  }

  /** Writes and syncs the final mark. */
  close(): void {
    this.#write(true);
    if (this.#descriptor !== null) closeSync(this.#descriptor);
    this.#descriptor = null;
    this.#log = null;
  }

  /** A failure costs only the detection of later damage, so it is one warning. */
  #write(sync: boolean): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
    if (this.#log === null) return;
    const bytes = this.#bytes;
    bytes.writeUInt32LE(this.#log.salt, 4);
    bytes.writeUInt32LE(this.#previousSalt, 8);
    bytes.writeDoubleLE(this.#log.generation, 12);
    bytes.writeDoubleLE(this.#log.syncedBytes, 20);
    bytes.writeUInt32LE(crc32c(bytes.subarray(4)), 0);
    this.#writtenAtMs = performance.now();
    try {
      this.#descriptor ??= openSync(this.#path, constants.O_WRONLY | constants.O_CREAT, 0o600);
      writeSync(this.#descriptor, bytes, 0, MARK_BYTES, 0);
      if (sync) fdatasyncSync(this.#descriptor);
    } catch (error) {
      if (!this.#hasWarned)
        process.emitWarning(
          `cannot write ${this.#path}; a loss of the log's end may go undetected: ${String(error)}`,
          { code: "CREMA_STORE_UNWRITABLE" },
        );
      this.#hasWarned = true;
    }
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

/**
 * The last record of a log that is known to be synced, kept in a file outside the log's folder. A log that ends earlier has lost
 * acknowledged records, which would otherwise look like a torn write.
 *
 * The mark is written after the records and never delays them, so it may be too low and is never too high. It is exact after a clean
 * stop. @see docs/decisions/0011-log-in-leveldb.md
 */

import { CremaError } from "../../foundation/base/errors.ts";
import type { NodeId } from "../../foundation/base/ids.ts";
import { ByteReader } from "../../network/wire/byte-reader.ts";
import { ByteWriter } from "../../network/wire/byte-writer.ts";
import { CELL_CONTENT_BYTES_MAX, SlotFile } from "./slot-file.ts";

/** The mark lags by this much when the process is killed. */
const WRITE_EVERY_MS = 10;
/** The mark lags by this much when the power fails. */
const SYNC_EVERY_MS = 1_000;
const CELL = 0;

/** The name of the file, beside the folder of the log. */
export const LOG_END_FILE = "high-water";

interface Mark {
  readonly sequence: number;
  /** The owner of the log. A release without marks may have archived that log and begun another. */
  readonly node: NodeId;
}

export class LogEnd {
  readonly #path: string;
  readonly #file: SlotFile;
  readonly #warn: (message: string) => void;
  #wanted: Mark | null = null;
  #written: Mark | null = null;
  #isSynced = true;
  #syncedAtMs = Number.NEGATIVE_INFINITY;
  #timer: NodeJS.Timeout | null = null;
  #writing: Promise<void> | null = null;
  #hasWarned = false;
  #isClosed = false;

  constructor(path: string, warn: (message: string) => void) {
    this.#path = path;
    this.#file = new SlotFile(path);
    this.#warn = warn;
  }

  /** Rejects with CREMA_STORE_DAMAGED if a log of `node` (null: it names none) that ends at `lastSequence` is shorter than it was. */
  async verify(node: NodeId | null, lastSequence: number): Promise<void> {
    const cell = (await this.#file.read()).get(CELL);
    if (cell === undefined) return;
    const reader = new ByteReader(cell);
    const [sequence, owner] = [reader.varint(), reader.nodeId()];
    if (sequence <= lastSequence || (node !== null && node !== owner)) return;
    throw new CremaError(
      "CREMA_STORE_DAMAGED",
      `the log has lost its end: it has ${lastSequence} of the ${sequence} records that were synced. ` +
        `Restore a backup into an empty directory, or delete ${this.#path} to accept the loss`,
    );
  }

  /** The log of `node` is synced up to the record `sequence`. */
  advance(node: NodeId, sequence: number): void {
    this.#wanted = { node, sequence };
    if (this.#writing === null && this.#timer === null) this.#write();
  }

  /** Writes and syncs the final mark. Idempotent. */
  async close(): Promise<void> {
    this.#isClosed = true;
    if (this.#timer !== null) clearTimeout(this.#timer);
    await this.#writing;
    await this.#store(true);
    await this.#file.close();
  }

  #write(): void {
    this.#timer = null;
    if (this.#isClosed || this.#isDone) return;
    this.#writing = this.#store(performance.now() - this.#syncedAtMs >= SYNC_EVERY_MS).then((isStored) => {
      this.#writing = null;
      if (!this.#isClosed)
        this.#timer = setTimeout(() => this.#write(), isStored ? WRITE_EVERY_MS : SYNC_EVERY_MS).unref();
    });
  }

  get #isDone(): boolean {
    return this.#wanted === this.#written && this.#isSynced;
  }

  /** A failure costs only the detection of later damage, so it is logged once and does not stop the log. */
  async #store(sync: boolean): Promise<boolean> {
    const mark = this.#wanted;
    if (mark === null || this.#isDone || (mark === this.#written && !sync)) return true;
    const writer = new ByteWriter(CELL_CONTENT_BYTES_MAX);
    writer.varint(mark.sequence);
    writer.nodeId(mark.node);
    try {
      await this.#file.write(new Map([[CELL, writer.copy()]]), sync);
    } catch (error) {
      if (!this.#hasWarned)
        this.#warn(`cannot write ${this.#path}; a loss of the log's end may go undetected: ${String(error)}`);
      this.#hasWarned = true;
      return false;
    }
    this.#written = mark;
    this.#isSynced = sync;
    if (sync) this.#syncedAtMs = performance.now();
    return true;
  }
}

/**
 * Watches the free space of a file system. Too little of it is told before there is none: a node that still can write hands over
 * in better order.
 */

import { statfs } from "node:fs/promises";

const POLL_MS = 1_000;
/** Space is back when there is so much more than the least. */
const RECOVERED_FACTOR = 1.25;

export class FreeSpace {
  readonly #directory: string;
  readonly #bytesMin: number;
  readonly #onLow: (reason: string | null) => void;
  readonly #onLooked: () => void;
  #low = false;
  #timer: NodeJS.Timeout | null = null;
  #closed = false;
  /** Bytes that were free when it was looked last. */
  freeBytes = Number.POSITIVE_INFINITY;

  /** `onLow`: there is less than `bytesMin` (why), or enough again (null). `onLooked` is called after each measurement. */
  constructor(
    directory: string,
    bytesMin: number,
    onLow: (reason: string | null) => void,
    onLooked: () => void,
  ) {
    this.#directory = directory;
    this.#bytesMin = bytesMin;
    this.#onLow = onLow;
    this.#onLooked = onLooked;
  }

  /** The free bytes beyond those with which a node resumes. It is negative near the minimum. */
  get spareBytes(): number {
    return this.freeBytes - this.#bytesMin * RECOVERED_FACTOR;
  }

  /** Measures now instead of at the next poll. A file system that is gone is reported by the next write. */
  refresh(): Promise<void> {
    return this.#look().catch(() => {});
  }

  /** Begins to watch. Rejects when the file system cannot be asked. */
  async start(): Promise<void> {
    await this.#look();
    this.#arm();
  }

  /** Whether `bytes` more would fit, beside the least that should stay free for others to be logged in. */
  async hasSpace(bytes: number): Promise<boolean> {
    await this.#look();
    return this.freeBytes >= bytes * 2 + SPARE_BYTES;
  }

  close(): void {
    this.#closed = true;
    if (this.#timer !== null) clearTimeout(this.#timer);
  }

  #arm(): void {
    if (this.#closed) return;
    this.#timer = setTimeout(() => void this.refresh().then(() => this.#arm()), POLL_MS);
    this.#timer.unref();
  }

  async #look(): Promise<void> {
    // Blocks are counted in `frsize`. On folders that containers get from their host, `bsize` is up to 512 times as large.
    const { bavail, frsize } = await statfs(this.#directory);
    this.freeBytes = bavail * frsize;
    if (this.#closed) return;
    this.#onLooked();
    const low = this.freeBytes < this.#bytesMin * (this.#low ? RECOVERED_FACTOR : 1);
    if (low === this.#low) return;
    this.#low = low;
    const mebibytes = (bytes: number): string => `${(bytes / 1024 / 1024).toFixed(0)} MiB`;
    this.#onLow(
      low
        ? `only ${mebibytes(this.freeBytes)} of disk space is free, below the minimum of ${mebibytes(this.#bytesMin)}`
        : null,
    );
  }
}

/** What LevelDB needs to open and write at all. */
const SPARE_BYTES = 4 * 1024 * 1024;

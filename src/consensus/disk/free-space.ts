/**
 * Watches the free space of a file system. Too little of it is told before there is none: a node that still can write hands over
 * in better order.
 */

import { execFile } from "node:child_process";
import type { StatsFs } from "node:fs";
import { statfs } from "node:fs/promises";
import { promisify } from "node:util";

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
  #blockBytes: number | null = null;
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
    const found = await statfs(this.#directory);
    this.#blockBytes ??= await blockBytes(this.#directory, found);
    this.freeBytes = found.bavail * this.#blockBytes;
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

// The unit in which a file system counts its blocks. That is `frsize`, which older releases of Node.js do not tell; `bsize` is the size of
// a good transfer. Mostly both are the same. On the folders that containers get from their host (virtiofs, gRPC FUSE) `bsize` is up to
// 2 MiB and a block 4 KiB, so that 8 MiB of free space would look like 2 GiB.

const run = promisify(execFile);
/** No file system has larger blocks, but for those where `bsize` is something else. */
const BLOCK_BYTES_MAX = 64 * 1024;
const ANSWER_TIMEOUT_MS = 5_000;

/** Bytes of a block of the file system of `directory`, which `stats` is about. */
export async function blockBytes(
  directory: string,
  stats: StatsFs & { readonly frsize?: number },
): Promise<number> {
  const { frsize, bsize, blocks } = stats;
  if (frsize !== undefined && frsize > 0) return frsize;
  if (bsize <= BLOCK_BYTES_MAX || blocks === 0) return bsize;
  return (await askDf(directory, blocks)) ?? bsize;
}

/** `df` knows the size in KiB, and so what each of `blocks` has; null without an answer. */
export async function askDf(directory: string, blocks: number): Promise<number | null> {
  try {
    const { stdout } = await run("df", ["-Pk", directory], { timeout: ANSWER_TIMEOUT_MS });
    const kibibytes = Number(/^\S.*?\s(\d+)\s+\d+\s+\d+\s+\d+%\s/.exec(stdout.split("\n")[1] ?? "")?.[1]);
    // Some file systems keep a few blocks to themselves.
    return kibibytes > 0 ? 2 ** Math.round(Math.log2((kibibytes * 1024) / blocks)) : null;
  } catch {
    return null;
  }
}

/**
 * Holds the disk space that logging the deletion of every key would take. On a full disk, a deletion shortens this file to make
 * room for its frame. The file contains no data, so it is never read or synced.
 */
import { closeSync, openSync, statSync, truncateSync, writeSync } from "node:fs";
import { CHANGE_HEADER_BYTES } from "./changes.ts";
import { FRAME_HEADER_BYTES } from "./frames.ts";

const BLOCK_BYTES = 4_096;
const GROWTH_BYTES = 64 * 1024;
/** Extra reserve for the key that the next write adds, and for partly used blocks. */
const SLACK_BYTES = 48 * 1024;
const OWNER_ONLY = 0o600;

/** The reserve for `keys` keys with `keyBytes` bytes in all. */
export function reserveBytesFor(keys: number, keyBytes: number): number {
  return SLACK_BYTES + keys * (FRAME_HEADER_BYTES + CHANGE_HEADER_BYTES) + keyBytes;
}

export class ReserveFile {
  length: number;
  readonly #path: string;

  constructor(path: string) {
    this.#path = path;
    this.length = statSync(path, { throwIfNoEntry: false })?.size ?? 0;
  }

  /** Makes the file at least `bytes` long. */
  grow(bytes: number): void {
    if (this.length >= bytes) return;
    const descriptor = openSync(this.#path, "a", OWNER_ONLY);
    try {
      while (this.length < bytes) {
        // Zeros would take no space on a file system that compresses.
        const filler = crypto.getRandomValues(new Uint8Array(GROWTH_BYTES));
        this.length += writeSync(descriptor, filler, 0, filler.length, this.length);
      }
    } finally {
      closeSync(descriptor);
    }
  }

  /** Makes the file at most `bytes` long. */
  shrink(bytes: number): void {
    if (this.length <= bytes) return;
    truncateSync(this.#path, bytes);
    this.length = bytes;
  }

  /** Frees about `bytes`, and at least one block. Returns false if nothing was left. */
  release(bytes: number): boolean {
    if (this.length === 0) return false;
    this.shrink(Math.max(0, this.length - Math.max(BLOCK_BYTES, bytes)));
    return true;
  }
}

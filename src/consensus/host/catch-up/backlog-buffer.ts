/**
 * The entries that arrive beside a snapshot. They are committed, and are kept as encoded append requests until the snapshot is installed.
 * Raft then checks and acknowledges them like any others, so nothing in this buffer counts towards a majority.
 * @see backlog-sender.ts
 */
import { freeBuffer } from "../../../foundation/base/buffers/free-buffer.ts";
import type { BacklogPart, BacklogState } from "./backlog-sender.ts";

export class BacklogBuffer {
  readonly #parts: BacklogPart[] = [];
  #bufferedTo: number;
  #replayedTo: number;
  #isFull = false;
  #bytes = 0;

  constructor(snapshotIndex: number) {
    this.#bufferedTo = snapshotIndex;
    this.#replayedTo = snapshotIndex;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get state(): BacklogState {
    return { bufferedTo: this.#bufferedTo, replayedTo: this.#replayedTo, isFull: this.#isFull };
  }

  /** Keeps a copy of `part` if it is the next one, and fits into `freeBytes`. */
  add(part: BacklogPart, freeBytes: number): void {
    if (part.after !== this.#bufferedTo) return;
    this.#isFull ||= part.bytes.length > freeBytes;
    if (this.#isFull) return;
    this.#parts.push({ ...part, bytes: new Uint8Array(part.bytes) });
    this.#bufferedTo = part.last;
    this.#bytes += part.bytes.length;
  }

  /** Passes the oldest parts to `step` until they reach `bytesMax`. The bytes are freed when `step` returns. */
  replay(bytesMax: number, step: (request: Uint8Array) => void): void {
    for (let left = bytesMax; left > 0;) {
      const part = this.#parts.shift();
      if (part === undefined) return;
      step(part.bytes);
      this.#replayedTo = part.last;
      this.#bytes -= part.bytes.length;
      left -= part.bytes.length;
      freeBuffer(part.bytes.buffer);
    }
  }
}

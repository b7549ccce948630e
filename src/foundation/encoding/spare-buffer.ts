/**
 * Keeps one large buffer for reuse. V8 counts memory outside its heap, and starts a full garbage collection
 * for every 64 MiB of it, which takes longer than all other work on large values. So the last large buffer is
 * reused. It is only weakly referenced: the next collection frees it, so a burst costs no memory for ever.
 */
import type { Buffer } from "node:buffer";

export class SpareBuffer {
  #spare: WeakRef<Buffer> | null = null;

  /** Returns `buffer`. Neither the caller nor anybody who saw it may use it any more. */
  give(buffer: Buffer): void {
    this.#spare = new WeakRef(buffer);
  }

  /** A buffer of at least `bytes` with any contents, for the caller to use; null if there is none. */
  take(bytes: number): Buffer | null {
    if (this.#spare === null) return null;
    const buffer = this.#spare.deref();
    if (buffer === undefined || buffer.length < bytes) return null;
    this.#spare = null;
    return buffer;
  }
}

/** One thread's decoded collections and sessions, least recently used first. An entry can always be decoded again. */

export interface Decoded<State> {
  /** The record's origin. While it stays the same, the value has only been appended to. */
  readonly origin: number;
  /** Bytes of the value that `state` reflects. */
  readonly length: number;
  readonly state: State;
  readonly heapBytes: number;
}

export class DecodedCache {
  readonly #entries = new Map<string, Decoded<unknown>>();
  readonly #bytesMax: number;
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Removes an entry and returns it, so that an interrupted update leaves no half-changed state behind. */
  take(key: string): Decoded<unknown> | undefined {
    const entry = this.#entries.get(key);
    if (entry === undefined) return undefined;
    this.#entries.delete(key);
    this.#bytes -= entry.heapBytes;
    return entry;
  }

  /** Adds the entry of a key that has none. It stays even if it alone exceeds the limit, or each use would decode it again. */
  put(key: string, entry: Decoded<unknown>): void {
    this.#bytes += entry.heapBytes;
    if (this.#bytes > this.#bytesMax)
      // Down to three quarters, because each new iterator of a `Map` first skips the slots of deleted entries.
      for (const oldest of this.#entries.keys()) {
        this.take(oldest);
        if (this.#bytes <= 0.75 * this.#bytesMax) break;
      }
    this.#entries.set(key, entry);
  }

  clear(): void {
    this.#entries.clear();
    this.#bytes = 0;
  }
}

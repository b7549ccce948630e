/**
 * One thread's decoded collections and sessions. An entry can always be decoded again, at the cost of its size. So large entries
 * have a pool of their own: small ones never displace them, and by default they all stay while the heap has space.
 */
import { getHeapStatistics } from "node:v8";

export interface Decoded<State> {
  /** The record's origin. While it stays the same, the value has only been appended to. */
  readonly origin: number;
  /** Bytes of the value that `state` reflects. */
  readonly length: number;
  readonly state: State;
  readonly heapBytes: number;
}

const MIB = 1024 * 1024;
const DEFAULT_BYTES_MAX = 32 * MIB;
/** The minimum log size of a large entry. A shorter log is decoded in less than a millisecond. */
const LARGE_LOG_BYTES = 16 * 1024;
/** The pool of large entries shrinks when it has grown while this share of the thread's heap limit is in use. */
const HEAP_SHARE_MAX = 0.5;

export class DecodedCache {
  readonly #small = new Pool();
  readonly #large = new Pool();
  readonly #bytesMax: number | null;
  readonly #storeBytes: () => number;
  /** The size of the large pool when its limits were last checked, or its least size since. */
  #checkedBytes = 0;

  /** `bytesMax`: the user's limit, if any. `storeBytes` returns the memory that the store uses. */
  constructor(bytesMax: number | null, storeBytes: () => number) {
    this.#bytesMax = bytesMax;
    this.#storeBytes = storeBytes;
  }

  /** Removes an entry and returns it, so that an interrupted update leaves no half-changed state behind. */
  take(key: string): Decoded<unknown> | undefined {
    return this.#small.take(key) ?? this.#large.take(key);
  }

  /** Adds the entry of a key that has none. It stays even if it alone exceeds the limit, or each use would decode it again. */
  put(key: string, entry: Decoded<unknown>): void {
    const bytesMax = this.#bytesMax;
    if (bytesMax !== null) (entry.heapBytes > bytesMax ? this.#large : this.#small).put(key, entry, bytesMax);
    else if (entry.length < LARGE_LOG_BYTES) this.#small.put(key, entry, DEFAULT_BYTES_MAX);
    else this.#large.put(key, entry, this.#largeBytesMax(entry));
  }

  clear(): void {
    this.#small.clear();
    this.#large.clear();
  }

  #largeBytesMax(added: Decoded<unknown>): number {
    const bytes = this.#large.heapBytes + added.heapBytes;
    this.#checkedBytes = Math.min(this.#checkedBytes, bytes);
    if (bytes < Math.max(DEFAULT_BYTES_MAX, this.#checkedBytes + MIB)) return Number.POSITIVE_INFINITY;
    // Logs that do not fit the store together include some that were deleted or evicted.
    const hasObsolete = this.#large.logBytes + added.length > this.#storeBytes();
    const heap = getHeapStatistics();
    if (hasObsolete || heap.used_heap_size > HEAP_SHARE_MAX * heap.heap_size_limit) return bytes - 1;
    this.#checkedBytes = bytes;
    return Number.POSITIVE_INFINITY;
  }
}

/** Entries, least recently used first. */
class Pool {
  heapBytes = 0;
  logBytes = 0;
  readonly #entries = new Map<string, Decoded<unknown>>();

  take(key: string): Decoded<unknown> | undefined {
    const entry = this.#entries.get(key);
    if (entry === undefined) return undefined;
    this.#entries.delete(key);
    this.heapBytes -= entry.heapBytes;
    this.logBytes -= entry.length;
    return entry;
  }

  put(key: string, entry: Decoded<unknown>, bytesMax: number): void {
    this.heapBytes += entry.heapBytes;
    this.logBytes += entry.length;
    if (this.heapBytes > bytesMax)
      // Evict down to three quarters of the limit, because each new iterator of a `Map` first skips the slots of deleted entries.
      for (const oldest of this.#entries.keys()) {
        this.take(oldest);
        if (this.heapBytes <= 0.75 * bytesMax) break;
      }
    this.#entries.set(key, entry);
  }

  clear(): void {
    this.#entries.clear();
    this.heapBytes = 0;
    this.logBytes = 0;
  }
}

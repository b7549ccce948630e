/**
 * Remembers keys that were evicted from the probation queue, about as many as the store holds. A key that returns meanwhile skips
 * probation. The table is direct-mapped and holds 16-bit fingerprints, so a new ghost displaces a random older one.
 *
 * It only guides eviction. Threads use it without a lock, and a repair ignores it.
 */

/** The first word holds the number of slots in use. The pages of the others are never touched, so they take no memory. */
const HEADER_BYTES = 4;
const SLOTS_PER_ENTRY = 1.5;
const SLOTS_MAX = 2 ** 25;
/** The size of the smallest record, including its slot in the index. */
const ENTRY_BYTES_MIN = 32;

export class Ghosts {
  readonly #slots: Int32Array;
  readonly #fingerprints: Uint16Array;

  constructor(buffer: ArrayBufferLike) {
    this.#slots = new Int32Array(buffer, 0, 1);
    this.#fingerprints = new Uint16Array(buffer, HEADER_BYTES);
  }

  static allocate(maxBytes: number, maxEntries: number, isShared: boolean): ArrayBufferLike {
    const entries = Math.min(maxEntries, maxBytes / ENTRY_BYTES_MIN);
    const bytes = HEADER_BYTES + 2 * Math.min(SLOTS_MAX, Math.ceil(SLOTS_PER_ENTRY * entries));
    return isShared ? new SharedArrayBuffer(bytes) : new ArrayBuffer(bytes);
  }

  /** Records the hash of an evicted key. `entries` is the number of keys in the store, at least 1. */
  add(hash: number, entries: number): void {
    const wanted = Math.min(this.#fingerprints.length, Math.ceil(SLOTS_PER_ENTRY * entries));
    const slots = this.#slots[0] as number;
    // Resizing forgets all ghosts, so it waits for a large difference.
    if (wanted > 2 * slots || slots > 2 * wanted) this.#slots[0] = wanted;
    this.#fingerprints[this.#slotOf(hash)] = fingerprintOf(hash);
  }

  has(hash: number): boolean {
    return this.#fingerprints[this.#slotOf(hash)] === fingerprintOf(hash);
  }

  #slotOf(hash: number): number {
    return (hash >>> 1) % (this.#slots[0] || 1);
  }
}

/** Returns a 16-bit fingerprint. It is never 0, which marks an empty slot. */
function fingerprintOf(hash: number): number {
  return (hash >>> 16) | 1;
}

/**
 * Finds the record of a key: extendible hashing over pages of (hash, address) slots with linear probing. The high bits of a hash choose the page
 * and the low bits the slot. The index grows and shrinks one page at a time, so it never pauses to rehash everything.
 * @see Fagin et al., "Extendible Hashing", 1979
 */
import { InvariantError } from "../../../foundation/base/assert.ts";
import { TAIL_MASKS } from "./key-hasher.ts";
import { HEADER_BYTES, keyBytesAt } from "./record.ts";
import { NO_ADDRESS, offsetOf, type SegmentPool } from "./segment.ts";

const CACHE_LINE_BYTES = 64;
const PAGE_SLOTS = 4_096;
const PAGE_SLOTS_MIN = 16;
/** The load factor above which a page is doubled or split. */
const LOAD_MAX = 0.8;
/** A page is split into at most 16. That bounds the pause, and the memory that a false expectation takes. */
const SPLIT_BITS_MAX = 4;
/** Two sibling pages with fewer keys than this together are merged. */
const MERGED_KEYS_MAX = PAGE_SLOTS / 4;

/** Keeps the reads of a prefetch from being optimized away. */
const prefetched = new Int32Array(1);

/**
 * The slots of the page that was replaced last, which the next new page takes. Without this a growing index would leave as much garbage as
 * it has pages, and V8 frees old buffers only in a full collection.
 */
let spareSlots: Int32Array | null = null;

function emptySlots(slotCount: number): Int32Array {
  if (spareSlots?.length !== 2 * slotCount) return new Int32Array(2 * slotCount);
  const slots = spareSlots.fill(NO_ADDRESS);
  spareSlots = null;
  return slots;
}

class Page {
  /** Two numbers for each slot: its hash and its address. */
  readonly slots: Int32Array;
  /** Wraps an index into `slots`, and keeps it even. */
  readonly mask: number;
  /** The number of high bits that all hashes in this page share. */
  readonly depth: number;
  count = 0;

  constructor(slotCount: number, depth: number) {
    this.slots = emptySlots(slotCount);
    this.mask = 2 * slotCount - 2;
    this.depth = depth;
  }

  add(hash: number, address: number): void {
    const { slots, mask } = this;
    let at = (hash << 1) & mask;
    while (slots[at + 1] !== NO_ADDRESS) at = (at + 2) & mask;
    slots[at] = hash;
    slots[at + 1] = address;
    this.count++;
  }

  /** Returns the slot that holds `address`. */
  slotOf(hash: number, address: number): number {
    const { slots, mask } = this;
    for (let at = (hash << 1) & mask; slots[at + 1] !== NO_ADDRESS; at = (at + 2) & mask)
      if (slots[at + 1] === address) return at;
    throw new InvariantError("invariant broken: each record is in the index");
  }
}

export class HashIndex {
  readonly #pool: SegmentPool;
  /** Pages by the `#depth` highest bits of a hash. A page of lower depth fills several consecutive places. */
  #directory: Page[] = [new Page(PAGE_SLOTS_MIN, 0)];
  #depth = 0;
  #slotCount = PAGE_SLOTS_MIN;

  constructor(pool: SegmentPool) {
    this.#pool = pool;
  }

  get allocatedBytes(): number {
    return 8 * this.#slotCount;
  }

  /** Returns the address of the key whose `length` bytes lie at `start` of `key`, or {@link NO_ADDRESS}. Reads up to 4 bytes beyond them. */
  find(hash: number, key: DataView, start: number, length: number): number {
    const { slots, mask } = this.#pageOf(hash);
    for (let at = (hash << 1) & mask; ; at = (at + 2) & mask) {
      const address = slots[at + 1] as number;
      if (address === NO_ADDRESS) return NO_ADDRESS;
      if (slots[at] === hash && this.#hasKey(address, key, start, length)) return address;
    }
  }

  /**
   * Reads the slots of the first `count` hashes into the processor's cache. JavaScript has no prefetch instruction, but the processor overlaps the
   * cache misses of a short loop whose iterations are independent.
   */
  prefetchSlots(hashes: Int32Array, count: number): void {
    let loaded = 0;
    for (let index = 0; index < count; index++) {
      const hash = hashes[index] as number;
      const { slots, mask } = this.#pageOf(hash);
      loaded ^= slots[(hash << 1) & mask] as number;
    }
    prefetched[0] = loaded;
  }

  /** Prefetches the slots of the first `count` hashes, and then their records. Overwrites the hashes. */
  prefetchRecords(hashes: Int32Array, count: number): void {
    this.prefetchSlots(hashes, count);
    for (let index = 0; index < count; index++) {
      const hash = hashes[index] as number;
      const { slots, mask } = this.#pageOf(hash);
      let at = (hash << 1) & mask;
      while (slots[at] !== hash && slots[at + 1] !== NO_ADDRESS) at = (at + 2) & mask;
      hashes[index] = slots[at + 1] as number;
    }
    let loaded = 0;
    for (let index = 0; index < count; index++) {
      const address = hashes[index] as number;
      if (address === NO_ADDRESS) continue;
      const { bytes } = this.#pool.segmentOf(address);
      const record = offsetOf(address);
      loaded ^=
        (bytes[record] as number) ^ (bytes[Math.min(record + CACHE_LINE_BYTES, bytes.length - 1)] as number);
    }
    prefetched[0] = loaded;
  }

  /**
   * Adds the record at `address`, unless the index has its key. Returns whether it did. If the index is going to have `expectedKeys`, it grows in
   * larger steps.
   */
  addIfAbsent(hash: number, address: number, expectedKeys: number): boolean {
    const page = this.#pageOf(hash);
    const { slots, mask } = page;
    let at = (hash << 1) & mask;
    for (; slots[at + 1] !== NO_ADDRESS; at = (at + 2) & mask)
      if (slots[at] === hash && this.#haveSameKey(slots[at + 1] as number, address)) return false;
    slots[at] = hash;
    slots[at + 1] = address;
    if (++page.count > (slots.length / 2) * LOAD_MAX) this.#grow(page, hash, expectedKeys);
    return true;
  }

  /** Adds a key that is absent. */
  add(hash: number, address: number): void {
    const page = this.#pageOf(hash);
    page.add(hash, address);
    if (page.count > (page.slots.length / 2) * LOAD_MAX) this.#grow(page, hash, 0);
  }

  move(hash: number, from: number, to: number): void {
    const page = this.#pageOf(hash);
    page.slots[page.slotOf(hash, from) + 1] = to;
  }

  /** Removes a key and shifts later slots back, so there are no tombstones. @see Knuth, TAOCP vol. 3, algorithm 6.4R */
  remove(hash: number, address: number): void {
    const page = this.#pageOf(hash);
    const { slots, mask } = page;
    let gap = page.slotOf(hash, address);
    for (let at = (gap + 2) & mask; slots[at + 1] !== NO_ADDRESS; at = (at + 2) & mask) {
      const displacement = (at - ((slots[at] as number) << 1)) & mask;
      if (displacement < ((at - gap) & mask)) continue;
      slots[gap] = slots[at] as number;
      slots[gap + 1] = slots[at + 1] as number;
      gap = at;
    }
    slots[gap + 1] = NO_ADDRESS;
    if (--page.count < MERGED_KEYS_MAX && page.depth > 0) this.#merge(page, hash);
  }

  /**
   * Visits the addresses in the page that holds the unsigned hash `from`, while `visit` returns true. Returns where the next page begins, 0 after
   * the last one, and -1 if `visit` has ended the walk.
   */
  visitPage(from: number, visit: (address: number) => boolean): number {
    const { slots, depth } = this.#pageOf(from);
    for (let at = 1; at < slots.length; at += 2)
      if (slots[at] !== NO_ADDRESS && !visit(slots[at] as number)) return -1;
    const width = 2 ** (32 - depth);
    return (from - (from % width) + width) % 2 ** 32;
  }

  #pageOf(hash: number): Page {
    // Two shifts, because a shift by 32 does nothing.
    return this.#directory[(hash >>> 1) >>> (31 - this.#depth)] as Page;
  }

  #hasKey(address: number, key: DataView, start: number, length: number): boolean {
    const { view } = this.#pool.segmentOf(address);
    const record = offsetOf(address);
    if (keyBytesAt(view, record) !== length) return false;
    const stored = record + HEADER_BYTES;
    const whole = length & ~3;
    for (let at = 0; at < whole; at += 4)
      if (view.getInt32(stored + at, true) !== key.getInt32(start + at, true)) return false;
    const difference = view.getInt32(stored + whole, true) ^ key.getInt32(start + whole, true);
    return (difference & (TAIL_MASKS[length & 3] as number)) === 0;
  }

  #haveSameKey(first: number, second: number): boolean {
    const { view } = this.#pool.segmentOf(second);
    const at = offsetOf(second);
    return this.#hasKey(first, view, at + HEADER_BYTES, keyBytesAt(view, at));
  }

  #grow(page: Page, hash: number, expectedKeys: number): void {
    const { depth } = page;
    const slotCount = page.slots.length / 2;
    if (slotCount < PAGE_SLOTS) {
      this.#install(new Page(2 * slotCount, depth), hash);
    } else {
      let bits = 1;
      while (bits < SPLIT_BITS_MAX && expectedKeys / 2 ** (depth + bits) > PAGE_SLOTS * LOAD_MAX) bits++;
      for (; this.#depth < depth + bits; this.#depth++)
        this.#directory = this.#directory.flatMap((each) => [each, each]);
      const shift = 32 - depth - bits;
      const prefix = (hash >>> shift) & -(1 << bits);
      for (let part = 0; part < 1 << bits; part++)
        this.#install(new Page(PAGE_SLOTS, depth + bits), (prefix | part) << shift);
    }
    this.#redistribute(page);
  }

  #merge(page: Page, hash: number): void {
    const sibling = this.#pageOf(hash ^ (1 << (32 - page.depth)));
    if (sibling.depth !== page.depth || page.count + sibling.count >= MERGED_KEYS_MAX) return;
    this.#install(new Page(PAGE_SLOTS, page.depth - 1), hash);
    this.#redistribute(page);
    this.#redistribute(sibling);
  }

  /** Makes `page` responsible for the hashes that begin like `hash`. */
  #install(page: Page, hash: number): void {
    const places = 1 << (this.#depth - page.depth);
    const first = ((hash >>> 1) >>> (31 - page.depth)) * places;
    this.#directory.fill(page, first, first + places);
    this.#slotCount += page.slots.length / 2;
  }

  /** Moves the keys of a page that has been replaced to their new pages. */
  #redistribute({ slots }: Page): void {
    this.#slotCount -= slots.length / 2;
    for (let at = 0; at < slots.length; at += 2) {
      const hash = slots[at] as number;
      if (slots[at + 1] !== NO_ADDRESS) this.#pageOf(hash).add(hash, slots[at + 1] as number);
    }
    spareSlots = slots;
  }
}

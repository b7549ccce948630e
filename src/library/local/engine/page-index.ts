/**
 * The index of one stripe: extendible hashing over pages with linear probing. A slot holds a hash and the address of a
 * record. The top bits of a hash select the stripe, the next ones the page, and the lowest ones the slot. A full page
 * splits in two, and two sparse ones merge, so no step rehashes more than one page.
 *
 * The index can be derived from the segments. A repair rebuilds it, so its changes need no particular order.
 */
import { assert } from "../../../foundation/base/assert.ts";
import { Field, type StripeState } from "./control.ts";
import type { Key } from "./key.ts";
import { BLOCK_HEADER_BYTES, Block, NONE, offsetOf } from "./layout.ts";
import type { Memory } from "./memory.ts";
import { HEADER_BYTES, keyLengthOf } from "./record.ts";

export const SLOTS = 8_192;
const SLOT_BYTES = 8;
const RECORD_AT = 4;
const PAGE_BYTES = SLOTS * SLOT_BYTES;
const WRAP = PAGE_BYTES - 1;
const SLOTS_USED_MAX = Math.floor(SLOTS * 0.8);
/** The maximum slots in use in a merged page. It is well below the split limit, so that the page does not split again soon. */
const MERGED_SLOTS_MAX = SLOTS * 0.625;

/** The slots of the page that is being split. */
let splitting: DataView | undefined;

export class PageIndex {
  readonly #memory: Memory;
  readonly #state: StripeState;
  readonly #words: Int32Array;
  readonly #directory: Int32Array;
  readonly #stripeBits: number;

  constructor(memory: Memory, state: StripeState, stripeBits: number) {
    this.#memory = memory;
    this.#state = state;
    this.#words = state.words;
    this.#directory = state.directory;
    this.#stripeBits = stripeBits;
  }

  /** Resets the index to one empty page. */
  reset(page: number): void {
    this.#format(page, 0);
    this.#directory[0] = page;
    this.#state.set(Field.DEPTH, 0);
    this.#state.set(Field.PAGES, 1);
    this.#state.set(Field.ENTRIES, 0);
  }

  /** The record of a key, or none. The loop is bounded because a reader without a lock may see any bytes. */
  find({ hash, view: keyView, offset, byteLength }: Key): number {
    const memory = this.#memory;
    const page = this.#pageOf(hash);
    const view = memory.view(page);
    const slots = offsetOf(page) + BLOCK_HEADER_BYTES;
    for (let left = SLOTS, slot = homeOf(hash); left > 0; left--, slot = (slot + SLOT_BYTES) & WRAP) {
      const record = view.getInt32(slots + slot + RECORD_AT, true);
      if (record === NONE) break;
      if (view.getInt32(slots + slot, true) !== hash) continue;
      const recordView = memory.view(record);
      const at = offsetOf(record);
      // Both keys are padded with zeros to a multiple of 8 bytes.
      let difference = keyLengthOf(recordView, at) ^ byteLength;
      for (
        let done = 0, stored = at + HEADER_BYTES;
        difference === 0 && done < byteLength;
        done += 8, stored += 8
      )
        difference =
          (recordView.getInt32(stored, true) ^ keyView.getInt32(offset + done, true)) |
          (recordView.getInt32(stored + 4, true) ^ keyView.getInt32(offset + done + 4, true));
      if (difference === 0) return record;
    }
    return NONE;
  }

  /** Loads the first slot of a hash into the processor's cache. The result only keeps the load from being optimized away. */
  touchSlot(hash: number): number {
    const page = this.#pageOf(hash);
    return this.#memory.view(page).getInt32(offsetOf(page) + BLOCK_HEADER_BYTES + homeOf(hash), true);
  }

  /** The first record with this hash, whatever its key, or none. */
  candidate(hash: number): number {
    const page = this.#pageOf(hash);
    const view = this.#memory.view(page);
    const slots = offsetOf(page) + BLOCK_HEADER_BYTES;
    for (let left = SLOTS, slot = homeOf(hash); left > 0; left--, slot = (slot + SLOT_BYTES) & WRAP) {
      const record = view.getInt32(slots + slot + RECORD_AT, true);
      if (record === NONE || view.getInt32(slots + slot, true) === hash) return record;
    }
    return NONE;
  }

  /** Splits pages until that of `hash` has a free slot. Returns false if `newPage` returns none. */
  makeRoom(hash: number, newPage: () => number): boolean {
    while (this.#memory.field(this.#pageOf(hash), Block.SLOTS_USED) >= SLOTS_USED_MAX) {
      if (2 ** this.#memory.field(this.#pageOf(hash), Block.DEPTH) === this.#directory.length) return false;
      const sibling = newPage();
      if (sibling === NONE) return false;
      this.#split(hash, sibling);
    }
    return true;
  }

  /** Merges two pages if the index is sparse. Returns the page that has become free, or none. */
  shrink(): number {
    const memory = this.#memory;
    const state = this.#state;
    const pages = state.get(Field.PAGES);
    if (pages === 1 || state.get(Field.ENTRIES) >= (pages * MERGED_SLOTS_MAX) / 2) return NONE;
    for (let entry = 0, span = 0; entry < 1 << state.get(Field.DEPTH); entry += span) {
      const page = this.#directory[entry] as number;
      const depth = memory.field(page, Block.DEPTH);
      span = 1 << (state.get(Field.DEPTH) - depth);
      const sibling = this.#directory[entry ^ span] as number;
      const slotsUsed = memory.field(page, Block.SLOTS_USED) + memory.field(sibling, Block.SLOTS_USED);
      // The higher block is freed, which lets a private store drop its last chunks.
      if (page < sibling || memory.field(sibling, Block.DEPTH) !== depth || slotsUsed > MERGED_SLOTS_MAX)
        continue;
      this.#directory.fill(sibling, entry, entry + span);
      memory.setField(sibling, Block.DEPTH, depth - 1);
      this.#placeAll(memory.view(page), offsetOf(page) + BLOCK_HEADER_BYTES);
      state.add(Field.PAGES, -1);
      return page;
    }
    return NONE;
  }

  /** Adds a key that is not in the index, after {@link PageIndex.makeRoom}. */
  insert(hash: number, record: number): void {
    this.#place(hash, record);
    this.#state.add(Field.ENTRIES, 1);
  }

  replace(hash: number, record: number, replacement: number): void {
    const page = this.#pageOf(hash);
    const slot = offsetOf(page) + BLOCK_HEADER_BYTES + this.#slotOf(page, hash, record);
    this.#memory.view(page).setInt32(slot + RECORD_AT, replacement, true);
  }

  /** Removes a slot and shifts its successors back, so there are no tombstones. @see Knuth, TAOCP 6.4, Algorithm R */
  remove(hash: number, record: number): void {
    const page = this.#pageOf(hash);
    const view = this.#memory.view(page);
    const slots = offsetOf(page) + BLOCK_HEADER_BYTES;
    let gap = this.#slotOf(page, hash, record);
    for (let slot = (gap + SLOT_BYTES) & WRAP; ; slot = (slot + SLOT_BYTES) & WRAP) {
      const next = view.getInt32(slots + slot + RECORD_AT, true);
      if (next === NONE) break;
      const nextHash = view.getInt32(slots + slot, true);
      if (((slot - homeOf(nextHash)) & WRAP) < ((slot - gap) & WRAP)) continue;
      view.setInt32(slots + gap, nextHash, true);
      view.setInt32(slots + gap + RECORD_AT, next, true);
      gap = slot;
    }
    view.setInt32(slots + gap + RECORD_AT, NONE, true);
    this.#memory.setField(page, Block.SLOTS_USED, this.#memory.field(page, Block.SLOTS_USED) - 1);
    this.#state.add(Field.ENTRIES, -1);
  }

  /**
   * Visits the records of one page whose unsigned hash is at least `cursor`. Returns the first hash of the next page, or
   * 2^32. A key keeps its hash, so a scan meets it once, however pages split or records move between the calls.
   */
  scan(cursor: number, visit: (record: number) => void): number {
    const page = this.#pageOf(cursor | 0);
    const view = this.#memory.view(page);
    const slots = offsetOf(page) + BLOCK_HEADER_BYTES;
    for (let slot = slots; slot < slots + PAGE_BYTES; slot += SLOT_BYTES) {
      const record = view.getInt32(slot + RECORD_AT, true);
      if (record !== NONE && view.getUint32(slot, true) >= cursor) visit(record);
    }
    const span = 2 ** (32 - this.#stripeBits - this.#memory.field(page, Block.DEPTH));
    return (Math.floor(cursor / span) + 1) * span;
  }

  #entryOf(hash: number): number {
    // Two shifts, because JavaScript treats a shift by 32 as a shift by 0.
    return ((hash << this.#stripeBits) >>> 1) >>> (31 - (this.#words[Field.DEPTH] as number));
  }

  #pageOf(hash: number): number {
    return this.#directory[this.#entryOf(hash)] as number;
  }

  #slotOf(page: number, hash: number, record: number): number {
    const view = this.#memory.view(page);
    const slots = offsetOf(page) + BLOCK_HEADER_BYTES;
    for (let slot = homeOf(hash); ; slot = (slot + SLOT_BYTES) & WRAP) {
      const found = view.getInt32(slots + slot + RECORD_AT, true);
      if (found === record) return slot;
      assert(found !== NONE, "each live record is in the index");
    }
  }

  #place(hash: number, record: number): void {
    const page = this.#pageOf(hash);
    const view = this.#memory.view(page);
    const slot = offsetOf(page) + BLOCK_HEADER_BYTES + this.#slotOf(page, hash, NONE);
    view.setInt32(slot, hash, true);
    view.setInt32(slot + RECORD_AT, record, true);
    this.#memory.setField(page, Block.SLOTS_USED, this.#memory.field(page, Block.SLOTS_USED) + 1);
  }

  #split(hash: number, sibling: number): void {
    const page = this.#pageOf(hash);
    const depth = this.#memory.field(page, Block.DEPTH);
    if (depth === this.#state.get(Field.DEPTH)) this.#doubleDirectory();
    const span = 1 << (this.#state.get(Field.DEPTH) - depth);
    const first = this.#entryOf(hash) & -span;
    this.#directory.fill(sibling, first + span / 2, first + span);

    splitting ??= new DataView(new ArrayBuffer(PAGE_BYTES));
    const slots = splitting;
    new Uint8Array(slots.buffer).set(
      this.#memory.window(page, offsetOf(page) + BLOCK_HEADER_BYTES, PAGE_BYTES),
    );
    this.#format(page, depth + 1);
    this.#format(sibling, depth + 1);
    this.#placeAll(slots, 0);
    this.#state.add(Field.PAGES, 1);
  }

  #placeAll(slots: DataView, start: number): void {
    for (let slot = start; slot < start + PAGE_BYTES; slot += SLOT_BYTES) {
      const record = slots.getInt32(slot + RECORD_AT, true);
      if (record !== NONE) this.#place(slots.getInt32(slot, true), record);
    }
  }

  #doubleDirectory(): void {
    const directory = this.#directory;
    for (let entry = (2 << this.#state.get(Field.DEPTH)) - 1; entry > 0; entry--)
      directory[entry] = directory[entry >>> 1] as number;
    this.#state.add(Field.DEPTH, 1);
  }

  #format(page: number, depth: number): void {
    const slots = offsetOf(page) + BLOCK_HEADER_BYTES;
    this.#memory.bytes(page).fill(0, slots, slots + PAGE_BYTES);
    this.#memory.setField(page, Block.SLOTS_USED, 0);
    this.#memory.setField(page, Block.DEPTH, depth);
  }
}

/** The offset of the slot at which the search for a hash begins. */
function homeOf(hash: number): number {
  return (hash & (SLOTS - 1)) * SLOT_BYTES;
}

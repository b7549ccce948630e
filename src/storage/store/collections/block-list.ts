/**
 * A list of pages that grows and is copied without a pause, however long it is. An array of a million elements moves as a whole when it grows,
 * which blocks the thread for tens of milliseconds. Here pages lie in blocks, which copies share until one of them writes.
 */
import type { PartVisitor } from "../memory-parts.ts";
import type { PackedTexts } from "./packed-texts.ts";
import { PageArray, type SealedTotal } from "./page-array.ts";

const BLOCK_BITS = 12;
const BLOCK_MASK = (1 << BLOCK_BITS) - 1;
/** More than a part of a snapshot has, which is sent and dropped at once. */
const SEALED_BYTES_MIN = 72 * 1024;

type Block = PageArray<readonly string[]>;

export class BlockList {
  readonly #total: SealedTotal = { bytes: 0, bytesMin: SEALED_BYTES_MIN };
  /** Blocks that are full. */
  #full: Block[] = [];
  /** Of each, whether another list may have it, too. */
  #isShared: boolean[] = [];
  /** The pages behind them, fewer than a block. Never shared. */
  #rest: Block = new PageArray(this.#total);

  get length(): number {
    return (this.#full.length << BLOCK_BITS) + this.#rest.length;
  }

  /** Bytes of the pages that lie outside the heap. */
  get sealedBytes(): number {
    return this.#total.bytes;
  }

  /** `at`: 0 .. length-1. */
  get(at: number): PackedTexts {
    const block = at >>> BLOCK_BITS;
    return (block < this.#full.length ? (this.#full[block] as Block) : this.#rest).get(at & BLOCK_MASK);
  }

  /** `at`: 0 .. length-1. */
  set(at: number, page: PackedTexts): void {
    const block = at >>> BLOCK_BITS;
    (block < this.#full.length ? this.#own(block) : this.#rest).set(at & BLOCK_MASK, page);
  }

  push(page: PackedTexts): void {
    this.#rest.push(page);
    if (this.#rest.length <= BLOCK_MASK) return;
    // A copy has no spare capacity.
    this.#full.push(this.#rest.copy(this.#total));
    this.#isShared.push(false);
    this.#rest = new PageArray(this.#total);
  }

  /** Removes the last page; undefined when there is none. */
  pop(): PackedTexts | undefined {
    if (this.#rest.length === 0) {
      if (this.#full.length === 0) return undefined;
      this.#rest = this.#own(this.#full.length - 1);
      this.#full.pop();
      this.#isShared.pop();
    }
    const last = this.#rest.length - 1;
    const page = this.#rest.get(last);
    this.#rest.remove(last, last + 1);
    return page;
  }

  visitParts(visit: PartVisitor): void {
    for (const block of this.#full) block.visitParts(visit);
    this.#rest.visitParts(visit);
  }

  /** The list as it is now. Costs a reference for each block. */
  copy(): BlockList {
    const copy = new BlockList();
    copy.#total.bytes = this.#total.bytes;
    copy.#full = this.#full.slice();
    copy.#isShared = this.#isShared.fill(true).slice();
    copy.#rest = this.#rest.copy(copy.#total);
    return copy;
  }

  /** The list must not change meanwhile. */
  *[Symbol.iterator](): Generator<PackedTexts, void> {
    for (let at = 0; at < this.length; at++) yield this.get(at);
  }

  #own(block: number): Block {
    if (this.#isShared[block] === true) {
      this.#full[block] = (this.#full[block] as Block).successor(this.#total);
      this.#isShared[block] = false;
    }
    return this.#full[block] as Block;
  }
}

/**
 * A list that grows and is copied without a pause, however long it is. An array of a million elements moves as a whole when it
 * grows, which holds a turn for tens of milliseconds. Here elements lie in blocks, which copies share until one of them writes.
 */

const BLOCK_BITS = 12;
const BLOCK_MASK = (1 << BLOCK_BITS) - 1;

export class BlockList<Element> {
  /** Blocks that are full. */
  #full: Element[][] = [];
  /** Of each, whether another list may have it, too. */
  #isShared: boolean[] = [];
  /** The elements behind them, fewer than a block. Never shared. */
  #rest: Element[] = [];

  get length(): number {
    return (this.#full.length << BLOCK_BITS) + this.#rest.length;
  }

  /** `at`: 0 .. length-1. */
  get(at: number): Element {
    const block = at >>> BLOCK_BITS;
    return (block < this.#full.length ? (this.#full[block] as Element[]) : this.#rest)[
      at & BLOCK_MASK
    ] as Element;
  }

  /** `at`: 0 .. length-1. */
  set(at: number, element: Element): void {
    const block = at >>> BLOCK_BITS;
    (block < this.#full.length ? this.#own(block) : this.#rest)[at & BLOCK_MASK] = element;
  }

  push(element: Element): void {
    if (this.#rest.push(element) <= BLOCK_MASK) return;
    // A copy has no spare room.
    this.#full.push(this.#rest.slice());
    this.#isShared.push(false);
    this.#rest = [];
  }

  /** Removes the last element; undefined when there is none. */
  pop(): Element | undefined {
    if (this.#rest.length === 0 && this.#full.length > 0) {
      this.#rest = this.#own(this.#full.length - 1);
      this.#full.pop();
      this.#isShared.pop();
    }
    return this.#rest.pop();
  }

  /** The list as it is now. Costs a reference for each block. */
  copy(): BlockList<Element> {
    const copy = new BlockList<Element>();
    copy.#full = this.#full.slice();
    copy.#isShared = this.#isShared.fill(true).slice();
    copy.#rest = this.#rest.slice();
    return copy;
  }

  /** The list must not change meanwhile. */
  *[Symbol.iterator](): Generator<Element, void> {
    for (let at = 0; at < this.length; at++) yield this.get(at);
  }

  #own(block: number): Element[] {
    if (this.#isShared[block] === true) {
      this.#full[block] = (this.#full[block] as Element[]).slice();
      this.#isShared[block] = false;
    }
    return this.#full[block] as Element[];
  }
}

/**
 * Numbers that look random and are equal on all replicas: they follow from the entry that is being applied. A query
 * may draw some, too. They affect no entry, because each entry starts anew.
 */
export class DeterministicRandom {
  #index = -1;
  /** Numbers drawn since that entry. */
  #drawn = 0;

  /** How many were drawn for the entry at `index`. */
  drawnFor(index: number): number {
    return index === this.#index ? this.#drawn : 0;
  }

  /** Passes over `count` numbers for the entry at `index`: they were drawn in advance. */
  skip(index: number, count: number): void {
    this.#drawn = this.drawnFor(index) + count;
    this.#index = index;
  }

  /** 0 .. 2^31-1. `index` and `stampMs`: of the last entry that was applied, or that is being applied. */
  next(index: number, stampMs: number): number {
    if (index !== this.#index) {
      this.#index = index;
      this.#drawn = 0;
    }
    this.#drawn++;
    let word = Math.imul(index, 0x9e37_79b1) ^ Math.imul(this.#drawn, 0x85eb_ca6b) ^ (stampMs % 2 ** 32);
    word = Math.imul(word ^ (word >>> 16), 0x045d_9f3b);
    word = Math.imul(word ^ (word >>> 15), 0x2c1b_3c6d);
    return (word ^ (word >>> 16)) >>> 1;
  }
}

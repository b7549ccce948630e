/**
 * Hands out the blocks of a store to its stripes. Claiming a block is one atomic change of its owner. There is no free
 * list and no lock that a terminated thread could leave broken, and a repair finds every block of its stripe.
 */
import { type Control, Field, type StripeState } from "./control.ts";
import { addressOfBlock, Block, blockNumberOf, NONE } from "./layout.ts";
import type { Memory } from "./memory.ts";

export class BlockPool {
  /** The maximum number of blocks in use. */
  limit: number;
  readonly #memory: Memory;
  readonly #control: Control;

  constructor(memory: Memory, control: Control, limit: number) {
    this.#memory = memory;
    this.#control = control;
    this.limit = limit;
  }

  /** The number of free blocks. Negative if a store was loaded beyond its limit. */
  get free(): number {
    return this.limit - this.#control.total(Field.BLOCKS);
  }

  /** Returns a block for the stripe, or none. Low blocks come first, so untouched memory stays untouched. */
  claim(state: StripeState): number {
    const { owners, firstFree } = this.#control;
    if (this.free <= 0) {
      // The next release then points at the only free block.
      firstFree[0] = owners.length;
      return NONE;
    }
    const block = this.#claimFrom(firstFree[0] as number, state);
    return block === NONE ? this.#claimFrom(0, state) : block;
  }

  release(state: StripeState, block: number): void {
    const { owners, firstFree } = this.#control;
    const number = blockNumberOf(block);
    this.#memory.setField(block, Block.IS_SEGMENT, 0);
    Atomics.store(owners, number, 0);
    state.add(Field.BLOCKS, -1);
    if (number < (firstFree[0] as number)) firstFree[0] = number;
  }

  blocksOf(state: StripeState): number[] {
    const { owners } = this.#control;
    const owner = state.number + 1;
    const blocks: number[] = [];
    for (let number = owners.indexOf(owner); number !== -1; number = owners.indexOf(owner, number + 1))
      blocks.push(addressOfBlock(number));
    return blocks;
  }

  /** Releases the unused chunks at the end of a private store to the garbage collector. */
  trim(): void {
    if (!this.#memory.isShared) this.#memory.trimAfter(addressOfBlock(this.#control.owners.lastIndexOf(1)));
  }

  nextSerial(): number {
    return Number(Atomics.add(this.#control.serial, 0, 1n));
  }

  #claimFrom(first: number, state: StripeState): number {
    const { owners, firstFree } = this.#control;
    for (let number = owners.indexOf(0, first); number !== -1; number = owners.indexOf(0, number + 1)) {
      const block = addressOfBlock(number);
      if (!this.#memory.provide(block)) return NONE;
      if (Atomics.compareExchange(owners, number, 0, state.number + 1) !== 0) continue;
      state.add(Field.BLOCKS, 1);
      firstFree[0] = number + 1;
      return block;
    }
    return NONE;
  }
}

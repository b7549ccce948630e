/**
 * The leaves of an ordered index with their lower bounds, in order. They lie in blocks, so that adding a leaf moves only those of its block.
 * With one array, building the index of a large shard would take quadratic time.
 */
import { LeafBounds } from "./leaf-bounds.ts";

const BLOCK_LEAVES_MAX = 512;

class Block<Leaf> {
  readonly leaves: Leaf[] = [];
  readonly bounds = new LeafBounds();
  /** The index of the block's first leaf in the table. */
  start: number;

  constructor(start: number) {
    this.start = start;
  }
}

export class LeafTable<Leaf> {
  /** The number of leaves. Only this class sets it. */
  length = 0;
  readonly #blocks = [new Block<Leaf>(0)];
  /** The bound of each block's first leaf. */
  readonly #blockBounds = new LeafBounds();
  readonly #blockLeavesMax: number;
  /** The position of the block that was used last. Most calls concern the same block. */
  #current = 0;

  constructor(blockLeavesMax = BLOCK_LEAVES_MAX) {
    this.#blockLeavesMax = blockLeavesMax;
  }

  leafAt(index: number): Leaf {
    const { leaves, start } = this.#blockOf(index);
    return leaves[index - start] as Leaf;
  }

  /** Returns the bound of a leaf, or "" behind the last one. */
  boundAt(index: number): string {
    const { bounds, start } = this.#blockOf(index);
    return bounds.at(index - start);
  }

  /** Returns the index of the last leaf whose bound is not above the key of `length` bytes at `start`. */
  find(bytes: Uint8Array, start: number, length: number): number {
    this.#current = this.#blocks.length === 1 ? 0 : this.#blockBounds.find(bytes, start, length);
    const block = this.#blocks[this.#current] as Block<Leaf>;
    return block.start + block.bounds.find(bytes, start, length);
  }

  /** Adds a leaf whose bound is the `length` bytes at `start`. Only the first leaf of an empty table may have the index 0. */
  insert(index: number, leaf: Leaf, bytes: Uint8Array, start: number, length: number): void {
    if (this.length === 0) this.#blockBounds.insert(0, bytes, start, length);
    const block = this.#blockOf(Math.max(0, index - 1));
    block.leaves.splice(index - block.start, 0, leaf);
    block.bounds.insert(index - block.start, bytes, start, length);
    this.#count(1);
    if (block.leaves.length > this.#blockLeavesMax) this.#divide(block);
  }

  /** Removes a leaf other than the first. */
  remove(index: number): void {
    const block = this.#blockOf(index);
    block.leaves.splice(index - block.start, 1);
    block.bounds.remove(index - block.start);
    this.#count(-1);
    if (index > block.start) return;
    this.#blockBounds.remove(this.#current);
    if (block.leaves.length === 0) this.#blocks.splice(this.#current--, 1);
    else this.#blockBounds.insertFrom(this.#current, block.bounds, 0);
  }

  /** Makes the block of a leaf the current one, and returns it. An index behind the last leaf belongs to the last block. */
  #blockOf(index: number): Block<Leaf> {
    const blocks = this.#blocks;
    const current = blocks[this.#current] as Block<Leaf>;
    if (index >= current.start && index < current.start + current.leaves.length) return current;
    let [below, above] = [0, blocks.length];
    while (above - below > 1) {
      const middle = (below + above) >>> 1;
      if ((blocks[middle] as Block<Leaf>).start <= index) below = middle;
      else above = middle;
    }
    this.#current = below;
    return blocks[below] as Block<Leaf>;
  }

  /** Notes that the current block has gained `change` leaves. */
  #count(change: number): void {
    this.length += change;
    for (let at = this.#current + 1; at < this.#blocks.length; at++)
      (this.#blocks[at] as Block<Leaf>).start += change;
  }

  /** Moves the upper half of the current block into a new one. */
  #divide(lower: Block<Leaf>): void {
    const kept = lower.leaves.length >>> 1;
    const upper = new Block<Leaf>(lower.start + kept);
    upper.leaves.push(...lower.leaves.splice(kept));
    for (let at = 0; at < upper.leaves.length; at++) upper.bounds.insertFrom(at, lower.bounds, kept + at);
    for (let at = upper.leaves.length - 1; at >= 0; at--) lower.bounds.remove(kept + at);
    this.#blocks.splice(this.#current + 1, 0, upper);
    this.#blockBounds.insertFrom(this.#current + 1, upper.bounds, 0);
  }
}

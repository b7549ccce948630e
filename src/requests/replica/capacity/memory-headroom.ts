/**
 * Whether the process of this node can take more data. Not a limit that somebody has set: nothing is ever removed to keep it.
 */
import type { DataBounds } from "../../../foundation/ports/machine.ts";

const ANY_AMOUNT: DataBounds = Object.freeze({
  heapBytes: Number.POSITIVE_INFINITY,
  allBytes: Number.POSITIVE_INFINITY,
});
/** From here on each write is judged by what it adds, together with those under way. */
const NEARLY_FULL_SHARE = 7 / 8;

/** Accounted bytes of what a node holds. */
export interface HeldBytes {
  readonly bytes: number;
  /** What they take of V8's heap. */
  readonly heapBytes: number;
}

const NOTHING: HeldBytes = Object.freeze({ bytes: 0, heapBytes: 0 });

export class MemoryHeadroom {
  readonly isBounded: boolean;
  readonly #whole: DataBounds;
  #bounds: DataBounds;
  readonly #held: HeldBytes;
  readonly #beside: HeldBytes;
  #share = 1;
  #isHeapOnly = false;

  /** `bounds`: null when the process may be filled until it ends. `held`: by the shards; `beside`: by all others. */
  constructor(bounds: DataBounds | null, held: HeldBytes, beside: HeldBytes = NOTHING) {
    this.isBounded = bounds !== null;
    this.#whole = bounds ?? ANY_AMOUNT;
    this.#bounds = this.#whole;
    this.#held = held;
    this.#beside = beside;
  }

  /** The workers of a machine share its memory, but each has a heap of its own. */
  limitTo(share: number): void {
    this.#share = share;
    const allBytes = this.#isHeapOnly ? Number.POSITIVE_INFINITY : this.#whole.allBytes * share;
    this.#bounds = { heapBytes: this.#whole.heapBytes, allBytes };
  }

  /** Whether only the heap is bounded, because eviction keeps all data within the memory of the process. */
  set isHeapOnly(isHeapOnly: boolean) {
    this.#isHeapOnly = isHeapOnly;
    this.limitTo(this.#share);
  }

  /** 0: nothing is held; 1: as much as can be. */
  get usedShare(): number {
    return Math.max(this.#heapBytes / this.#bounds.heapBytes, this.#bytes / this.#bounds.allBytes);
  }

  get isNearlyFull(): boolean {
    return this.usedShare >= NEARLY_FULL_SHARE;
  }

  /** How much more fits on the heap. Negative if the process holds too much. */
  get freeBytes(): number {
    const heapBytes = this.#held.heapBytes + this.#beside.heapBytes;
    const bytes = this.#held.bytes + this.#beside.bytes;
    return Math.min(this.#bounds.heapBytes - heapBytes, this.#bounds.allBytes - bytes);
  }

  /** Whether `bytes` more fit, wherever they will lie. */
  takes(bytes: number): boolean {
    const { heapBytes, allBytes } = this.#bounds;
    return this.#heapBytes + bytes <= heapBytes && this.#bytes + bytes <= allBytes;
  }

  get #bytes(): number {
    return this.#held.bytes + this.#beside.bytes;
  }

  get #heapBytes(): number {
    return this.#held.heapBytes + this.#beside.heapBytes;
  }
}

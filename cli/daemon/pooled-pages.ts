/**
 * Returns the pages of a formerly large heap to the system when data needs their memory. V8 keeps freed pages in a pool for 8 s or longer, and
 * an ordinary collection only adds to it. A node that fills meanwhile would exceed a container of the recommended size.
 */
import { getHeapStatistics } from "node:v8";

const MEBIBYTE = 1_024 ** 2;
/** The heap of a busy node is smaller than this, unless long replies or transactions have filled it with garbage. */
const LARGE_HEAP_BYTES = 128 * MEBIBYTE;
/** The pages are released when the data has grown by this much since its lowest point. */
const GROWTH_BYTES = 48 * MEBIBYTE;
/** With more data, the margin of the recommended container covers the pool. */
const DATA_BYTES_MAX = 1_024 * MEBIBYTE;

export class PooledPages {
  readonly #release: () => void;
  readonly #heapBytes: () => number;
  #wasHeapLarge = false;
  #lowestDataBytes = Number.POSITIVE_INFINITY;

  /** `release` collects garbage and empties the pool, which takes about three times as long as an ordinary collection. */
  constructor(release: () => void, heapBytes = (): number => getHeapStatistics().total_heap_size) {
    this.#release = release;
    this.#heapBytes = heapBytes;
  }

  sample(dataBytes: number): void {
    this.#wasHeapLarge ||= this.#heapBytes() >= LARGE_HEAP_BYTES;
    this.#lowestDataBytes = Math.min(this.#lowestDataBytes, dataBytes);
    if (dataBytes - this.#lowestDataBytes < GROWTH_BYTES) return;
    if (this.#wasHeapLarge && dataBytes <= DATA_BYTES_MAX) this.#release();
    this.#wasHeapLarge = false;
    this.#lowestDataBytes = dataBytes;
  }
}

/**
 * Collects the buffers and strings that large requests and replies leave behind. V8 marks incrementally, which a busy node outruns by hundreds of MiB,
 * so a container of the recommended size would be killed although the live memory fits.
 */
import { getHeapStatistics } from "node:v8";
import { processMemory } from "../../src/servers/redis/process-memory.ts";

const MEBIBYTE = 1_024 ** 2;
const LOOK_INTERVAL_MS = 50;
/** A collection is due when the memory outside the heap has grown by this much since its lowest point. */
const GROWTH_BYTES_MAX = 32 * MEBIBYTE;
/** Collections are left to V8 while the process exceeds its data by less than these bytes plus this share of the data. */
const OVERHEAD_BYTES_MAX = 320 * MEBIBYTE;
const OVERHEAD_SHARE_MAX = 0.4;
/** The same two amounts for the heap, where the elements of long replies lie. They are higher, because a large heap takes long to collect. */
const HEAP = Object.freeze({ growthBytesMax: 192 * MEBIBYTE, overheadBytesMax: 512 * MEBIBYTE });

export interface ProcessSizes {
  heapBytes(): number;
  externalBytes(): number;
  residentBytes(): number;
}

const OWN_PROCESS: ProcessSizes = {
  heapBytes: () => getHeapStatistics().used_heap_size,
  externalBytes: () => getHeapStatistics().external_memory,
  residentBytes: () => processMemory().rss,
};

export class TransitGarbage {
  readonly #collect: () => void;
  readonly #process: ProcessSizes;
  #timer: NodeJS.Timeout | null = null;
  #dataBytes = 0;
  #lowestBytes = 0;
  #lowestHeapBytes = 0;

  constructor(collect: () => void, sizes: ProcessSizes = OWN_PROCESS) {
    this.#collect = collect;
    this.#process = sizes;
  }

  /** Looks frequently until {@link stop}. The node holds `dataBytes` at present, or has room for them. */
  watch(dataBytes: number): void {
    this.#dataBytes = dataBytes;
    this.#timer ??= setInterval(() => this.#look(), LOOK_INTERVAL_MS).unref();
  }

  stop(): void {
    if (this.#timer !== null) clearInterval(this.#timer);
    this.#timer = null;
  }

  #look(): void {
    const [bytes, heapBytes] = [this.#process.externalBytes(), this.#process.heapBytes()];
    this.#lowestBytes = Math.min(this.#lowestBytes, bytes);
    this.#lowestHeapBytes = Math.min(this.#lowestHeapBytes, heapBytes);
    const isDue =
      (bytes - this.#lowestBytes >= GROWTH_BYTES_MAX && this.#overheadBytes >= OVERHEAD_BYTES_MAX) ||
      (heapBytes - this.#lowestHeapBytes >= HEAP.growthBytesMax &&
        this.#overheadBytes >= HEAP.overheadBytesMax);
    if (!isDue) return;
    this.#collect();
    this.#lowestBytes = this.#process.externalBytes();
    this.#lowestHeapBytes = this.#process.heapBytes();
  }

  get #overheadBytes(): number {
    return this.#process.residentBytes() - (1 + OVERHEAD_SHARE_MAX) * this.#dataBytes;
  }
}

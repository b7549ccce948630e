/**
 * How much data this process can hold before V8 or the system ends it. Both do so without a word, and memory mode has no second copy on this
 * machine: a node had better refuse to grow.
 *
 * Measured with Node.js 20 (docs/reference/benchmarks.md): the heap runs out first, for keys, entries and all values below a megabyte lie there, and
 * V8 needs a tenth of it to collect garbage in. Larger values lie outside, where only the memory of the container or machine ends.
 */
import { totalmem } from "node:os";
import { getHeapStatistics } from "node:v8";
import type { DataBounds } from "../ports/machine.ts";

const MEBIBYTE = 1_024 ** 2;
/** Of V8's limit, with its young generation of 48 MiB. */
const HEAP_SHARE = 0.9;
/** The young generation, the program itself, and the changes that 16 shards keep for watchers. */
const HEAP_RESERVE_BYTES = 128 * MEBIBYTE;
/** A heap that is smaller than all that may still be filled to this share. */
const HEAP_SHARE_MIN = 1 / 4;
/** Code, logs, and what is under way to and from clients and other nodes. */
const OUTSIDE_RESERVE_BYTES = 512 * MEBIBYTE;
const MEMORY_SHARE_MIN = 3 / 8;

/** What is known of the process, in bytes. */
export interface MemoryLimits {
  /** Where V8 gives up. */
  readonly heap: number;
  /** What the container allows (cgroup v1 or v2); 0, or more than the machine has: no such limit. */
  readonly container: number;
  readonly machine: number;
}

export function boundsOfData(limits: MemoryLimits = limitsOfProcess()): DataBounds {
  const { heap, container, machine } = limits;
  const memory = container > 0 ? Math.min(container, machine) : machine;
  const heapBytes = Math.floor(Math.max(heap * HEAP_SHARE - HEAP_RESERVE_BYTES, heap * HEAP_SHARE_MIN));
  // The heap may grow to its limit, however little of that is data.
  const besideData = heap - heapBytes + OUTSIDE_RESERVE_BYTES;
  return { heapBytes, allBytes: Math.floor(Math.max(memory - besideData, memory * MEMORY_SHARE_MIN)) };
}

/** null: somebody has set a limit (0: none at all), and answers for it. One that the heap can hardly take is worth a line in the log. */
export function boundsUnlessLimited(
  maxMemoryBytes: number | undefined,
  log: (message: string) => void,
  bounds: DataBounds = boundsOfData(),
): DataBounds | null {
  if (maxMemoryBytes === undefined) return bounds;
  if (maxMemoryBytes > bounds.heapBytes)
    log(
      `the memory limit is ${mebibytes(maxMemoryBytes)} MiB, but V8's heap holds only about ` +
        `${mebibytes(bounds.heapBytes)} MiB of data, and the process crashes when it is full: ` +
        "enlarge the heap (NODE_OPTIONS=--max-old-space-size=<MiB>) or lower the limit",
    );
  return null;
}

function mebibytes(bytes: number): number {
  return Math.floor(bytes / MEBIBYTE);
}

function limitsOfProcess(): MemoryLimits {
  return {
    heap: getHeapStatistics().heap_size_limit,
    container: process.constrainedMemory(),
    machine: totalmem(),
  };
}

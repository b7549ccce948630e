/**
 * How much data this process can hold before V8 or the operating system kills it. A node refuses to grow beyond that.
 *
 * Most data lies outside V8's heap, and is bounded by the memory of the container or machine. Large collections and eventual keyspaces lie on the
 * heap, of which V8 needs a tenth to collect garbage.
 */
// @public
import { hostname, totalmem } from "node:os";
import { getHeapStatistics } from "node:v8";
import type { DataBounds, MemoryClaim } from "../../foundation/ports/machine.ts";
import { groupWithLimit, memoryLimit, readIfPresent } from "./control-groups.ts";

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
/** Real bytes for each accounted one, at most: the store tolerates garbage before it compacts, and Raft logs grow with their shards. */
const OVERHEAD_FACTOR = 1.4;

/** The manual's rule: the memory that a node needs for each byte of its limit. A node with a disk also holds its recent log when it starts. */
const LIMIT_FACTORS = Object.freeze({ inMemory: 1.5, withDisk: 2.5 });
/** The share of a container that is too small for that rule. */
const LIMIT_SHARE_MIN = 1 / 8;
/** The share of the derived limit for an embedded node, which leaves most of the memory to its program. */
const EMBEDDED_SHARE = 1 / 4;

/** What is known of the process, in bytes. */
export interface MemoryLimits {
  /** Where V8 gives up. */
  readonly heap: number;
  /** What the container allows (cgroup v1 or v2); 0, or more than the machine has: no such limit. */
  readonly container: number;
  readonly machine: number;
}

/** `allBytes` is for all of the machine's `workers` together. */
export function boundsOfData(limits: MemoryLimits = limitsOfProcess(), workers = 1): DataBounds {
  const { heap } = limits;
  const memory = availableBytes(limits);
  const heapBytes = Math.floor(Math.max(heap * HEAP_SHARE - HEAP_RESERVE_BYTES, heap * HEAP_SHARE_MIN));
  // The heap may grow to its limit, however little of that is data.
  const besideData = (heap - heapBytes + OUTSIDE_RESERVE_BYTES) * workers;
  return {
    heapBytes,
    allBytes: Math.floor(Math.max((memory - besideData) / OVERHEAD_FACTOR, memory * MEMORY_SHARE_MIN)),
  };
}

/** How a node uses its container or machine. */
export interface MemoryUse {
  readonly workers: number;
  readonly hasDisk: boolean;
  readonly isEmbedded: boolean;
}

/**
 * Returns the memory limit that a preset gives a node, in bytes: the largest that its container or machine can hold.
 * @see docs/guides/deploying.md
 */
export function derivedMemoryLimit(use: MemoryUse, limits: MemoryLimits = limitsOfProcess()): number {
  const memory = availableBytes(limits);
  const factor = use.hasDisk ? LIMIT_FACTORS.withDisk : LIMIT_FACTORS.inMemory;
  const byRule = Math.max((memory - OUTSIDE_RESERVE_BYTES * use.workers) / factor, memory * LIMIT_SHARE_MIN);
  const bytes = Math.min(byRule, boundsOfData(limits, use.workers).allBytes);
  return Math.max(1, mebibytes(use.isEmbedded ? bytes * EMBEDDED_SHARE : bytes)) * MEBIBYTE;
}

/** Returns the memory that {@link derivedMemoryLimit} counts on. A container whose control group is hidden is known by its host name. */
export function derivedMemoryClaim(isEmbedded: boolean): MemoryClaim {
  const limits = limitsOfProcess();
  const bytes = availableBytes(limits);
  const kernel = readIfPresent("/proc/sys/kernel/random/boot_id")?.trim() ?? hostname();
  const group = bytes < limits.machine ? (groupWithLimit(bytes) ?? hostname()) : "";
  return { pool: `${kernel}/${group}/${bytes}`, share: isEmbedded ? EMBEDDED_SHARE : 1 };
}

/**
 * The bounds that apply beside `--max-memory`; null if none do. A limit is obeyed even if the machine is too small for it, with a warning. The
 * heap is still protected, unless the limit is 0.
 */
export function boundsUnlessLimited(
  maxMemoryBytes: number | undefined,
  log: (message: string) => void,
  bounds: DataBounds = boundsOfData(),
): DataBounds | null {
  if (maxMemoryBytes === undefined) return bounds;
  if (maxMemoryBytes > bounds.allBytes)
    log(
      `the memory limit is ${mebibytes(maxMemoryBytes)} MiB, but this machine or container holds only about ` +
        `${mebibytes(bounds.allBytes)} MiB of data, and the process is killed when it is full: add memory or lower the limit`,
    );
  if (maxMemoryBytes <= bounds.heapBytes) return null;
  return { heapBytes: bounds.heapBytes, allBytes: Number.POSITIVE_INFINITY };
}

function availableBytes({ container, machine }: MemoryLimits): number {
  return container > 0 ? Math.min(container, machine) : machine;
}

function mebibytes(bytes: number): number {
  return Math.floor(bytes / MEBIBYTE);
}

function limitsOfProcess(): MemoryLimits {
  return {
    heap: getHeapStatistics().heap_size_limit,
    container: memoryLimit(),
    machine: totalmem(),
  };
}

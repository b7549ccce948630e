/**
 * A store's memory as one WebAssembly memory: the chunks, the control buffer, a table of threads, and a scratch space for
 * each of them. It never grows, so its views stay valid. Pages become resident when they are first written.
 */
import { readFileSync } from "node:fs";
import { currentThread, hasEnded } from "../threads/thread-identity.ts";
import { SCRATCH_BYTES } from "./scratch.ts";

export interface WasmMemory {
  readonly buffer: ArrayBufferLike;
}

declare const WebAssembly:
  | { readonly Memory: new (limits: { initial: number; maximum: number; shared: boolean }) => WasmMemory }
  | undefined;

export interface KernelMemory {
  readonly memory: WasmMemory;
  readonly threadsAt: number;
  /** The number of scratch spaces, one for each thread. */
  readonly threads: number;
}

const PAGE_BYTES = 65_536;
const PAGES_MAX = 65_535;
const THREADS_MAX = 256;
const TABLE_BYTES = 4 * THREADS_MAX;
const AMPLE_ADDRESS_BYTES = 2 ** 40;

/** Whether a limit such as `ulimit -v` leaves few WebAssembly memories. Node.js needs one itself, for `fetch`. */
export function isAddressSpaceScarce(): boolean {
  try {
    const limit = /^Max address space +(\d+)/m.exec(readFileSync("/proc/self/limits", "latin1"));
    return limit !== null && Number(limit[1]) < AMPLE_ADDRESS_BYTES;
  } catch {
    // Another system than Linux, or no permission to read files: no limit is known.
    return false;
  }
}

/** Returns null if `storeBytes` exceed 4 GiB, or if the process has no WebAssembly or too little address space. */
export function allocateKernelMemory(storeBytes: number, isShared: boolean): KernelMemory | null {
  const threadsAt = Math.ceil(storeBytes / TABLE_BYTES) * TABLE_BYTES;
  const threads = isShared ? THREADS_MAX : 1;
  const pages = Math.ceil((threadsAt + TABLE_BYTES + threads * SCRATCH_BYTES) / PAGE_BYTES);
  if (typeof WebAssembly === "undefined" || pages > PAGES_MAX) return null;
  try {
    return {
      memory: new WebAssembly.Memory({ initial: pages, maximum: pages, shared: isShared }),
      threadsAt,
      threads,
    };
  } catch (error) {
    if ((error as Error).name === "RangeError") return null;
    throw error;
  }
}

/**
 * The offset of this thread's scratch space, or null if living threads have them all. No call leaves anything in it, so all
 * objects of a thread share one, and it needs no release.
 */
export function claimScratch({ memory, threadsAt, threads }: KernelMemory): number | null {
  const offsetOf = (slot: number): number => threadsAt + TABLE_BYTES + slot * SCRATCH_BYTES;
  if (threads === 1) return offsetOf(0);
  // Thread identities plus one; 0 is free.
  const owners = new Int32Array(memory.buffer, threadsAt, threads);
  const own = currentThread() + 1;
  if (owners.includes(own)) return offsetOf(owners.indexOf(own));
  for (const isAvailable of [(owner: number) => owner === 0, (owner: number) => hasEnded(owner - 1)])
    for (let slot = 0; slot < threads; slot++) {
      const owner = Atomics.load(owners, slot);
      if (isAvailable(owner) && Atomics.compareExchange(owners, slot, owner, own) === owner)
        return offsetOf(slot);
    }
  return null;
}

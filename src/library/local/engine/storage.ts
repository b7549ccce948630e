/** Allocates the buffers of a new store. The result survives structured cloning, so it is also the core of a shared store's handle. */
import { allocateKernelMemory, type KernelMemory } from "../kernel/kernel-memory.ts";
import { Control } from "./control.ts";
import { BLOCKS_PER_CHUNK, blocksIn, CHUNK_BYTES, MEMORY_BYTES_MAX } from "./layout.ts";

export interface Region {
  readonly buffer: ArrayBufferLike;
  readonly offset: number;
}

export interface Storage {
  readonly isShared: boolean;
  /** Blocks that can be addressed. */
  readonly blocks: number;
  readonly control: Region;
  /** Buffers that begin with the chunks, in order. Empty if chunks are allocated as they are needed. */
  readonly reserved: readonly { readonly buffer: ArrayBufferLike; readonly chunks: number }[];
  readonly kernelMemory: KernelMemory | null;
}

/** The chunks in a buffer of 1 GiB. */
const CHUNKS_PER_BUFFER = 512;

export function allocateStorage(
  maxBytes: number,
  stripes: number,
  isShared: boolean,
  wantsKernel: boolean,
): Storage {
  const blocks = blocksIn(maxBytes);
  const chunks = Math.ceil(blocks / BLOCKS_PER_CHUNK);
  const controlBytes = Control.byteLength(stripes, blocks);
  const kernelMemory = wantsKernel
    ? allocateKernelMemory(chunks * CHUNK_BYTES + controlBytes, isShared)
    : null;
  if (kernelMemory !== null) {
    const { buffer } = kernelMemory.memory;
    return {
      isShared,
      blocks,
      control: { buffer, offset: chunks * CHUNK_BYTES },
      reserved: [{ buffer, chunks }],
      kernelMemory,
    };
  }
  if (!isShared) return growingStorage();
  const reserved = Array.from({ length: Math.ceil(chunks / CHUNKS_PER_BUFFER) }, (_, index) => {
    const count = Math.min(CHUNKS_PER_BUFFER, chunks - index * CHUNKS_PER_BUFFER);
    return { buffer: new SharedArrayBuffer(count * CHUNK_BYTES), chunks: count };
  });
  return {
    isShared,
    blocks,
    control: { buffer: new SharedArrayBuffer(controlBytes), offset: 0 },
    reserved,
    kernelMemory,
  };
}

/** Returns storage that allocates chunks on demand. It can exceed the store's limit, as a persistent store needs while it loads. */
function growingStorage(): Storage {
  const blocks = blocksIn(MEMORY_BYTES_MAX);
  const control = { buffer: new ArrayBuffer(Control.byteLength(1, blocks)), offset: 0 };
  return { isShared: false, blocks, control, reserved: [], kernelMemory: null };
}

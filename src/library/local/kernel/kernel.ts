/**
 * Calls the WebAssembly kernel (kernel.as), which speeds up short keys with short plain values. Every method may decline,
 * and has then changed nothing. The engine alone defines the behaviour of a store.
 */
import { Buffer } from "node:buffer";
import { readLatin1 } from "../../../foundation/base/latin1.ts";
import type { HashSeed } from "../../../storage/store/engine/key-hasher.ts";
import { copyShortKey } from "../engine/key.ts";
import { NONE, offsetOf } from "../engine/layout.ts";
import type { Memory } from "../engine/memory.ts";
import type { StripeContext } from "../engine/stripe.ts";
import { copyIn, type Source, setBytes } from "../engine/value-bytes.ts";
import type { PackedValues } from "../packed-values.ts";
import { NEEDS_FENCES } from "../threads/stripe-locks.ts";
import { PRIVATE_BINARY, SHARED_BINARY } from "./kernel-binaries.ts";
import { claimScratch, type KernelMemory } from "./kernel-memory.ts";
import {
  DECLINED,
  GROUP_KEYS,
  IS_ASCII,
  KEY_SLOT_BYTES,
  KEYS_AT,
  LENGTHS_AT,
  OFFSETS_AT,
  OUTPUT_AT,
  SCRATCH_BYTES,
  VALUE_BYTES_MAX,
} from "./scratch.ts";

interface Exports {
  configure(...settings: number[]): void;
  read(keyLength: number): number;
  readPacked(count: number, start: number, alignment: number): number;
  overwrite(keyLength: number, length: number, isAscii: number, ttlMs: number): number;
}

declare const WebAssembly: {
  validate(binary: Uint8Array): boolean;
  readonly Module: new (binary: Uint8Array) => object;
  readonly Instance: new (module: object, imports: object) => { readonly exports: Exports };
};

/** The compiled module of each binary; null if the processor has no SIMD. */
const modules = new Map<string, object | null>();

export class Kernel {
  readonly #read: Exports["read"];
  readonly #readPacked: Exports["readPacked"];
  readonly #overwrite: Exports["overwrite"];
  readonly #memory: Memory;
  readonly #view: DataView;
  readonly #bytes: Uint8Array;
  readonly #lengths: Int32Array;
  readonly #offsets: Int32Array;
  /** Views of the output by length. Creating one takes longer than the copy. */
  readonly #outputs = new Array<Uint8Array | undefined>(VALUE_BYTES_MAX + 1).fill(undefined);

  private constructor(exports: Exports, memory: Memory, buffer: ArrayBufferLike, scratch: number) {
    this.#read = exports.read;
    this.#readPacked = exports.readPacked;
    this.#overwrite = exports.overwrite;
    this.#memory = memory;
    this.#view = new DataView(buffer, scratch, SCRATCH_BYTES);
    this.#bytes = new Uint8Array(buffer, scratch, SCRATCH_BYTES);
    this.#lengths = new Int32Array(buffer, scratch + LENGTHS_AT, GROUP_KEYS);
    this.#offsets = new Int32Array(buffer, scratch + OFFSETS_AT, GROUP_KEYS);
  }

  /** Returns null if this thread cannot have a kernel. */
  static create(
    kernelMemory: KernelMemory,
    { memory, control, usesMax }: StripeContext,
    seed: HashSeed,
  ): Kernel | null {
    const module = compiled(memory.isShared ? SHARED_BINARY : PRIVATE_BINARY);
    const scratch = claimScratch(kernelMemory);
    const [first] = control.states;
    if (module === null || scratch === null || first === undefined) return null;
    const imports = { env: { memory: kernelMemory.memory }, host: { nowMs: () => Date.now() } };
    const { exports } = new WebAssembly.Instance(module, imports);
    const { words, directory } = first;
    const layout = [
      Math.log2(control.states.length),
      words.byteOffset,
      directory.byteOffset,
      directory.byteLength,
    ];
    exports.configure(...seed, ...layout, scratch, usesMax, Number(NEEDS_FENCES));
    return new Kernel(exports, memory, kernelMemory.memory.buffer, scratch);
  }

  /** Reads a value to the scratch space. The result is negative for a missing key and if the kernel declines. */
  read(key: unknown): number {
    const keyLength = copyShortKey(key, this.#bytes, this.#view, KEYS_AT);
    if (keyLength === 0) return DECLINED;
    try {
      return this.#read(keyLength);
    } catch (error) {
      this.#rethrowUnlessTorn(error);
      return DECLINED;
    }
  }

  /** Returns the value in the scratch space as a string. `result` is the result of the last `read`. */
  text(result: number): string {
    if ((result & IS_ASCII) !== 0) return readLatin1(this.#bytes, OUTPUT_AT, result & ~IS_ASCII);
    return Buffer.from(this.#bytes.buffer, this.#bytes.byteOffset + OUTPUT_AT, result).toString();
  }

  bytes(result: number): Uint8Array {
    return this.#bytes.slice(OUTPUT_AT, OUTPUT_AT + (result & ~IS_ASCII));
  }

  /** Copies the value of the last `read` to `target` if it fits, and returns its length. */
  copyTo(result: number, target: Uint8Array): number {
    const length = result & ~IS_ASCII;
    if (length > 0 && length <= target.length)
      setBytes.call(target, this.#outputs[length] ?? this.#addOutput(length));
    return length;
  }

  /** Adds the values of some keys from index `first` on to `into`. Returns how many keys, perhaps none. */
  readPacked(keys: readonly unknown[], first: number, into: PackedValues): number {
    const lengths = this.#lengths;
    const countMax = Math.min(GROUP_KEYS, keys.length - first);
    let count = 0;
    for (; count < countMax; count++) {
      lengths[count] = copyShortKey(
        keys[first + count],
        this.#bytes,
        this.#view,
        KEYS_AT + count * KEY_SLOT_BYTES,
      );
      if (lengths[count] === 0) break;
    }
    const start = into.byteLength;
    try {
      count = this.#readPacked(count, start, into.alignment);
    } catch (error) {
      this.#rethrowUnlessTorn(error);
      return 0;
    }
    if (count === 0) return 0;
    const end = (this.#offsets[count - 1] as number) + Math.max(0, lengths[count - 1] as number);
    into.append(
      this.#bytes.subarray(OUTPUT_AT, OUTPUT_AT + end - start),
      first,
      count,
      this.#offsets,
      lengths,
    );
    return count;
  }

  /** Replaces a value of the same padded length, unconditionally. `ttlMs` 0: no expiry. Returns whether it did. */
  overwrite(key: unknown, value: Source, ttlMs: number): boolean {
    const memory = this.#memory;
    const keyLength = memory.isShared ? 0 : copyShortKey(key, this.#bytes, this.#view, KEYS_AT);
    if (keyLength === 0) return false;
    const address = this.#overwrite(keyLength, value.length, typeof value === "string" ? 1 : 0, ttlMs);
    if (address !== NONE) copyIn(memory.bytes(address), offsetOf(address), value);
    return address !== NONE;
  }

  #addOutput(length: number): Uint8Array {
    const output = this.#bytes.subarray(OUTPUT_AT, OUTPUT_AT + length);
    this.#outputs[length] = output;
    return output;
  }

  /** Rethrows `error` unless it is a trap in a shared store, where a torn address may lie outside the memory. */
  #rethrowUnlessTorn(error: unknown): void {
    if (!this.#memory.isShared || (error as Error).name !== "RuntimeError") throw error;
  }
}

function compiled(base64: string): object | null {
  if (!modules.has(base64)) {
    const binary = Buffer.from(base64, "base64");
    modules.set(base64, WebAssembly.validate(binary) ? new WebAssembly.Module(binary) : null);
  }
  return modules.get(base64) ?? null;
}

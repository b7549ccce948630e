/**
 * The views that a store lends. A view of a private store points into its memory. Another thread could change shared memory
 * while the caller reads it, and a long value may not be contiguous, so those are copied to a buffer that is reused.
 */

import { Buffer } from "node:buffer";
import { isBytes } from "../../foundation/base/arguments.ts";
import { padded } from "./engine/layout.ts";
import type { Memory } from "./engine/memory.ts";
import { type NoValue, useValue } from "./engine/operations.ts";
import type { Stripe } from "./engine/stripe.ts";
import { readValue, windowOf } from "./engine/value-bytes.ts";

const SCRATCH_BYTES_MIN = 1_024;
/** The buffer doubles up to this size. A larger batch gets several. */
const SCRATCH_BYTES_MAX = 64 * 1024 * 1024;

export class Views {
  readonly #debug: boolean;
  #scratch = new Uint8Array(0);
  #scratchUsed = 0;
  /** The buffers that views have pointed into. */
  readonly #lent = new WeakSet<ArrayBufferLike>();
  /** The buffer of the latest view, or null if no view is valid. */
  #lastLent: ArrayBufferLike | null = null;
  readonly #tracked: { readonly view: Uint8Array; readonly original: Uint8Array }[] = [];

  constructor(debug: boolean) {
    this.#debug = debug;
  }

  /** Begins a call that returns views. Its copies overwrite those of the previous call. */
  begin(): void {
    this.#scratchUsed = 0;
  }

  /** The reader of a plain value. */
  readonly read = (stripe: Stripe, record: number): Uint8Array | NoValue => {
    const length = useValue(stripe, record);
    return length < 0 ? (length as NoValue) : this.lend(stripe.memory, record, 0, length);
  };

  /** Returns a view of a range of a value. */
  lend(memory: Memory, record: number, from: number, length: number): Uint8Array {
    let view = memory.isShared || this.#debug ? null : windowOf(memory, record, from, length);
    if (view === null) {
      view = this.#debug ? new Uint8Array(length) : this.#allocate(length);
      readValue(memory, record, from, length, view, 0);
    }
    const { buffer } = view;
    if (buffer !== this.#lastLent) this.#lent.add(buffer);
    this.#lastLent = buffer;
    return view;
  }

  /** In debug mode, ends the lifetime of the previous views and begins that of `views`. */
  track(views: readonly (Uint8Array | null)[]): void {
    if (!this.#debug) return;
    this.#revoke();
    for (const view of views) if (view !== null) this.#tracked.push({ view, original: view.slice() });
  }

  /** Copies `input` if it is one of the store's views, because a call may overwrite the memory behind a view before reading it. */
  stable<Input>(input: Input): Input | Uint8Array {
    if (this.#lastLent === null || !isBytes(input)) return input;
    return this.#lent.has(input.buffer) ? new Uint8Array(input) : input;
  }

  /** Ends the lifetime of all views. */
  end(): void {
    this.#lastLent = null;
    if (this.#debug) this.#revoke();
  }

  /** Allocates from the scratch buffer. If that buffer is replaced, earlier views of the same call keep the old one. */
  #allocate(length: number): Uint8Array {
    if (this.#scratchUsed + length > this.#scratch.length) {
      const doubled = Math.min(2 * this.#scratch.length, SCRATCH_BYTES_MAX);
      this.#scratch = new Uint8Array(Math.max(padded(length), doubled, SCRATCH_BYTES_MIN));
      this.#scratchUsed = 0;
    }
    const start = this.#scratchUsed;
    this.#scratchUsed += padded(length);
    return this.#scratch.subarray(start, start + length);
  }

  #revoke(): void {
    let isUnchanged = true;
    for (const { view, original } of this.#tracked.splice(0)) {
      isUnchanged &&= view.length === original.length && Buffer.compare(view, original) === 0;
      if (view.length === original.length)
        structuredClone(view.buffer, { transfer: [view.buffer as ArrayBuffer] });
    }
    if (!isUnchanged) throw new TypeError("a view of the store was modified or transferred; use getBytes()");
  }
}

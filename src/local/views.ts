/**
 * The views that `getView` lends. A view of a private store points into its segment. Another thread could change a shared
 * segment under the caller's eyes, and a long value is not contiguous, so those are copied to a buffer that is reused.
 */
import { Buffer } from "node:buffer";
import { offsetOf } from "./engine/layout.ts";
import { type NoValue, readBytes, useValue } from "./engine/operations.ts";
import { inlineOf, isInline } from "./engine/record.ts";
import type { Stripe } from "./engine/stripe.ts";
import { readValue } from "./engine/value-bytes.ts";

export class Views {
  readonly #debug: boolean;
  #scratch = new Uint8Array(0);
  /** The memory behind the last view that points into a segment. */
  #lentBuffer: ArrayBufferLike | null = null;
  #tracked: { readonly view: Uint8Array<ArrayBuffer>; readonly original: Uint8Array } | null = null;

  constructor(debug: boolean) {
    this.#debug = debug;
  }

  /** The reader for `getView`. */
  readonly read = (stripe: Stripe, record: number): Uint8Array | NoValue => {
    if (this.#debug) return readBytes(stripe, record);
    const length = useValue(stripe, record);
    if (length < 0) return length as NoValue;
    const { memory } = stripe;
    const view = memory.view(record);
    if (!memory.isShared && isInline(view, offsetOf(record))) {
      this.#lentBuffer = view.buffer;
      return memory.window(record, inlineOf(view, offsetOf(record)), length);
    }
    if (length > this.#scratch.length) this.#scratch = new Uint8Array(Math.max(length, 1_024));
    readValue(memory, record, 0, length, this.#scratch, 0);
    return this.#scratch.subarray(0, length);
  };

  /** In debug mode, ends the lifetime of the previous view and begins that of `view`. */
  track(view: Uint8Array | null): void {
    if (!this.#debug) return;
    this.#revoke();
    if (view !== null) this.#tracked = { view: view as Uint8Array<ArrayBuffer>, original: view.slice() };
  }

  /** A write may move or overwrite the record behind a view. So a view that is passed to a write is copied first. */
  stable<Input>(input: Input): Input | Uint8Array {
    if (this.#lentBuffer === null && this.#tracked === null) return input;
    if (!(input instanceof Uint8Array)) return input;
    return input.buffer === (this.#lentBuffer ?? this.#tracked?.view.buffer) ? new Uint8Array(input) : input;
  }

  /** Ends the lifetime of the last view. */
  end(): void {
    this.#lentBuffer = null;
    if (this.#tracked !== null) this.#revoke();
  }

  #revoke(): void {
    if (this.#tracked === null) return;
    const { view, original } = this.#tracked;
    this.#tracked = null;
    const isUnchanged = view.length === original.length && Buffer.compare(view, original) === 0;
    if (view.length === original.length) structuredClone(view.buffer, { transfer: [view.buffer] });
    if (!isUnchanged)
      throw new TypeError("the view from getView() was modified or transferred; use getBytes()");
  }
}

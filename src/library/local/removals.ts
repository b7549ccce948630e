/** Calls a store's `onEviction`. No code of the user may run inside the engine, so removals wait until their write has ended. */
import { Buffer } from "node:buffer";
import type { Key } from "./engine/key.ts";
import { readBytes } from "./engine/operations.ts";
import type { Stripe } from "./engine/stripe.ts";
import type { EvictedEntry } from "./store-types.ts";

export class Removals {
  readonly #listener: (entry: EvictedEntry) => void;
  readonly #waiting: EvictedEntry[] = [];
  #isDelivering = false;

  constructor(listener: (entry: EvictedEntry) => void) {
    this.#listener = listener;
  }

  /** Copies a record that is about to be removed. */
  readonly note = (stripe: Stripe, key: Key, record: number, reason: EvictedEntry["reason"]): void => {
    const keyBytes = Buffer.from(key.bytes());
    const value = readBytes(stripe, record);
    this.#waiting.push({
      key: keyBytes.toString(),
      keyBytes,
      value: typeof value === "number" ? null : value,
      reason,
    });
  };

  /** Delivers all removals, also those that the listener's own writes cause. Then throws the listener's first exception. */
  deliver(): void {
    if (this.#isDelivering || this.#waiting.length === 0) return;
    this.#isDelivering = true;
    const errors: unknown[] = [];
    for (const entry of this.#waiting) {
      try {
        this.#listener(entry);
      } catch (error) {
        errors.push(error);
      }
    }
    this.#waiting.length = 0;
    this.#isDelivering = false;
    if (errors.length > 0) throw errors[0];
  }
}

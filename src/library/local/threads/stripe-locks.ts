/**
 * The sequence locks of a shared store, as one thread uses them. An even lock word is a stamp that changes with every
 * write. A reader notes the stamp, reads, and keeps the result if the stamp is still there. An odd word names the thread
 * that holds the lock. If that thread has ended, the next one takes the lock over and repairs the stripe.
 *
 * @see Boehm, "Can seqlocks get along with programming language memory models?"
 */
import { CremaError } from "../../../foundation/base/errors.ts";
import { Field } from "../engine/control.ts";
import { repair } from "../engine/repair.ts";
import type { Stripe } from "../engine/stripe.ts";
import { currentThread, hasEnded, NO_THREAD } from "./thread-identity.ts";

/** How often a waiter polls the lock word before it sleeps. Most writes end within that time. */
const SPINS = 200;
/** A waiter checks on the holder after each sleep. Sleeps double up to the maximum. */
const SLEEP_MS_MIN = 1;
const SLEEP_MS_MAX = 32;

/** x86 keeps loads in order, and stores. Other processors need a fence between the lock word and plain accesses. */
export const NEEDS_FENCES = process.arch !== "x64" && process.arch !== "ia32";
const fenceWord = new Int32Array(new SharedArrayBuffer(4));

/** JavaScript has no fence. Earlier accesses cannot pass an atomic store, nor later ones the atomic load behind it. */
function fence(): void {
  Atomics.store(fenceWord, 0, 0);
  Atomics.load(fenceWord, 0);
}

function heldBy(thread: number): number {
  return (thread << 1) | 1;
}

export class StripeLocks {
  readonly #held = heldBy(currentThread());
  readonly #timeoutMs: number;

  constructor(timeoutMs: number) {
    this.#timeoutMs = timeoutMs;
  }

  /** Waits until no write is in progress, and returns the stamp. */
  stamp(stripe: Stripe): number {
    const word = Atomics.load(stripe.state.words, Field.LOCK);
    return (word & 1) === 0 ? word : this.#awaitStamp(stripe, false);
  }

  /** Whether no write has begun since the stamp was taken. */
  isCurrent(stripe: Stripe, stamp: number): boolean {
    if (NEEDS_FENCES) fence();
    return Atomics.load(stripe.state.words, Field.LOCK) === stamp;
  }

  lock(stripe: Stripe): void {
    const { words } = stripe.state;
    const stamp = (words[Field.LOCK] as number) & ~1;
    if (Atomics.compareExchange(words, Field.LOCK, stamp, this.#held) !== stamp)
      this.#awaitStamp(stripe, true);
    if (NEEDS_FENCES) fence();
  }

  unlock(stripe: Stripe): void {
    const { words } = stripe.state;
    const stamp = ((words[Field.SEQUENCE] as number) + 2) | 0;
    words[Field.SEQUENCE] = stamp;
    Atomics.store(words, Field.LOCK, stamp);
    // A missed waiter wakes when its sleep ends.
    if (words[Field.HAS_WAITERS] === 0) return;
    words[Field.HAS_WAITERS] = 0;
    Atomics.notify(words, Field.LOCK);
  }

  /** Gives up the lock after an exception. The next thread to use the stripe repairs it. */
  abandon(stripe: Stripe): void {
    Atomics.store(stripe.state.words, Field.LOCK, heldBy(NO_THREAD));
  }

  /** Waits until the stripe is unlocked, and returns its stamp. If `locks` is true, also takes the lock. */
  #awaitStamp(stripe: Stripe, locks: boolean): number {
    const { words } = stripe.state;
    let sleptMs = 0;
    for (let spins = 0, sleepMs = SLEEP_MS_MIN; ; spins++) {
      const word = Atomics.load(words, Field.LOCK);
      if ((word & 1) === 0) {
        if (!locks || Atomics.compareExchange(words, Field.LOCK, word, this.#held) === word) return word;
        continue;
      }
      if (spins < SPINS) continue;
      Atomics.store(words, Field.HAS_WAITERS, 1);
      if (Atomics.wait(words, Field.LOCK, word, sleepMs) !== "timed-out") continue;
      // Locks do not nest, so this thread finds its own word only if a write was cut short, as by the timeout of `node:vm`.
      if (word === this.#held || hasEnded(word >>> 1)) this.#takeOver(stripe, word);
      else if (sleptMs >= this.#timeoutMs) throw this.#timeoutError();
      sleptMs += sleepMs;
      sleepMs = Math.min(2 * sleepMs, SLEEP_MS_MAX);
    }
  }

  #takeOver(stripe: Stripe, word: number): void {
    if (Atomics.compareExchange(stripe.state.words, Field.LOCK, word, this.#held) !== word) return;
    if (NEEDS_FENCES) fence();
    try {
      repair(stripe);
    } catch (error) {
      this.abandon(stripe);
      throw error;
    }
    this.unlock(stripe);
  }

  #timeoutError(): CremaError {
    return new CremaError(
      "CREMA_BUSY",
      `another thread has held a lock of the shared store for ${this.#timeoutMs} ms; it may be stopped in a debugger`,
      { retryable: true },
    );
  }
}

/** Exponential backoff. Callers add their own jitter, because deterministic code must draw it from a seeded generator. */

/** Returns `firstMs` doubled the given number of times, but at most `maxMs`. */
export function backoffMs(firstMs: number, maxMs: number, doublings: number): number {
  return Math.min(maxMs, firstMs * 2 ** Math.min(doublings, 52));
}

/** A delay that doubles after each use, for callers that do not count their attempts themselves. */
export class Backoff {
  readonly #firstMs: number;
  readonly #maxMs: number;
  #doublings = 0;

  constructor(firstMs: number, maxMs: number) {
    this.#firstMs = firstMs;
    this.#maxMs = maxMs;
  }

  /** The delay that the next call of `next` returns. */
  get delayMs(): number {
    return backoffMs(this.#firstMs, this.#maxMs, this.#doublings);
  }

  /** Returns the current delay in milliseconds, and doubles the following one. */
  next(): number {
    return backoffMs(this.#firstMs, this.#maxMs, this.#doublings++);
  }

  /** Starts again with the first delay. */
  reset(): void {
    this.#doublings = 0;
  }
}

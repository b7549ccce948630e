/** Pauses between attempts. Callers add their own jitter, because deterministic code must draw it from a seeded generator. */

/** The fixed pauses between attempts in milliseconds, by what the next attempt waits for. */
export const RETRY_MS = Object.freeze({
  /** A leader or a report is missing, and an operation waits for it. */
  urgent: 100,
  /** The link to a peer is being dialled again. */
  link: 200,
  /** The cluster map could not be fetched or changed, and no request waits for that. */
  map: 500,
  /** The failure is likely to last, as that of a disk or a machine does. */
  outage: 1_000,
});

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

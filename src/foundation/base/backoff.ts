/** Pauses between attempts. Callers add their own jitter, because deterministic code must draw it from a seeded generator. */

/** The fixed pauses between attempts in milliseconds, by what the next attempt waits for. */
export const RETRY_MS = Object.freeze({
  /** A request was not accepted, and its caller waits. */
  request: 50,
  /** A leader or a report is missing, and an operation waits for it. */
  urgent: 100,
  /** The link to a peer is being dialled again. */
  link: 200,
  /** The cluster map could not be fetched or changed, and no request waits for that. */
  map: 500,
  /** The failure is likely to last, as that of a disk or a machine does. */
  outage: 1_000,
  /** A checkpoint or a compaction has failed. Each attempt is costly, and no request waits for it. */
  maintenance: 5_000,
});

/** An exponential backoff: the first pause, which doubles up to the maximum. */
export type BackoffPolicy = { readonly firstMs: number; readonly maxMs: number };

/** The shared backoffs. A policy that depends on the timing of one protocol lies beside that protocol. */
export const BACKOFF = Object.freeze({
  /** A stream of data has broken, and its reader waits. */
  stream: { firstMs: 50, maxMs: 2_000 },
  /** A connection could not be opened or accepted. */
  socket: { firstMs: 100, maxMs: 5_000 },
  /** An operation on the whole cluster has failed, such as a join. */
  cluster: { firstMs: 250, maxMs: 5_000 },
} as const);

/** Returns `firstMs` doubled the given number of times, but at most `maxMs`. */
export function backoffMs({ firstMs, maxMs }: BackoffPolicy, doublings: number): number {
  return Math.min(maxMs, firstMs * 2 ** Math.min(doublings, 52));
}

/** A delay that doubles after each use, for callers that do not count their attempts themselves. */
export class Backoff {
  readonly #policy: BackoffPolicy;
  #doublings = 0;

  constructor(policy: BackoffPolicy) {
    this.#policy = policy;
  }

  /** The delay that the next call of `next` returns. */
  get delayMs(): number {
    return backoffMs(this.#policy, this.#doublings);
  }

  /** Returns the current delay in milliseconds, and doubles the following one. */
  next(): number {
    return backoffMs(this.#policy, this.#doublings++);
  }

  /** Starts again with the first delay. */
  reset(): void {
    this.#doublings = 0;
  }
}

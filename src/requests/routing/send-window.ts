/**
 * Limits what a lane resends while a leader slows its writes. Without it, each sweep would send the whole queue again, at the cost of
 * the copy that the writes wait for. Admitted writes that are not answered yet would also enter the log twice.
 *
 * The window is a number of requests per sweep. It shrinks after a refusal, doubles after a sweep without one, and ends when the lane
 * has sent everything. @see docs/decisions/0079-catching-up.md
 */

const FIRST_SIZE = 16;
const SIZE_MAX = 2 ** 16;
/** The window goes on doubling while a refusal is on its way, so halving it would not be enough. */
const SHRINK_FACTOR = 8;
/** The wait for earlier attempts is bounded, because one of them may need a write that is queued behind it. */
const AWAITED_SWEEPS_MAX = 12;

export class SendWindow {
  #size = FIRST_SIZE;
  /** The requests that may still be sent in this sweep. */
  #left = Number.POSITIVE_INFINITY;
  /** The sweeps since a refusal, or null if the lane has resumed after it. */
  #awaitedSweeps: number | null = null;

  get isLimited(): boolean {
    return this.#left !== Number.POSITIVE_INFINITY;
  }

  /** Records that the leader has refused a write to slow it. */
  refused(): void {
    this.#awaitedSweeps ??= 0;
    this.#left = 0;
  }

  /** Begins a sweep of the stalled lane, and returns whether it should send. */
  refill(hasWritesInFlight: () => boolean): boolean {
    if (!this.isLimited) return true;
    if (this.#awaitedSweeps === null) this.#size = Math.min(SIZE_MAX, 2 * this.#size);
    else if (this.#awaitedSweeps++ < AWAITED_SWEEPS_MAX && hasWritesInFlight()) return false;
    else this.#size = Math.ceil(this.#size / SHRINK_FACTOR);
    this.#awaitedSweeps = null;
    this.#left = this.#size;
    return true;
  }

  /** Returns whether `count` more requests may be sent together, and counts them. */
  take(count: number): boolean {
    if (this.#left <= 0) return false;
    this.#left -= count;
    return true;
  }

  /** Ends the limit. */
  lift(): void {
    this.#awaitedSweeps = null;
    this.#left = Number.POSITIVE_INFINITY;
  }
}

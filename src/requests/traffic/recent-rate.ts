/** Measures events per second over the last few seconds. It needs no timer, so every connection can have one. */

/** The rate covers the current period and the one before it. */
const PERIOD_MS = 5_000;
/** A rate is averaged over at least this time, so that its first event does not count as thousands per second. */
const COVERED_MS_MIN = 1_000;

export class RecentRate {
  readonly #beganMs: number;
  #periodEndMs: number;
  #current = 0;
  #previous = 0;

  /** All times must come from the monotonic clock. */
  constructor(nowMs: number) {
    this.#beganMs = nowMs;
    this.#periodEndMs = nowMs + PERIOD_MS;
  }

  add(count: number, nowMs: number): void {
    if (nowMs >= this.#periodEndMs) this.#advance(nowMs);
    this.#current += count;
  }

  perSecond(nowMs: number): number {
    if (nowMs >= this.#periodEndMs) this.#advance(nowMs);
    const coveredMs = nowMs - Math.max(this.#beganMs, this.#periodEndMs - 2 * PERIOD_MS);
    return (1_000 * (this.#previous + this.#current)) / Math.max(COVERED_MS_MIN, coveredMs);
  }

  #advance(nowMs: number): void {
    const periods = Math.floor((nowMs - this.#periodEndMs) / PERIOD_MS) + 1;
    this.#previous = periods === 1 ? this.#current : 0;
    this.#current = 0;
    this.#periodEndMs += periods * PERIOD_MS;
  }
}

/** Requests per second, from samples of their count. */

/** The interval between samples. The rate covers one to two intervals. */
export const SAMPLE_INTERVAL_MS = 1_000;

export class RequestRate {
  #older: { readonly count: number; readonly atMs: number };
  #newer: { readonly count: number; readonly atMs: number };

  constructor(nowMs: number) {
    this.#older = { count: 0, atMs: nowMs };
    this.#newer = this.#older;
  }

  sample(count: number, atMs: number): void {
    this.#older = this.#newer;
    this.#newer = { count, atMs };
  }

  /** Returns the current rate. `count` may have been reset since the samples. */
  perSecond(count: number, nowMs: number): number {
    const requests = count < this.#older.count ? count : count - this.#older.count;
    return Math.round((1_000 * requests) / Math.max(SAMPLE_INTERVAL_MS, nowMs - this.#older.atMs));
  }
}

/** The fields of INFO that need earlier values: rates, and the peak of memory. */
import type { RespStats } from "../resp-stats.ts";

/** The interval between samples. A rate covers one to two intervals. */
export const SAMPLE_INTERVAL_MS = 1_000;

type Counter = "requests" | "bytesRead" | "bytesWritten";
type Sample = Readonly<Record<Counter | "atMs", number>>;

export class StatSamples {
  readonly #stats: RespStats;
  #older: Sample;
  #newer: Sample;
  #peakBytes = 0;

  constructor(stats: RespStats, nowMs: number) {
    this.#stats = stats;
    this.#older = { requests: 0, bytesRead: 0, bytesWritten: 0, atMs: nowMs };
    this.#newer = this.#older;
  }

  sample(usedBytes: number, nowMs: number): void {
    const { requests, bytesRead, bytesWritten } = this.#stats;
    this.#older = this.#newer;
    this.#newer = { requests, bytesRead, bytesWritten, atMs: nowMs };
    this.peakWith(usedBytes);
  }

  /** Returns the current rate. The counter may have been reset since the samples. */
  perSecond(counter: Counter, nowMs: number): number {
    const [count, before] = [this.#stats[counter], this.#older[counter]];
    const elapsedMs = Math.max(SAMPLE_INTERVAL_MS, nowMs - this.#older.atMs);
    return Math.round((1_000 * (count < before ? count : count - before)) / elapsedMs);
  }

  /** Notes that `usedBytes` are in use, and returns the most so far. */
  peakWith(usedBytes: number): number {
    this.#peakBytes = Math.max(this.#peakBytes, usedBytes);
    return this.#peakBytes;
  }
}

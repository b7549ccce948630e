/** The fields of INFO that need earlier values: rates, and the peak of memory. */
import { RequestRate } from "../request-rate.ts";
import type { RespStats } from "../resp-stats.ts";

const COUNTERS = ["requests", "bytesRead", "bytesWritten"] as const;
type Counter = (typeof COUNTERS)[number];

export class StatSamples {
  readonly #stats: RespStats;
  readonly #rates: Readonly<Record<Counter, RequestRate>>;
  #peakBytes = 0;

  constructor(stats: RespStats, nowMs: number) {
    this.#stats = stats;
    const rate = (): RequestRate => new RequestRate(nowMs);
    this.#rates = { requests: rate(), bytesRead: rate(), bytesWritten: rate() };
  }

  sample(usedBytes: number, nowMs: number): void {
    for (const counter of COUNTERS) this.#rates[counter].sample(this.#stats[counter], nowMs);
    this.peakWith(usedBytes);
  }

  perSecond(counter: Counter, nowMs: number): number {
    return this.#rates[counter].perSecond(this.#stats[counter], nowMs);
  }

  /** Notes that `usedBytes` are in use, and returns the most so far. */
  peakWith(usedBytes: number): number {
    this.#peakBytes = Math.max(this.#peakBytes, usedBytes);
    return this.#peakBytes;
  }
}

/** The recent delays of one source, such as the disk or the link to one peer, summarised per period of about a second. */

/** The ways in which a member is judged. Each looks at one statistic of the latest periods. */
export const HORIZONS = Object.freeze({
  /** Steady delays, packet loss and frequent pauses. */
  short: { statistic: "meanMs", periods: 20, occurrences: 3, floorMs: 20 },
  /** Rare stalls that are long enough to cause elections. */
  long: { statistic: "longestMs", periods: 300, occurrences: 2, floorMs: 500 },
} as const);

export type Horizon = (typeof HORIZONS)[keyof typeof HORIZONS];

interface Period {
  /** How long a request that arrives at a random moment waits for this source. */
  readonly meanMs: number;
  readonly longestMs: number;
}

export class DelayHistory {
  /** Oldest first; null for a period without samples. */
  readonly #periods: (Period | null)[] = [];
  #weightedMs = 0;
  #weight = 0;
  #longestMs = 0;

  /** Adds a sample. One that stands for a stretch of time gives the mean delay in it, and its length as `weight`. */
  add(delayMs: number, meanMs = delayMs, weight = 1): void {
    this.#weightedMs += meanMs * weight;
    this.#weight += weight;
    this.#longestMs = Math.max(this.#longestMs, delayMs);
  }

  endPeriod(): void {
    const meanMs = this.#weightedMs / this.#weight;
    this.#periods.push(this.#weight > 0 ? { meanMs, longestMs: this.#longestMs } : null);
    if (this.#periods.length > HORIZONS.long.periods) this.#periods.shift();
    this.#weightedMs = 0;
    this.#weight = 0;
    this.#longestMs = 0;
  }

  /** The delay of the last complete period; 0 if it has no samples. */
  latestMs({ statistic }: Horizon): number {
    return this.#periods.at(-1)?.[statistic] ?? 0;
  }

  /** The delay that was reached in at least `occurrences` periods of the horizon; null if fewer have samples. */
  recurringMs({ statistic, periods }: Horizon, occurrences: number): number | null {
    const delays = this.#periods.slice(-periods).flatMap((period) => period?.[statistic] ?? []);
    return delays.sort((left, right) => right - left)[occurrences - 1] ?? null;
  }
}

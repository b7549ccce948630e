/** The recent delays of one source, such as the disk or the link to one peer, summarised per period of about a second. */

/** The ways in which a member is judged. Each looks at one statistic of the latest periods. */
export const HORIZONS = Object.freeze({
  /** Steady delays, packet loss and frequent pauses. */
  short: { statistic: "meanMs", periods: 20, occurrences: 3, floorMs: 20 },
  /** Rare stalls that are long enough to cause elections. */
  long: { statistic: "longestMs", periods: 300, occurrences: 2, floorMs: 500 },
} as const);

export interface Horizon {
  readonly statistic: keyof Period;
  readonly periods: number;
  /** In so many of these periods, a slow member's delay is at least `floorMs`. */
  readonly occurrences: number;
  readonly floorMs: number;
}

/** Packet loss and pauses do not show in every period. */
const RECENT_PERIODS = 3;

interface Period {
  /** How long a request that arrives at a random moment waits for this source. */
  readonly meanMs: number;
  readonly longestMs: number;
}

export class DelayHistory {
  /** Oldest first; null for a period without samples. */
  readonly #periods: (Period | null)[] = [];
  #count = 0;
  #sumMs = 0;
  #sumOfSquares = 0;
  #longestMs = 0;

  add(delayMs: number): void {
    this.#count++;
    this.#sumMs += delayMs;
    this.#sumOfSquares += delayMs ** 2;
    this.#longestMs = Math.max(this.#longestMs, delayMs);
  }

  /** A stall yields one sample, but delays all requests that arrive during it, by half of its length on average. */
  endPeriod(periodMs: number): void {
    const longestMs = this.#longestMs;
    const stalledMs = Math.min(longestMs, this.#sumOfSquares / (2 * periodMs));
    const meanMs = Math.max(this.#sumMs / this.#count, stalledMs);
    this.#periods.push(this.#count > 0 ? { meanMs, longestMs } : null);
    if (this.#periods.length > HORIZONS.long.periods) this.#periods.shift();
    this.#count = 0;
    this.#sumMs = 0;
    this.#sumOfSquares = 0;
    this.#longestMs = 0;
  }

  /** The delay that recurs within the horizon, as far as it has also occurred just now. */
  presentMs(horizon: Horizon): number {
    const recentMs = this.#recentMs(horizon) ?? 0;
    if (recentMs < horizon.floorMs) return recentMs;
    return Math.min(recentMs, this.recurringMs(horizon, horizon.occurrences) ?? 0);
  }

  /**
   * The delay that peers compare theirs with. It takes one occurrence fewer, or a recent one: when all members become slow together, the
   * first to notice must not stand out.
   */
  comparedMs(horizon: Horizon): number | null {
    const recurringMs = this.recurringMs(horizon, horizon.occurrences - 1);
    const recentMs = this.#recentMs(horizon);
    return recurringMs === null ? recentMs : Math.max(recurringMs, recentMs ?? 0);
  }

  #recentMs(horizon: Horizon): number | null {
    return this.recurringMs({ ...horizon, periods: RECENT_PERIODS }, 1);
  }

  /** The delay that was reached in at least `occurrences` periods of the horizon; null if fewer have samples. */
  recurringMs({ statistic, periods }: Horizon, occurrences: number): number | null {
    const delays = this.#periods.slice(-periods).flatMap((period) => period?.[statistic] ?? []);
    return delays.sort((left, right) => right - left)[occurrences - 1] ?? null;
  }
}

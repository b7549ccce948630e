/** The recent delays of one source, such as the disk or the link to one peer, summarised per period of about a second. */

/** The time windows over which a member's delays are evaluated. Each uses one statistic of the latest periods. */
export const HORIZONS = Object.freeze({
  /** The short window detects steady delays, packet loss and frequent pauses. */
  short: { statistic: "meanMs", periods: 20, occurrences: 3, floorMs: 20 },
  /** The long window detects rare stalls that are long enough to cause elections. */
  long: { statistic: "longestMs", periods: 300, occurrences: 2, floorMs: 500 },
} as const);

export interface Horizon {
  readonly statistic: keyof Period;
  readonly periods: number;
  /** A member can count as slow only if its delay reaches `floorMs` in at least this many periods. */
  readonly occurrences: number;
  readonly floorMs: number;
}

/** A delay counts as recent for this many periods, because packet loss and pauses do not show in every period. */
const RECENT_PERIODS = 3;

interface Period {
  /** How long a request that arrives at a random moment waits for this source. */
  readonly meanMs: number;
  readonly longestMs: number;
}

export class DelayHistory {
  /** The summaries of past periods, oldest first. A period without samples is null. */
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

  /**
   * Summarises the samples of the period that has ended. A stall yields only one sample, but delays every request that arrives
   * during it by half of its length on average, so the mean is corrected for that.
   */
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

  /**
   * Returns the delay that recurs within the horizon, capped by the most recent delay, so that a problem that has ended no longer
   * counts.
   */
  presentMs(horizon: Horizon): number {
    const recentMs = this.#recentMs(horizon) ?? 0;
    if (recentMs < horizon.floorMs) return recentMs;
    return Math.min(recentMs, this.recurringMs(horizon, horizon.occurrences) ?? 0);
  }

  /**
   * Returns the delay that this node reports to peers for comparison. It needs one occurrence fewer than `presentMs`, or just one
   * recent occurrence. Otherwise, when all members become slow together, the first to notice would appear slower than the others.
   */
  comparedMs(horizon: Horizon): number | null {
    const recurringMs = this.recurringMs(horizon, horizon.occurrences - 1);
    const recentMs = this.#recentMs(horizon);
    return recurringMs === null ? recentMs : Math.max(recurringMs, recentMs ?? 0);
  }

  #recentMs(horizon: Horizon): number | null {
    return this.recurringMs({ ...horizon, periods: RECENT_PERIODS }, 1);
  }

  /** Returns the delay that was reached in at least `occurrences` periods of the horizon; null if fewer have samples. */
  recurringMs({ statistic, periods }: Horizon, occurrences: number): number | null {
    const delays = this.#periods.slice(-periods).flatMap((period) => period?.[statistic] ?? []);
    return delays.sort((left, right) => right - left)[occurrences - 1] ?? null;
  }
}

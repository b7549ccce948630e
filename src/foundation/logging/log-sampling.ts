/**
 * Limits log lines that can occur thousands of times a second: by writing only the first few, or only the
 * worst.
 */
import type { Clock, Timer } from "../ports/clock.ts";

const LINES_MAX = 5;
const PERIOD_MS = 10_000;

/** A kind of line that can come by the thousand: the first ones of each period are written, and the others counted. */
export class LogRateLimit {
  readonly #clock: Clock;
  readonly #write: (line: string) => void;
  readonly #others: string;
  /** Ends the present period; null: nothing has come in it. */
  #periodEnd: Timer | null = null;
  #count = 0;

  /** `others`: what is said of those that were only counted, "requests failed". */
  constructor(clock: Clock, others: string, write: (line: string) => void) {
    this.#clock = clock;
    this.#others = others;
    this.#write = write;
  }

  /** `line` is called at once or never. */
  note(line: () => string): void {
    this.#periodEnd ??= this.#clock.setTimer(PERIOD_MS, () => this.#endPeriod());
    if (++this.#count <= LINES_MAX) this.#write(line());
  }

  /** Whatever was not told yet is told now. Idempotent. */
  close(): void {
    this.#periodEnd?.cancel();
    this.#endPeriod();
  }

  #endPeriod(): void {
    const untold = this.#count - LINES_MAX;
    this.#periodEnd = null;
    this.#count = 0;
    if (untold > 0) this.#write(`${untold} more ${this.#others} in the last ${PERIOD_MS / 1_000} s`);
  }
}

const FIRST_MS = 100;
const NEXT_MS = 10_000;

/**
 * Tells people of things that may happen thousands of times a second: of the worst one, soon after the first and then every ten seconds at
 * most, with the number of the others.
 */
export class WorstCaseSampler<Item> {
  readonly #clock: Clock;
  readonly #tell: (worst: Item, others: number) => void;
  /** What nobody was told of. */
  #worst: { readonly badness: number; readonly item: Item } | null = null;
  #others = 0;
  #timer: Timer | null = null;
  #lastToldMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, tell: (worst: Item, others: number) => void) {
    this.#clock = clock;
    this.#tell = tell;
  }

  /** `item` is only called for, at once, when there was nothing worse. */
  note(badness: number, item: () => Item): void {
    if (this.#worst !== null) this.#others++;
    if (this.#worst === null || badness > this.#worst.badness) this.#worst = { badness, item: item() };
    if (this.#timer !== null) return;
    const restMs = this.#lastToldMs + NEXT_MS - this.#clock.nowMs();
    this.#timer = this.#clock.setTimer(Math.max(FIRST_MS, restMs), () => this.#told());
  }

  /** Whoever was not told yet is told now. Idempotent. */
  close(): void {
    this.#timer?.cancel();
    if (this.#timer !== null) this.#told();
  }

  #told(): void {
    this.#timer = null;
    const [worst, others] = [this.#worst, this.#others];
    if (worst === null) return;
    this.#lastToldMs = this.#clock.nowMs();
    this.#worst = null;
    this.#others = 0;
    this.#tell(worst.item, others);
  }
}

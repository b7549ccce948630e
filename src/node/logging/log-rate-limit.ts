/** A kind of line that can come by the thousand: the first ones of each period are written, and the others counted. */
import type { Clock, Timer } from "../../ports/ports.ts";

const LINES_MAX = 5;
const PERIOD_MS = 10_000;

export class FewLines {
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

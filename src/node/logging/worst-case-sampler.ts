/**
 * Tells people of things that may happen thousands of times a second: of the worst one, soon after the first and then every ten seconds at
 * most, with the number of the others.
 */
import type { Clock, Timer } from "../../ports/ports.ts";

const FIRST_MS = 100;
const NEXT_MS = 10_000;

export class WorstOfMany<Item> {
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

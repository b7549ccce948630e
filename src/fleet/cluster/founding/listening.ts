/**
 * The moment in which a starting node only listens, before it founds a cluster or answers from one that it is alone in: another
 * cluster may have had a member at its address, and looks for it there.
 *
 * It is counted in turns that ran. A process that is busy starting, or was stopped, has let the time pass and not read what
 * arrived: the deadline alone would prove nothing.
 */
import type { Clock, Timer } from "../../../foundation/ports/clock.ts";

const TURNS = 5;

export class Listening {
  /** Resolves when the moment is over; never when this is closed before. */
  readonly over: Promise<void>;
  readonly #clock: Clock;
  readonly #turnMs: number;
  #turnsLeft: number;
  #timer: Timer | null = null;
  #resolve: () => void = () => {};

  /** Begins at once. 0: there is nothing to listen for. */
  constructor(clock: Clock, durationMs: number) {
    this.#clock = clock;
    this.#turnMs = durationMs / TURNS;
    this.#turnsLeft = durationMs > 0 ? TURNS : 0;
    this.over = new Promise((resolve) => {
      this.#resolve = resolve;
    });
    this.#next();
  }

  get isOver(): boolean {
    return this.#turnsLeft === 0;
  }

  close(): void {
    this.#timer?.cancel();
  }

  #next(): void {
    if (this.#turnsLeft === 0) {
      this.#resolve();
      return;
    }
    this.#timer = this.#clock.setTimer(this.#turnMs, () => {
      this.#turnsLeft--;
      this.#next();
    });
  }
}

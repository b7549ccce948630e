/**
 * How many changes all watchers of a node read in one turn of the event loop. A program that reads what is there goes on without a pause, so
 * a burst of changes to a thousand watchers would keep everybody else waiting.
 */
import type { Clock } from "../../foundation/ports/clock.ts";

/** A few milliseconds, if the programs do little with each. */
export const CHANGES_PER_TURN_MAX = 2_000;

/** Who waits for its turn. */
export interface PacedReader {
  /** Reads on if there is time left; else it asks for a later turn again. */
  readOn(): void;
}

export class WatchPace {
  readonly #clock: Clock;
  #left = CHANGES_PER_TURN_MAX;
  #turnAwaited = false;
  #waiting: PacedReader[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether this turn has time for one more change; if not, `reader` is called in a later one, in the order of asking. */
  takes(reader: PacedReader): boolean {
    if (!this.#turnAwaited) {
      this.#turnAwaited = true;
      this.#clock.defer(() => this.#beginTurn());
    }
    if (this.#left > 0) {
      this.#left--;
      return true;
    }
    this.#waiting.push(reader);
    return false;
  }

  #beginTurn(): void {
    this.#turnAwaited = false;
    this.#left = CHANGES_PER_TURN_MAX;
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const reader of waiting) reader.readOn();
  }
}

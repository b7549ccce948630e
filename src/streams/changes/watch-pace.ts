/**
 * How many changes all watchers of a node read in one turn of the event loop. A program that reads what is there goes on without a pause, so
 * a burst of changes to a thousand watchers would keep everybody else waiting.
 */
import type { Clock } from "../../foundation/ports/clock.ts";

/** A few milliseconds, if the programs do little with each. */
export const CHANGES_PER_TURN_MAX = 2_000;

/**
 * A client's socket can deliver more in one turn than its readers get, which would end even those that read at once. So a reader with
 * more unread changes than this does not wait there. On a member it does, because a long turn would delay the heartbeats.
 */
const CLIENT_UNREAD_MAX = 128;

/** Who waits for its turn. */
export interface PacedReader {
  /** Reads on if there is time left; else it asks for a later turn again. */
  readOn(): void;
}

export class WatchPace {
  readonly #clock: Clock;
  readonly #unreadMax: number;
  #left = CHANGES_PER_TURN_MAX;
  #turnAwaited = false;
  #waiting = new Set<PacedReader>();

  constructor(clock: Clock, isClient = false) {
    this.#clock = clock;
    this.#unreadMax = isClient ? CLIENT_UNREAD_MAX : Number.POSITIVE_INFINITY;
  }

  /** Whether further changes can end a reader's wait for its turn. @see exempts */
  get mayExempt(): boolean {
    return this.#unreadMax !== Number.POSITIVE_INFINITY;
  }

  /** Whether a reader with `unread` changes reads on without asking for a turn. */
  exempts(unread: number): boolean {
    return unread > this.#unreadMax;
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
    this.#waiting.add(reader);
    return false;
  }

  #beginTurn(): void {
    this.#turnAwaited = false;
    this.#left = CHANGES_PER_TURN_MAX;
    const waiting = this.#waiting;
    this.#waiting = new Set();
    for (const reader of waiting) reader.readOn();
  }
}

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
  isOver = false;
  /** Resolves when the moment is over; never when this is closed before. */
  readonly over: Promise<void>;
  #timer: Timer | null = null;

  /** Begins at once. 0: there is nothing to listen for. */
  constructor(clock: Clock, durationMs: number) {
    this.over = new Promise((resolve) => {
      const listen = (turnsLeft: number): void => {
        this.isOver = turnsLeft === 0;
        if (this.isOver) resolve();
        else this.#timer = clock.setTimer(durationMs / TURNS, () => listen(turnsLeft - 1));
      };
      listen(durationMs > 0 ? TURNS : 0);
    });
  }

  close(): void {
    this.#timer?.cancel();
  }
}

/**
 * Lets the event loop run beside a loop of reads that need no I/O. Their promises resolve within one turn, so a program that polls a key
 * would otherwise never receive the write that it waits for, and its node would stop responding.
 */
// @public
import type { Clock } from "../ports/clock.ts";

/** This many reads take a few milliseconds. */
const READS_BETWEEN_TURNS = 8_192;

export class ReadPace {
  readonly #clock: Pick<Clock, "defer">;
  #reads = 0;
  #nextTurn: Promise<void> | null = null;

  constructor(clock: Pick<Clock, "defer">) {
    this.#clock = clock;
  }

  /** Counts a read. Returns its `result`, or now and then a promise that resolves with it in the next turn. */
  pass<Result>(result: Result): Result | Promise<Result> {
    return ++this.#reads < READS_BETWEEN_TURNS ? result : this.#inNextTurn(result);
  }

  /** Like {@link pass}, for a read that may have ended already. */
  after<Result>(reading: Promise<Result>): Promise<Result> {
    return ++this.#reads < READS_BETWEEN_TURNS ? reading : this.#inNextTurn(reading);
  }

  #inNextTurn<Result>(result: Result | Promise<Result>): Promise<Result> {
    this.#nextTurn ??= new Promise((resolve) =>
      this.#clock.defer(() => {
        this.#reads = 0;
        this.#nextTurn = null;
        resolve();
      }),
    );
    return Promise.all([result, this.#nextTurn]).then(([value]) => value);
  }
}

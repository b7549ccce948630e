/**
 * Stands for a result that is not there yet: what was asked waits inside a state machine, and a later log entry brings its answer. Every
 * replica has one of its own, and only where somebody waits for the answer does anybody listen.
 */
import { assert } from "./assert.ts";

export interface LateListener<Result> {
  /** The state machine may be at work: whoever is told something by this must not ask it yet. */
  settled(result: Result): void;
}

export class LateResult<Result> {
  /** null: it is settled. */
  #listeners: LateListener<Result>[] | null = [];
  #result: Result | undefined;

  get isSettled(): boolean {
    return this.#listeners === null;
  }

  /** Tells `listener` the result: within this call if it is there, else within {@link settle}. */
  listen(listener: LateListener<Result>): void {
    if (this.#listeners === null) listener.settled(this.#result as Result);
    else this.#listeners.push(listener);
  }

  settle(result: Result): void {
    const listeners = this.#listeners;
    assert(listeners !== null, "a late result comes once");
    this.#listeners = null;
    this.#result = result;
    for (const listener of listeners) listener.settled(result);
  }
}

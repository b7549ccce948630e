/** Time that passes as the test says: where it matters how long work takes. */
import type { Clock, Timer } from "../../../src/foundation/ports/clock.ts";

export class HandClock implements Clock {
  now = 0;
  #deferred: (() => void)[] = [];
  #timers: { readonly dueMs: number; readonly callback: () => void }[] = [];

  nowMs(): number {
    return this.now;
  }

  wallMs(): number {
    return this.now;
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    const timer = { dueMs: this.now + delayMs, callback };
    this.#timers.push(timer);
    const cancel = (): void => {
      this.#timers = this.#timers.filter((other) => other !== timer);
    };
    return { cancel };
  }

  defer(callback: () => void): void {
    this.#deferred.push(callback);
  }

  /** One turn of the event loop, in which others take `othersMs`. */
  turn(othersMs = 0): void {
    const due = this.#timers.filter(({ dueMs }) => dueMs <= this.now);
    this.#timers = this.#timers.filter(({ dueMs }) => dueMs > this.now);
    const deferred = this.#deferred;
    this.#deferred = [];
    for (const { callback } of due) callback();
    for (const callback of deferred) callback();
    this.now += othersMs;
  }
}

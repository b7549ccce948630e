/**
 * The timeouts of blocked calls. While many are pending, they are rounded up to ticks, as an idle Redis does, so that calls end together and
 * share a log entry. Ticks follow the wall clock only so that those of different nodes coincide.
 */
import type { Clock, Timer } from "../../../foundation/ports/clock.ts";

/** Timeouts are rounded once this many calls are pending, because batching them then pays off. */
export const CROWD_MIN = 16;
/** A client that polls repeats its call within this time after a timeout. */
export const RETURN_MS = 500;
/** A timeout is rounded up by at most a tenth of its length. */
const TICKS_MS = [200, 100, 50, 10];

export class Timeouts {
  readonly #clock: Clock;
  /** The pending callbacks, grouped by the time at which they are due. */
  readonly #ticks = new Map<number, { readonly timer: Timer; readonly callbacks: Set<() => void> }>();
  readonly #onTick: (fire: () => void) => void;
  #pending = 0;
  /** The wall clock minus the monotonic one. */
  #offsetMs = 0;
  /** Rounding continues until this time, because many calls have just timed out and are expected to be repeated. */
  #crowdedUntilMs = Number.NEGATIVE_INFINITY;

  /** `onTick` must call `fire`, which runs the callbacks that are due. */
  constructor(clock: Clock, onTick: (fire: () => void) => void = (fire) => fire()) {
    this.#clock = clock;
    this.#onTick = onTick;
  }

  get isCrowded(): boolean {
    return this.#pending >= CROWD_MIN || this.#clock.nowMs() < this.#crowdedUntilMs;
  }

  /** Calls `callback`, which must not be pending already, no earlier than after `forMs`. */
  set(forMs: number, callback: () => void): Timer {
    const nowMs = this.#clock.nowMs();
    if (this.#pending === 0) this.#offsetMs = this.#clock.wallMs() - nowMs;
    const tickMs = this.isCrowded ? TICKS_MS.find((ms) => 10 * ms <= forMs) : undefined;
    const dueMs =
      tickMs === undefined
        ? nowMs + forMs
        : Math.ceil((nowMs + forMs + this.#offsetMs) / tickMs) * tickMs - this.#offsetMs;
    const tick = this.#ticks.get(dueMs) ?? {
      timer: this.#clock.setTimer(dueMs - nowMs, () => this.#fire(dueMs)),
      callbacks: new Set(),
    };
    if (tick.callbacks.size === 0) this.#ticks.set(dueMs, tick);
    tick.callbacks.add(callback);
    this.#pending++;
    return {
      cancel: () => {
        if (!tick.callbacks.delete(callback)) return;
        this.#pending--;
        if (tick.callbacks.size > 0) return;
        tick.timer.cancel();
        this.#ticks.delete(dueMs);
      },
    };
  }

  #fire(dueMs: number): void {
    const callbacks = this.#ticks.get(dueMs)?.callbacks ?? new Set();
    this.#ticks.delete(dueMs);
    if (this.#pending >= CROWD_MIN) this.#crowdedUntilMs = this.#clock.nowMs() + RETURN_MS;
    this.#onTick(() => {
      for (const callback of callbacks) {
        callbacks.delete(callback);
        this.#pending--;
        callback();
      }
    });
  }
}

/**
 * How much the requests of all connections may cost in one turn of the event loop. Each request is short, but ten thousand clients, or a few
 * with long pipelines, may send tens of thousands at once, and nobody would be answered before the last of them.
 *
 * What is counted are steps, of half a microsecond or so each.
 */

import type { Clock } from "../../foundation/ports/clock.ts";
import { SystemClock } from "../../network/net/system-clock.ts";

/** Of a turn. */
const STEPS_MAX = 80_000;
/** What one connection may take at least, however many others wait. */
const SHARE_MIN = 4_000;
/** A request costs this much beside its arguments, when it is started and when it is answered. */
const REQUEST_STEPS = 8;
/** To give its answers to one socket. */
export const WRITE_STEPS = 12;

export class TurnAllowance {
  #left = STEPS_MAX;
  #share = STEPS_MAX;
  readonly #clock: Clock;
  #turnTimeMs: number | null = null;

  constructor(clock: Clock = new SystemClock()) {
    this.#clock = clock;
  }

  /** The monotonic time at the first call in this turn, rounded up. */
  turnTimeMs(): number {
    if (this.#turnTimeMs === null) {
      // Every request stores it, and V8 allocates an object for each stored fraction.
      this.#turnTimeMs = Math.ceil(this.#clock.nowMs());
      this.#clock.defer(() => {
        this.#turnTimeMs = null;
      });
    }
    return this.#turnTimeMs;
  }

  /** A turn begins in which so many connections have waited for something. */
  renew(connections: number): void {
    this.#left = STEPS_MAX;
    this.#share = Math.max(SHARE_MIN, STEPS_MAX / Math.max(1, connections));
  }

  /** Nobody may begin anything more in this turn. */
  get isSpent(): boolean {
    return this.#left <= 0;
  }

  /** Whether a connection that has taken `steps` in this turn may take more. The last request may cost more than was left. */
  allows(steps: number): boolean {
    return this.#left > 0 && steps < this.#share;
  }

  spend(steps: number): void {
    this.#left -= steps;
  }
}

/** What it costs to start, or to answer, a request with so many arguments. */
export function requestSteps(args: number): number {
  return REQUEST_STEPS + args;
}

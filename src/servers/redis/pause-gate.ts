/** Whether `CLIENT PAUSE` is in force on this server, and the connections that wait for its end. @see client-access/redis/cluster-pause.ts */

import type { Clock, Timer } from "../../foundation/ports/clock.ts";
import type { PauseMode } from "../admin/member-clients-api.ts";

/** A timer of Node.js cannot wait for more than 24 days, so a long pause uses several. */
const TIMER_MS_MAX = 86_400_000;

export interface PausedConnection {
  /** Called when the pause has ended or changed. */
  resume(): void;
}

export class PauseGate {
  /** The connections whose next request is held back, in order of arrival. */
  readonly waiting = new Set<PausedConnection>();
  readonly #clock: Clock;
  #mode: PauseMode | null = null;
  #isClosed = false;
  #timer: Timer | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isActive(): boolean {
    return this.#mode !== null;
  }

  get holdsReads(): boolean {
    return this.#mode === "all";
  }

  /** Replaces the pause. It ends at once unless `forMs` is above 0. */
  set(mode: PauseMode, forMs: number): void {
    const before = this.#mode;
    const endMs = this.#clock.nowMs() + forMs;
    this.#timer?.cancel();
    this.#mode = forMs > 0 ? mode : null;
    if (forMs > 0 && !this.#isClosed)
      this.#timer = this.#clock.setTimer(Math.min(forMs, TIMER_MS_MAX), () =>
        this.set(mode, endMs - this.#clock.nowMs()),
      );
    if (this.#mode === before) return;
    for (const connection of this.waiting) connection.resume();
    this.waiting.clear();
  }

  /** Stops the timer for good. A closed server can still be told of a pause, which must not keep the process alive. */
  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }
}

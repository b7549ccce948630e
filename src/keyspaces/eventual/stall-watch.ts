/**
 * Detects that this process was paused, so that a request which waited in a socket meanwhile is not applied after its sender has
 * given up.
 */
import type { Clock, Timer } from "../../foundation/ports/clock.ts";

const TICK_MS = 250;
/** The shortest gap between two ticks that counts as a stall. */
const STALL_MS_MIN = 2 * TICK_MS;

export class StallWatch {
  readonly #clock: Clock;
  #timer: Timer | null = null;
  #tickMs = 0;
  /** The gap before the last tick. Timers run before sockets are read, so the tick usually precedes the requests that waited. */
  #gapMs = 0;
  #closed = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether a request that arrives now may have waited `durationMs` for this process. The first call starts the watch. */
  hasStalled(durationMs: number): boolean {
    if (this.#closed) return false;
    if (this.#timer === null) this.#tick(0);
    const stalledMs = Math.max(this.#gapMs, this.#clock.nowMs() - this.#tickMs);
    return stalledMs >= Math.max(STALL_MS_MIN, durationMs);
  }

  close(): void {
    this.#closed = true;
    this.#timer?.cancel();
  }

  #tick(gapMs: number): void {
    this.#gapMs = gapMs;
    this.#tickMs = this.#clock.nowMs();
    this.#timer = this.#clock.setTimer(TICK_MS, () => this.#tick(this.#clock.nowMs() - this.#tickMs));
  }
}

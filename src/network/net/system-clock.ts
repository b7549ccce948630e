/**
 * The `Clock` port on the real clocks and timers of Node.js.
 */
// @public
import { uptime } from "node:os";
import type { Clock, Timer } from "../../foundation/ports/clock.ts";
import { SuspendedTime } from "./suspended-time.ts";

/** Node.js fires a longer timer at once. */
const TIMEOUT_MS_MAX = 2 ** 31 - 1;
/** A timer of at least this length is set a millisecond late. That is cheaper than waking the process twice when it fires early. */
const PADDED_MS_MIN = 50;
/** The other clocks are compared with the monotonic one at this interval. */
const SUSPEND_CHECK_MS = 5;

/** Monotonic time from `performance.now` plus the time in suspend, wall time from `Date.now`. Its timers keep the process alive. */
export class SystemClock implements Clock {
  latestMs = 0;
  readonly #suspended = new SuspendedTime(() => performance.now(), { wallMs: () => Date.now(), uptimeMs });
  #suspendedMs = 0;
  #checkAtMs = 0;

  nowMs(): number {
    const nowMs = performance.now();
    if (nowMs >= this.#checkAtMs) {
      this.#checkAtMs = nowMs + SUSPEND_CHECK_MS;
      this.#suspendedMs = this.#suspended.totalMs(nowMs);
    }
    this.latestMs = nowMs + this.#suspendedMs;
    return this.latestMs;
  }

  wallMs(): number {
    return Date.now();
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    return new SystemTimer(performance.now() + Math.max(0, delayMs), callback);
  }

  defer(callback: () => void): void {
    setImmediate(callback);
  }
}

/**
 * The clocks for read leases. {@link SystemClock} adds a suspend a few milliseconds after the machine has resumed, which would make a leader
 * forget a lease that it has granted in between.
 */
export const UNCORRECTED_CLOCK: Pick<Clock, "nowMs" | "wallMs"> = Object.freeze({
  nowMs: () => performance.now(),
  wallMs: () => Date.now(),
});

/** NaN in a sandbox that hides the uptime. */
function uptimeMs(): number {
  try {
    return uptime() * 1_000;
  } catch {
    return Number.NaN;
  }
}

/** The timers of Node.js count whole milliseconds and may fire a fraction early; this one never does. */
class SystemTimer implements Timer {
  readonly #dueMs: number;
  readonly #callback: () => void;
  #handle: NodeJS.Timeout | null = null;

  constructor(dueMs: number, callback: () => void) {
    this.#dueMs = dueMs;
    this.#callback = callback;
    this.#arm(dueMs - performance.now());
  }

  cancel(): void {
    if (this.#handle !== null) clearTimeout(this.#handle);
    this.#handle = null;
  }

  #arm(delayMs: number): void {
    // The process may have been descheduled past the due time.
    const timeoutMs = Math.min(
      Math.max(0, Math.ceil(delayMs) + (delayMs < PADDED_MS_MIN ? 0 : 1)),
      TIMEOUT_MS_MAX,
    );
    this.#handle = setTimeout(() => this.#fire(), timeoutMs);
  }

  #fire(): void {
    const leftMs = this.#dueMs - performance.now();
    if (leftMs > 0) {
      this.#arm(leftMs);
      return;
    }
    this.#handle = null;
    this.#callback();
  }
}

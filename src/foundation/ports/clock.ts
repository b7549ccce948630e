// @public

/** A pending timer. `cancel` is idempotent. */
export interface Timer {
  cancel(): void;
}

export interface Clock {
  /** Monotonic milliseconds since an arbitrary origin; fractions allowed. Never steps. */
  nowMs(): number;
  /** The last result of {@link nowMs}, if the clock keeps it. It saves a reading where an earlier time does no harm. */
  readonly latestMs?: number;
  /** Wall-clock milliseconds since 1970; may step either way. Only for display and for absolute expiry. */
  wallMs(): number;
  /** Calls `callback` once, `delayMs` from now or later. */
  setTimer(delayMs: number, callback: () => void): Timer;
  /** Calls `callback` at the end of this turn of the event loop, after the I/O that is ready now. */
  defer(callback: () => void): void;
}

/** Resolves once the event loop has served the I/O that is ready. Long work awaits it between its parts. */
export function nextTurn(clock: Pick<Clock, "defer">): Promise<void> {
  return new Promise((resolve) => clock.defer(resolve));
}

/** Resolves after `delayMs` on the given clock. */
export function sleep(clock: Pick<Clock, "setTimer">, delayMs: number): Promise<void> {
  return new Promise((resolve) => void clock.setTimer(delayMs, resolve));
}

/** How long a member stays without leaderships after it was found slow. The time doubles whenever it is slow again after leading. */
import type { SlowCause, Slowness } from "../cluster-map.ts";

/** A member counts as slow for this long after the last verdict, which comes two seconds after its last slow one. */
const SLOW_MS = 8_000;
const HOLD_MIN_MS = 5_000;
const HOLD_MAX_MS = 600_000;
/** After leading this long without a relapse, the next hold is the shortest again. */
const FORGIVEN_AFTER_MS = 1_800_000;

export class HoldBack {
  #cause: SlowCause | null = null;
  #holdMs = HOLD_MIN_MS;
  #slowUntilMs = Number.NEGATIVE_INFINITY;
  #heldUntilMs = Number.NEGATIVE_INFINITY;

  /** `isOngoing`: the delay is frequent. Otherwise it was a stall that has ended, and only the hold begins. */
  foundSlow(cause: SlowCause, isOngoing: boolean, nowMs: number): void {
    const ledForMs = nowMs - this.#heldUntilMs;
    if (ledForMs >= FORGIVEN_AFTER_MS) this.#holdMs = HOLD_MIN_MS;
    else if (ledForMs >= 0) this.#holdMs = Math.min(2 * this.#holdMs, HOLD_MAX_MS);
    if (isOngoing || nowMs >= this.#slowUntilMs) this.#cause = cause;
    if (isOngoing) this.#slowUntilMs = nowMs + SLOW_MS;
    this.#heldUntilMs = nowMs + SLOW_MS + this.#holdMs;
  }

  /** undefined: the member may lead. */
  stateAt(nowMs: number): Slowness | undefined {
    if (this.#cause === null || nowMs >= this.#heldUntilMs) return undefined;
    return { cause: this.#cause, isRecovering: nowMs >= this.#slowUntilMs };
  }
}

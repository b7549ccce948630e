/**
 * Tracks whether the shards' leaders confirm that the subscribers of a process get all messages of scripts and transactions. Each
 * confirmation expires, so silence ends the live state. A member takes its confirmations from its cursor, and a client from its member.
 */
import type { Clock, Timer } from "../../foundation/ports/clock.ts";

export class Liveness {
  /** The observers are called after each confirmation, and when the last one has ended. */
  readonly observers = new Set<() => void>();
  readonly #clock: Clock;
  #untilMs = Number.NEGATIVE_INFINITY;
  #timer: Timer | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The whole milliseconds for which the last confirmation still holds, or 0. */
  get remainingMs(): number {
    return Math.max(0, Math.floor(this.#untilMs - this.#clock.nowMs()));
  }

  /** Replaces the last confirmation by one that holds until `untilMs`, on the monotonic clock. */
  confirm(untilMs: number): void {
    if (untilMs === this.#untilMs) return;
    this.#untilMs = untilMs;
    const { remainingMs } = this;
    if (remainingMs === 0 && this.#timer === null) return;
    this.#timer?.cancel();
    this.#timer = remainingMs === 0 ? null : this.#clock.setTimer(remainingMs, () => this.revoke());
    for (const observer of this.observers) observer();
  }

  revoke(): void {
    this.confirm(Number.NEGATIVE_INFINITY);
  }
}

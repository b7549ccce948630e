/**
 * Machine time: the one clock that expiry trusts. It advances with the monotonic clock of whoever leads and is carried
 * from leader to leader by the stamps in the log, so a wall clock that jumps by an hour changes nothing.
 *
 * Invariant (never early): between two moments machine time advances by no more than real time does. Every estimate
 * starts from the NEWEST applied stamp, which was taken before the entry was applied here, and runs at real rate; a
 * leader starts its estimate only after it has applied all that was committed before it, hence never from an older one.
 * An estimate lags after a restart or a snapshot. A new leader makes up for that with one step, by time that other clocks
 * prove to have passed (`node/clocks`).
 */
import type { Clock } from "../../foundation/ports/clock.ts";

export class MachineClock {
  readonly #clock: Clock;
  #anchorMachineMs = 0;
  #anchorLocalMs: number;
  #leading = false;
  /** The leader is still finding out how much time has passed. It proposes nothing and answers no read until then. */
  isHeld = false;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#anchorLocalMs = clock.nowMs();
  }

  /** Machine time now, in whole milliseconds, as far as this replica can know. `localMs` is a fresh reading of the monotonic clock. */
  nowMs(localMs = this.#clock.nowMs()): number {
    return Math.floor(this.#anchorMachineMs + (localMs - this.#anchorLocalMs));
  }

  /** A batch stamped `stampMs` was applied. A leader's own clock runs on: it made the stamp. */
  applied(stampMs: number): void {
    if (this.#leading) return;
    this.#anchorMachineMs = stampMs;
    this.#anchorLocalMs = this.#clock.nowMs();
  }

  /** This replica leads and has applied an entry of its own term: from now on it makes the stamps. Returns whether that is new. */
  startLeading(): boolean {
    const isNew = !this.#leading;
    this.#leading = true;
    return isNew;
  }

  /** Advances the leader's clock by `byMs`. Only before its first stamp: keys written under the old time would expire early. */
  step(byMs: number): void {
    this.#anchorMachineMs += byMs;
  }

  stopLeading(): void {
    this.#leading = false;
    this.isHeld = false;
  }
}

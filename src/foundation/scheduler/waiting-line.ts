/**
 * The line in which large requests wait for memory, and long reads and writes for their turn. Its owner only says what fits.
 *
 * - **Order.** The oldest goes first. Under overload the newest does, because the clients of the oldest are about to give up. Writes keep
 *   their order, so that none overwrites its own retry.
 * - **Deadline.** A request is refused while it has cost nothing, and its client still waits.
 * - **Cancellation.** A read ends when its client leaves. A write outlives its client until the request timeout.
 * @see docs/decisions/0081-overload.md
 */
// @public
import type { Clock } from "../ports/clock.ts";

/** A line is overloaded once its oldest request has waited for this long, and for this long after a cancellation. */
const OVERLOAD_MS = 2_000;
/** Requests that have waited for this long get every other start. Their clients are patient. */
const STARVED_MS = 10_000;
/** A request is refused after this share of its timeout. It needs the rest to run, and to deliver its reply. */
const WAITING_SHARE = 3 / 4;

export interface Waiter {
  readonly sinceMs: number;
  /** It is undefined if the request cannot be refused, as when it has not been read. */
  readonly timeoutMs?: number;
  /** The request timeout of a write, and otherwise undefined. */
  readonly writeTimeoutMs?: number | undefined;
  readonly hasLeft?: boolean;
  /** Returns whether the request can start now, which it then does. `isFirst`: no other request has precedence. */
  fits(isFirst: boolean): boolean;
  start(): void;
  drop?(outcome: "refused" | "cancelled"): void;
}

/** Returns whether a write still runs if its client has left, which may not have wanted a reply. Later, a retry may have overtaken it. */
export function outlivesClient(waitedMs: number, requestTimeoutMs: number): boolean {
  return waitedMs <= requestTimeoutMs;
}

export class WaitingLine<Member extends Waiter = Waiter> {
  /** The requests that wait, oldest first. */
  readonly waiters = new Set<Member>();
  readonly #clock: Pick<Clock, "nowMs" | "defer">;
  #cancelledMs = Number.NEGATIVE_INFINITY;
  #hasStartedOldest = false;
  #isAdvanceDue = false;

  constructor(clock: Pick<Clock, "nowMs" | "defer">) {
    this.#clock = clock;
  }

  /** Drops `waiter` if nobody waits for it any more, and returns whether it did. It may have started. */
  cancels(waiter: Member, nowMs: number): boolean {
    const { hasLeft, sinceMs, writeTimeoutMs } = waiter;
    if (!hasLeft || (writeTimeoutMs !== undefined && outlivesClient(nowMs - sinceMs, writeTimeoutMs)))
      return false;
    this.#cancelledMs = nowMs;
    this.waiters.delete(waiter);
    waiter.drop?.("cancelled");
    return true;
  }

  /** Calls {@link advance} after the current call, so that no request starts from within another. */
  advanceSoon(): void {
    if (this.#isAdvanceDue || this.waiters.size === 0) return;
    this.#isAdvanceDue = true;
    this.#clock.defer(() => {
      this.#isAdvanceDue = false;
      this.advance();
    });
  }

  /** Drops the requests that are cancelled or late, and starts those that fit. */
  advance(): void {
    const nowMs = this.#clock.nowMs();
    for (const waiter of this.waiters) {
      const isLate = nowMs - waiter.sinceMs > WAITING_SHARE * (waiter.timeoutMs ?? Number.POSITIVE_INFINITY);
      if (!this.cancels(waiter, nowMs) && isLate && this.waiters.delete(waiter)) waiter.drop?.("refused");
    }
    const [oldest] = this.waiters;
    if (oldest === undefined) return;
    const order = [...this.waiters];
    const waitedMs = nowMs - oldest.sinceMs;
    const isOverloaded = waitedMs > OVERLOAD_MS || nowMs - this.#cancelledMs < OVERLOAD_MS;
    if (isOverloaded && oldest.writeTimeoutMs === undefined) order.reverse();
    if (waitedMs > STARVED_MS && !this.#hasStartedOldest) order.unshift(oldest);
    let isFirst = true;
    for (const waiter of order) {
      if (!this.waiters.has(waiter)) continue;
      if (waiter.fits(isFirst)) {
        this.waiters.delete(waiter);
        this.#hasStartedOldest = waiter === oldest;
        waiter.start();
      } else isFirst = false;
    }
  }
}

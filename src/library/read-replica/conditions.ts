/** Callers that wait for a read replica to reach some state. Their conditions are checked after each batch. */
import { addAbortListener, removeAbortListener } from "../../foundation/base/abort-signal.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import type { CallOptions } from "../../requests/contracts/call-options.ts";

const WAITING_MAX = 10_000;

interface Waiter {
  readonly isDone: () => boolean;
  readonly end: (error: CremaError | null) => void;
}

export class Conditions {
  readonly #clock: Clock;
  readonly #waiters = new Set<Waiter>();
  #closedBy: CremaError | null = null;
  /** The functions that end the running sleeps. */
  readonly #sleeps = new Set<() => void>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Calls `end` once: with null when `isDone`, perhaps at once, or with an error. Returns a function that ends the wait earlier. */
  add(isDone: () => boolean, end: Waiter["end"]): Waiter["end"] {
    const waiter: Waiter = { isDone, end: (error) => void (this.#waiters.delete(waiter) && end(error)) };
    if (this.#closedBy !== null) end(this.#closedBy);
    else if (isDone()) end(null);
    else if (this.#waiters.size < WAITING_MAX) this.#waiters.add(waiter);
    else
      end(
        new CremaError("CREMA_BUSY", `${WAITING_MAX} requests are already waiting for this replica`, {
          retryable: true,
        }),
      );
    return waiter.end;
  }

  /** Waits for `isDone`, indefinitely without `timeoutMs`. Rejects with CREMA_TIMEOUT and the message of `late`, or CREMA_ABORTED. */
  until(isDone: () => boolean, { timeoutMs, signal }: CallOptions, late: () => string): Promise<void> {
    return new Promise((resolve, reject) => {
      const abort = (): void =>
        stop(
          new CremaError("CREMA_ABORTED", "the wait for the replica was aborted", { cause: signal?.reason }),
        );
      const expire = (): void => stop(new CremaError("CREMA_TIMEOUT", late(), { retryable: true }));
      const timer = timeoutMs === undefined ? null : this.#clock.setTimer(timeoutMs, expire);
      addAbortListener(signal, abort);
      const stop = this.add(isDone, (error) => {
        timer?.cancel();
        removeAbortListener(signal, abort);
        if (error === null) resolve();
        else reject(error);
      });
      if (signal?.aborted) abort();
    });
  }

  /** Resolves after `delayMs`, or early on {@link close}. Only one call may be pending. */
  sleep(delayMs: number): Promise<void> {
    if (this.#closedBy !== null) return Promise.resolve();
    return new Promise((resolve) => {
      const end = (): void => {
        timer.cancel();
        this.#sleeps.delete(end);
        resolve();
      };
      const timer = this.#clock.setTimer(delayMs, end);
      this.#sleeps.add(end);
    });
  }

  check(): void {
    for (const waiter of this.#waiters) if (waiter.isDone()) waiter.end(null);
  }

  close(reason: CremaError): void {
    this.#closedBy = reason;
    for (const end of this.#sleeps) end();
    for (const waiter of this.#waiters) waiter.end(reason);
  }
}

/** Queues the calls of a client that was created before it could reach its cluster. None of them has been sent. */

import {
  type AbortSignalLike,
  addAbortListener,
  removeAbortListener,
} from "../../foundation/base/abort-signal.ts";
import { rejectionForCaller } from "../../foundation/base/caller-stack.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import { CALL_OPTIONS, readOptions } from "../../requests/contracts/call-options.ts";
import { overloadError } from "../../requests/routing/pending-request.ts";
import { OUTSTANDING_MAX } from "../../requests/routing/router.ts";
import type { ChangeFeed } from "../../streams/changes/change-feed.ts";
import type { Watch, WatchOptions } from "../../streams/changes/watch-reader.ts";
import type { Connecting, DisposableIterator, StartedIterator, WaitLimits } from "../api/connecting.ts";
import { DeferredFeed, DeferredIterator, DeferredWatch } from "./deferred-iterators.ts";

/** The longest delay that a timer of Node.js supports. */
const TIMER_MS_MAX = 2 ** 31 - 1;

export class WaitingCalls implements Connecting {
  readonly #clock: Clock;
  readonly #requestTimeoutMs: number;
  /** One function for each waiting call. Given an error it rejects the call, and given null it runs the call. */
  readonly #waiting = new Set<(error: CremaError | null) => void>();
  #reason = "no node has responded";
  #refusal: CremaError | null = null;
  #isClosed = false;

  constructor(clock: Clock, requestTimeoutMs: number) {
    this.#clock = clock;
    this.#requestTimeoutMs = requestTimeoutMs;
  }

  run<Result>(limits: WaitLimits, call: (timeoutMs: number) => Result | Promise<Result>): Promise<Result> {
    const { timeoutMs = this.#requestTimeoutMs, signal } = readOptions(limits, CALL_OPTIONS);
    const deadlineMs = this.#clock.nowMs() + timeoutMs;
    return new Promise((resolve) => {
      if (signal?.aborted === true) throw aborted(signal);
      if (this.#refusal !== null) throw this.#refusal;
      if (this.#waiting.size >= OUTSTANDING_MAX) throw overloadError(OUTSTANDING_MAX);
      const end = (error: CremaError | null): void => {
        this.#waiting.delete(end);
        timer?.cancel();
        removeAbortListener(signal, onAbort);
        if (error !== null) resolve(rejectionForCaller(error));
        else resolve(new Promise((run) => run(call(Math.max(1, deadlineMs - this.#clock.nowMs())))));
      };
      const onAbort = (): void => end(aborted(signal));
      const onTimeout = (): void =>
        end(
          new CremaError("CREMA_UNREACHABLE", `the client has not connected yet: ${this.#reason}`, {
            retryable: true,
          }),
        );
      const timer = timeoutMs > TIMER_MS_MAX ? null : this.#clock.setTimer(timeoutMs, onTimeout);
      addAbortListener(signal, onAbort);
      this.#waiting.add(end);
    });
  }

  defer<Item>(
    signal: AbortSignalLike | undefined,
    open: () => StartedIterator<Item>,
  ): DisposableIterator<Item> {
    return new DeferredIterator(this, signal, open);
  }

  deferWatch(options: WatchOptions | undefined, open: () => Watch): Watch {
    return new DeferredWatch(this, options, open);
  }

  deferFeed(signal: AbortSignalLike | undefined, open: () => ChangeFeed): ChangeFeed {
    return new DeferredFeed(this, signal, open);
  }

  /**
   * Records a failed attempt to connect. If `isFinal` is true, waiting will not help, so calls fail with `error` until another
   * attempt has a different result.
   */
  attemptFailed(error: CremaError, isFinal: boolean): void {
    if (this.#isClosed) return;
    this.#reason = error.message;
    this.#refusal = isFinal ? error : null;
    if (isFinal) this.#endAll(error);
  }

  /** Runs the waiting calls. */
  release(): void {
    this.#endAll(null);
  }

  close(): void {
    this.#isClosed = true;
    this.#refusal = new CremaError("CREMA_CLOSED", "the client is closed");
    this.#endAll(this.#refusal);
  }

  #endAll(error: CremaError | null): void {
    for (const end of [...this.#waiting]) end(error);
  }
}

function aborted(signal: AbortSignalLike | undefined): CremaError {
  return new CremaError("CREMA_ABORTED", "the call was aborted before the client had connected", {
    cause: signal?.reason,
  });
}

/** How the loop over a stream continues after an outage, or after an entry that it cannot decode. */
import { emitWarning } from "node:process";
import { type AbortSignalLike, addAbortListener } from "../../../foundation/base/abort-signal.ts";
import { BACKOFF, Backoff } from "../../../foundation/base/backoff.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import { isOutage } from "../computed/computed-call.ts";
import type { Collection } from "./collection.ts";
import type { Reply } from "./collection-commands.ts";
import { entryOf, type StreamEntry } from "./stream-entry.ts";

export class StreamFailures<Skipped> {
  readonly #at: Collection<unknown>;
  readonly #signal: AbortSignalLike | undefined;
  readonly #onError: (error: CremaError, skipped?: Skipped) => void;

  constructor(
    at: Collection<unknown>,
    signal: AbortSignalLike | undefined,
    onError: (error: CremaError, skipped?: Skipped) => void = (error) => emitWarning(error),
  ) {
    if (typeof onError !== "function") throw new TypeError("onError must be a function");
    this.#at = at;
    this.#signal = signal;
    this.#onError = onError;
  }

  report(error: CremaError): void {
    this.#onError(error);
  }

  /** Decodes an entry. One that cannot be decoded is reported with `skipped`, and the result is null. */
  decoded<Fields extends object>(reply: Reply, skipped: Skipped): StreamEntry<Fields> | null {
    try {
      return entryOf<Fields>(this.#at, reply);
    } catch (error) {
      if (!(error instanceof CremaError)) throw error;
      this.#onError(error, skipped);
      return null;
    }
  }

  /**
   * Repeats `request` through an outage, whose first error is reported. `request` receives the error of its last attempt. Once the signal
   * has aborted, the result is that of `onAbort`.
   */
  async outlast<Result>(
    request: (failure: CremaError | null) => Promise<Result>,
    onAbort: (failure: CremaError) => Result,
  ): Promise<Result> {
    const backoff = new Backoff(BACKOFF.stream);
    for (let failure: CremaError | null = null; ;) {
      const { cache } = this.#at.source();
      try {
        return await request(failure);
      } catch (error) {
        // A node that rejoins, or a client whose cluster was replaced, fails the requests of its former instance.
        const isReplaced = error instanceof CremaError && this.#at.source().cache !== cache;
        if (!isReplaced && !isOutage(error)) throw error;
        if (failure === null && !this.#signal?.aborted) this.#onError(error as CremaError);
        failure = error as CremaError;
      }
      if (!this.#signal?.aborted) await this.#pause(backoff.next());
      if (this.#signal?.aborted) return onAbort(failure);
    }
  }

  #pause(delayMs: number): Promise<void> {
    return new Promise((resolve) => {
      const end = (): void => {
        timer.cancel();
        forgetSignal();
        resolve();
      };
      const timer = this.#at.source().clock.setTimer(delayMs, end);
      const forgetSignal = addAbortListener(this.#signal, end);
    });
  }
}

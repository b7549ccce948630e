/** How an iteration without an end continues after an outage, or after an item that it cannot decode. */
import { emitWarning } from "node:process";
import { type AbortSignalLike, addAbortListener } from "../../foundation/base/abort-signal.ts";
import { BACKOFF, Backoff } from "../../foundation/base/backoff.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { isOutage } from "./computed/computed-call.ts";
import type { DataSource } from "./data-source.ts";

export type OnError<Skipped> = (error: CremaError, skipped?: Skipped) => void;

/** Returns the option `onError`, whose default is a process warning. Throws `TypeError`. */
export function reporterOf<Skipped>(
  onError: OnError<Skipped> = (error) => emitWarning(error),
): OnError<Skipped> {
  if (typeof onError !== "function") throw new TypeError("onError must be a function");
  return onError;
}

/** Returns the result of `decode`. Its `CremaError` is reported with `skipped`, and the result is then null. */
export function decodedOrNull<Value, Skipped>(
  decode: () => Value,
  report: OnError<Skipped>,
  skipped: Skipped,
): Value | null {
  try {
    return decode();
  } catch (error) {
    if (!(error instanceof CremaError)) throw error;
    report(error, skipped);
    return null;
  }
}

export class Outages<Skipped = never> {
  readonly report: OnError<Skipped>;
  readonly #source: () => DataSource;
  readonly #signal: AbortSignalLike | undefined;

  constructor(source: () => DataSource, signal: AbortSignalLike | undefined, onError?: OnError<Skipped>) {
    this.report = reporterOf(onError);
    this.#source = source;
    this.#signal = signal;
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
      const { cache } = this.#source();
      try {
        return await request(failure);
      } catch (error) {
        // A node that rejoins, or a client whose cluster was replaced, fails the requests of its former instance.
        const isReplaced = error instanceof CremaError && this.#source().cache !== cache;
        if (!isReplaced && !isOutage(error)) throw error;
        if (failure === null && !this.#signal?.aborted) this.report(error as CremaError);
        failure = error as CremaError;
      }
      await this.pause(backoff.next());
      if (this.#signal?.aborted) return onAbort(failure);
    }
  }

  /** Resolves after `delayMs`, or when the signal aborts. */
  async pause(delayMs: number): Promise<void> {
    if (this.#signal?.aborted) return;
    await new Promise<void>((resolve) => {
      const end = (): void => {
        timer.cancel();
        forgetSignal();
        resolve();
      };
      const timer = this.#source().clock.setTimer(delayMs, end);
      const forgetSignal = addAbortListener(this.#signal, end);
    });
  }
}

/**
 * The time limits of `getOrSet`, which the cluster and the embedded store have in common: one for the loader, and one for the wait of each caller.
 * The embedded store imports this file, so it must not import cluster code.
 */
// @public

import {
  type AbortSignalLike,
  addAbortListener,
  removeAbortListener,
} from "../../../foundation/base/abort-signal.ts";
import { rejectionForCaller } from "../../../foundation/base/caller-stack.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import type { Clock } from "../../../foundation/ports/clock.ts";

/** The options of every `getOrSet`, in a cluster and in an embedded store. */
export interface LoadOptions {
  /** How long a null or undefined result of `load` is remembered, in milliseconds. Above 0, the call returns null for both. */
  readonly nullTtlMs?: number | undefined;
  /** Maximum duration of the loader, in milliseconds. Its callers then get `CREMA_TIMEOUT`, and the next call loads again. */
  readonly loadTimeoutMs?: number | undefined;
  /** Stops this caller's wait. The loader continues while other callers wait. */
  readonly signal?: AbortSignalLike | undefined;
  /** Stops this caller's wait after this many milliseconds. Default: no limit. */
  readonly timeoutMs?: number | undefined;
  /** Returns the loader's result without storing it, if memory or disk is full. Default false: the call rejects. */
  readonly loadIfFull?: boolean | undefined;
}

/** {@link LoadOptions} with their defaults. */
export interface LoadTerms {
  readonly nullTtlMs: number;
  readonly loadTimeoutMs: number;
  readonly signal: AbortSignalLike | undefined;
  readonly timeoutMs: number | undefined;
  readonly loadIfFull: boolean;
}

export const LOAD_OPTIONS: Readonly<Record<keyof LoadOptions, true>> = Object.freeze({
  nullTtlMs: true,
  loadTimeoutMs: true,
  signal: true,
  timeoutMs: true,
  loadIfFull: true,
});
const LOAD_TIMEOUT_MS = 30_000;
/** The longest delay that a timer of Node.js supports. */
export const TIMER_MS_MAX = 2 ** 31 - 1;

/** Throws `RangeError` for an invalid duration, and `TypeError` for an invalid flag. */
export function loadTermsOf(options: LoadOptions): LoadTerms {
  const { nullTtlMs = 0, loadTimeoutMs = LOAD_TIMEOUT_MS, signal, timeoutMs, loadIfFull = false } = options;
  if (typeof loadIfFull !== "boolean") throw new TypeError("loadIfFull must be true or false");
  if (!(nullTtlMs >= 0)) throw new RangeError(`nullTtlMs must be >= 0, got ${nullTtlMs}`);
  if (!(loadTimeoutMs > 0)) throw new RangeError(`loadTimeoutMs must be > 0, got ${loadTimeoutMs}`);
  if (timeoutMs !== undefined && !(timeoutMs > 0))
    throw new RangeError(`timeoutMs must be > 0, got ${timeoutMs}`);
  return {
    nullTtlMs,
    loadTimeoutMs: Math.min(loadTimeoutMs, TIMER_MS_MAX),
    signal,
    timeoutMs: timeoutMs && Math.min(timeoutMs, TIMER_MS_MAX),
    loadIfFull,
  };
}

/** Throws `RangeError` for an invalid argument of `setTtl`. */
export function checkChosenTtl(ttlMs: number): void {
  if (!Number.isFinite(ttlMs) || ttlMs < 0) throw new RangeError(`ttlMs must be >= 0, got ${ttlMs}`);
}

/** The wait of one caller, which its signal or timeout can end early. */
export class LoadWait<Terms extends LoadTerms = LoadTerms> {
  readonly terms: Terms;
  /** These callbacks run when the wait ends. Each removes this caller from a load that it has joined. */
  readonly onEnd = new Set<(reason: unknown) => void>();
  /** The reason for which the wait has ended, or null while the caller is still waiting. */
  ended: { readonly reason: unknown } | null = null;
  readonly #clock: Pick<Clock, "setTimer">;

  constructor(terms: Terms, clock: Pick<Clock, "setTimer">) {
    this.terms = terms;
    this.#clock = clock;
  }

  throwIfEnded(): void {
    if (this.ended !== null) throw this.ended.reason;
  }

  /** Ends the wait with `reason`, and leaves all loads. Further calls have no effect. */
  end(reason: unknown): void {
    if (this.ended !== null) return;
    this.ended = { reason };
    for (const leave of this.onEnd) leave(reason);
  }

  /** Settles as `work` does, unless the caller's signal or timeout comes first. `what` names the keys in errors. */
  bounded<Result>(work: Promise<Result>, what: string): Promise<Result> {
    const { signal, timeoutMs } = this.terms;
    if (signal === undefined && timeoutMs === undefined) return work;
    return new Promise((resolve, reject) => {
      const stop = (): void => {
        timer?.cancel();
        removeAbortListener(signal, onAbort);
      };
      const fail = (error: CremaError): void => {
        stop();
        resolve(rejectionForCaller(error));
        this.end(error);
      };
      const onAbort = (): void => fail(gaveUp(what, signal));
      const onTimeout = (): void =>
        fail(
          new CremaError("CREMA_TIMEOUT", `timed out after ${timeoutMs} ms waiting for ${what}`, {
            retryable: true,
          }),
        );
      const timer = timeoutMs === undefined ? null : this.#clock.setTimer(timeoutMs, onTimeout);
      addAbortListener(signal, onAbort);
      work.finally(stop).then(resolve, reject);
    });
  }
}

export function gaveUp(what: string, signal: AbortSignalLike | undefined): CremaError {
  return new CremaError("CREMA_ABORTED", `aborted while waiting for ${what}`, { cause: signal?.reason });
}

export function loadTimedOut(key: string, loadTimeoutMs: number): CremaError {
  return new CremaError("CREMA_TIMEOUT", `'${key}' was not computed within ${loadTimeoutMs} ms`);
}

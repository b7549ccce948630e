/** One call of `getOrSet` or `getOrSetMany`: its options, its loader, and the end of its wait. */
import { CremaError, type CremaErrorCode } from "../../base/errors.ts";
import type { Terms } from "./computed-options.ts";
import type { LoadBatch } from "./load-batch.ts";
import type { LoadRequests } from "./load-requests.ts";

/** Errors that mean that the cluster cannot serve the key now. */
const OUTAGES: ReadonlySet<CremaErrorCode> = new Set([
  "CREMA_BUSY",
  "CREMA_NO_LEADER",
  "CREMA_NO_QUORUM",
  "CREMA_NOT_LEADER",
  "CREMA_NOT_READY",
  "CREMA_QUARANTINED",
  "CREMA_TIMEOUT",
  "CREMA_UNREACHABLE",
]);

export function isOutage(error: unknown): error is CremaError {
  return error instanceof CremaError && OUTAGES.has(error.code);
}

export class ComputedCall<Value> {
  readonly terms: Terms;
  readonly requests: LoadRequests;
  readonly batch: LoadBatch<Value>;
  /** Orders the start of this call among other calls and the steps of flights in this process. */
  readonly begunAt: number;
  /** Each leaves a flight that this call waits for. */
  readonly onEnd = new Set<(reason: unknown) => void>();
  /** Why the caller waits no longer; null while it does. */
  ended: { readonly reason: unknown } | null = null;

  constructor(terms: Terms, requests: LoadRequests, batch: LoadBatch<Value>, begunAt: number) {
    this.terms = terms;
    this.requests = requests;
    this.batch = batch;
    this.begunAt = begunAt;
  }

  throwIfEnded(): void {
    if (this.ended !== null) throw this.ended.reason;
  }

  /** Idempotent. */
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
        signal?.removeEventListener("abort", onAbort);
      };
      const fail = (error: CremaError): void => {
        stop();
        reject(error);
        this.end(error);
      };
      const onAbort = (): void => fail(gaveUp(what));
      const onTimeout = (): void =>
        fail(
          new CremaError("CREMA_TIMEOUT", `timed out after ${timeoutMs} ms waiting for ${what}`, {
            retryable: true,
          }),
        );
      const timer =
        timeoutMs === undefined ? null : this.requests.source.clock.setTimer(timeoutMs, onTimeout);
      signal?.addEventListener("abort", onAbort);
      work.finally(stop).then(resolve, reject);
    });
  }
}

export function gaveUp(what: string): CremaError {
  return new CremaError("CREMA_ABORTED", `aborted while waiting for ${what}`);
}

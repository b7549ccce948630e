/** One call of `getOrSet` or `getOrSetMany`: its options, its loader, and the end of its wait. */
import { CremaError, type CremaErrorCode } from "../../../foundation/base/errors.ts";
import type { Terms } from "./computed-options.ts";
import type { LoadBatch } from "./load-batch.ts";
import type { LoadRequests } from "./load-requests.ts";
import { LoadWait } from "./load-wait.ts";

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

export class ComputedCall<Value> extends LoadWait<Terms> {
  readonly requests: LoadRequests;
  readonly batch: LoadBatch<Value>;
  /** Orders the start of this call among other calls and the steps of flights in this process. */
  readonly begunAt: number;

  constructor(terms: Terms, requests: LoadRequests, batch: LoadBatch<Value>, begunAt: number) {
    super(terms, requests.source.clock);
    this.requests = requests;
    this.batch = batch;
    this.begunAt = begunAt;
  }
}

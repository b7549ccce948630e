/**
 * The errors a user of crema can meet. Each code is stable within a major version and explained in
 * `docs/reference/errors.md` (a test fails when one is missing there).
 */
// @public

/** All error codes, sorted. Only Redis clients get `CREMA_CROSS_SHARD`, as CROSSSLOT. */
export const CREMA_ERROR_CODES = [
  "CREMA_ABORTED",
  "CREMA_ADDRESS_IN_USE",
  "CREMA_ADDRESS_UNAVAILABLE",
  "CREMA_BUSY",
  "CREMA_CAPACITY",
  "CREMA_CERTIFICATE_INVALID",
  "CREMA_CLOSED",
  "CREMA_CLUSTER_MISMATCH",
  "CREMA_CROSS_SHARD",
  "CREMA_DATA_DIR_REQUIRED",
  "CREMA_DISK_FULL",
  "CREMA_ID_CONFLICT",
  "CREMA_INSECURE_HOST",
  "CREMA_INTERNAL",
  "CREMA_JOB_FAILED",
  "CREMA_KEY_INVALID",
  "CREMA_LEASE_ENDED",
  "CREMA_LEAVE_REFUSED",
  "CREMA_MISPLACED",
  "CREMA_NO_LEADER",
  "CREMA_NO_QUORUM",
  "CREMA_NOT_ALLOWED",
  "CREMA_NOT_AUTHENTICATED",
  "CREMA_NOT_LEADER",
  "CREMA_NOT_READY",
  "CREMA_NOT_REPLICATED",
  "CREMA_PLACEMENT_REFUSED",
  "CREMA_PROMOTION_REFUSED",
  "CREMA_PROTOCOL",
  "CREMA_QUARANTINED",
  "CREMA_READONLY",
  "CREMA_RECOVERY_REFUSED",
  "CREMA_REMOVED",
  "CREMA_REPLICA_LAGGING",
  "CREMA_REPLICA_LOADING",
  "CREMA_RESHARD_REFUSED",
  "CREMA_SECRET_INVALID",
  "CREMA_SECRET_MISMATCH",
  "CREMA_SEED_MISMATCH",
  "CREMA_STORE_DAMAGED",
  "CREMA_STORE_FORMAT",
  "CREMA_STORE_LOCKED",
  "CREMA_STORE_UNWRITABLE",
  "CREMA_TIMEOUT",
  "CREMA_TOO_FEW_ANSWERS",
  "CREMA_UNREACHABLE",
  "CREMA_UPGRADE_REFUSED",
  "CREMA_UPGRADE_REQUIRED",
  "CREMA_USERS_INVALID",
  "CREMA_VALUE_TOO_LARGE",
  "CREMA_WATCH_LAGGED",
  "CREMA_WRONG_TYPE",
] as const;

/** The stable code of an error. @see docs/reference/errors.md */
export type CremaErrorCode = (typeof CREMA_ERROR_CODES)[number];

/** Whether `text` is one of our codes; for errors that came over the wire. */
export function isCremaErrorCode(text: string): text is CremaErrorCode {
  return (CREMA_ERROR_CODES as readonly string[]).includes(text);
}

/** Optional fields of a {@link CremaError}. */
export interface CremaErrorOptions {
  /** The same call may succeed later, unchanged. */
  readonly retryable?: boolean;
  /** The write may or may not have been applied. */
  readonly ambiguous?: boolean;
  /** How long to wait before trying again, in milliseconds, where known. */
  readonly retryAfterMs?: number;
  readonly cause?: unknown;
}

/** An operating failure. Its message says what happened and what to do. @see docs/reference/errors.md */
export class CremaError extends Error {
  /** The name of the error class. */
  override readonly name = "CremaError";
  /** The stable code, for programs to match on. */
  readonly code: CremaErrorCode;
  /** Whether the call changed nothing and may succeed if it is repeated. */
  readonly retryable: boolean;
  /** Whether the write may or may not have been applied. */
  readonly ambiguous: boolean;
  /** How long to wait before a retry, in milliseconds, if known. */
  readonly retryAfterMs: number | undefined;

  /** Creates an error. */
  constructor(code: CremaErrorCode, message: string, options: CremaErrorOptions = {}) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.code = code;
    this.retryable = options.retryable ?? false;
    this.ambiguous = options.ambiguous ?? false;
    this.retryAfterMs = options.retryAfterMs;
  }
}

/** Whether `error` is the refusal of a write for lack of memory or disk space. */
export function isOutOfSpace(error: unknown): error is CremaError {
  return error instanceof CremaError && (error.code === "CREMA_CAPACITY" || error.code === "CREMA_DISK_FULL");
}

/** Returns the error for a request that the node cannot serve yet. */
export function notReady(reason = "this node has not joined a cluster yet"): CremaError {
  return new CremaError("CREMA_NOT_READY", reason, { retryable: true });
}

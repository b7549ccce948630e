/** The writes that a store in memory does not take while its backups are not being written. @see docs/guides/backups.md */
// @public

import { CremaError } from "../../foundation/base/errors.ts";
import type { LogOp } from "../../storage/shard/log-op.ts";

/** With `unknown`, the node has not heard from the writer of the backups yet, and writes are sent again. With `unprotected`, they fail. */
export type WriteHold = "unknown" | "unprotected";

/** The operations that change nothing that a backup holds, or that complete a transaction, split or merge which has begun. */
const OPS_DURING_HOLD: ReadonlySet<LogOp["type"]> = new Set([
  "open-session",
  "close-session",
  "relay-session",
  "set-placement",
  "follow-split",
  "begin-copy",
  "copy-batch",
  "merge",
  "fenced",
  "raise-counters",
  "ask",
  "mark-absent",
  "decide",
  "end",
  "forget",
  "end-waits",
  "acquire-lock",
  "renew-lock",
  "release-lock",
  "renew-lease",
  "renew-all",
  "end-lease",
  "load-script",
  "publish",
] as const);

/** Whether `op` may change what a backup holds. */
export function needsBackup(op: LogOp): boolean {
  if (op.type === "run-script" || op.type === "call-function") return !op.order.isReadOnly;
  if (op.type === "transaction" || op.type === "pipeline" || op.type === "prepare" || op.type === "commit")
    return op.steps.some(({ command }) => command !== null && needsBackup(command));
  return !OPS_DURING_HOLD.has(op.type);
}

/** Returns the error for a write that is refused during the hold `unprotected`. */
export function unprotectedError(): CremaError {
  return new CremaError(
    "CREMA_STORE_UNWRITABLE",
    "the store is in memory and cannot write its backups, so it takes no writes: 'crema status' gives the reason; nothing was changed",
    { retryable: true, retryAfterMs: 1_000 },
  );
}

/**
 * All commands of the state machine, one per line. `command-table.ts` derives the type `Command` and the
 * look-ups from it.
 */
export { appendOp } from "./append.ts";
export { dropWaitsOp, endWaitsOp, waitOp } from "./blocking.ts";
export { callOp } from "./call.ts";
export { clearAllOp, clearDatabaseOp, clearOp } from "./clear.ts";
export { deleteIfVersionOp, deleteOp, getDeleteOp } from "./delete.ts";
export { evictOp } from "./evict.ts";
export { expireOp, getExpireOp, persistOp } from "./expire.ts";
export { fencedOp } from "./fenced.ts";
export { callFunctionOp, changeLibrariesOp } from "./functions.ts";
export { groupWorkOp } from "./group-work.ts";
export { holdOp } from "./hold.ts";
export { incrementFloatOp, incrementOp } from "./increment.ts";
export { markAbsentOp } from "./mark-absent.ts";
export { publishOp } from "./publish.ts";
export { putValueOp } from "./put-value.ts";
export { recordChangesOp } from "./record-changes.ts";
export { removeExpiredOp } from "./remove-expired.ts";
export { renameOp } from "./rename.ts";
export { restoreOp } from "./restore.ts";
export { forgetScriptsOp, loadScriptOp, runScriptOp } from "./scripts.ts";
export { closeSessionOp, openSessionOp } from "./sessions.ts";
export { setOp } from "./set.ts";
export { setBitOp } from "./set-bit.ts";
export { setIfOp } from "./set-if.ts";
export { setManyOp } from "./set-many.ts";
export { setManyExpiringOp } from "./set-many-expiring.ts";
export { setPlacementOp } from "./set-placement.ts";
export { setRangeOp } from "./set-range.ts";
export { swapDatabasesOp } from "./swap-databases.ts";
export { takeDigestOp } from "./take-digest.ts";
export { takeTokensOp } from "./take-tokens.ts";

/**
 * All commands of the state machine, one per line. `command-table.ts` derives the type `Command` and the
 * look-ups from it.
 */
export { appendCommand } from "./append.ts";
export { callCommand } from "./call.ts";
export { callFunctionCommand } from "./call-function.ts";
export { changeLibrariesCommand } from "./change-libraries.ts";
export { clearCommand } from "./clear.ts";
export { clearAllCommand } from "./clear-all.ts";
export { clearDatabaseCommand } from "./clear-database.ts";
export { closeSessionCommand } from "./close-session.ts";
export { deleteCommand } from "./delete.ts";
export { deleteIfVersionCommand } from "./delete-if-version.ts";
export { dropWaitsCommand } from "./drop-waits.ts";
export { endWaitsCommand } from "./end-waits.ts";
export { evictCommand } from "./evict.ts";
export { expireCommand } from "./expire.ts";
export { forgetScriptsCommand } from "./forget-scripts.ts";
export { getDeleteCommand } from "./get-delete.ts";
export { getExpireCommand } from "./get-expire.ts";
export { incrementCommand } from "./increment.ts";
export { incrementFloatCommand } from "./increment-float.ts";
export { loadScriptCommand } from "./load-script.ts";
export { openSessionCommand } from "./open-session.ts";
export { persistCommand } from "./persist.ts";
export { removeExpiredCommand } from "./remove-expired.ts";
export { renameCommand } from "./rename.ts";
export { restoreCommand } from "./restore.ts";
export { runScriptCommand } from "./run-script.ts";
export { setCommand } from "./set.ts";
export { setBitCommand } from "./set-bit.ts";
export { setManyCommand } from "./set-many.ts";
export { setRangeCommand } from "./set-range.ts";
export { swapDatabasesCommand } from "./swap-databases.ts";
export { takeTokensCommand } from "./take-tokens.ts";
export { waitCommand } from "./wait.ts";

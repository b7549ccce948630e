/**
 * All commands of the state machine, one per line. `command-table.ts` derives the type `Command` and the
 * look-ups from it.
 */
export { appendCommand } from "./append.ts";
export { dropWaitsCommand, endWaitsCommand, waitCommand } from "./blocking.ts";
export { callCommand } from "./call.ts";
export { clearAllCommand, clearCommand, clearDatabaseCommand } from "./clear.ts";
export { deleteCommand, deleteIfVersionCommand, getDeleteCommand } from "./delete.ts";
export { evictCommand } from "./evict.ts";
export { expireCommand, getExpireCommand, persistCommand } from "./expire.ts";
export { callFunctionCommand, changeLibrariesCommand } from "./functions.ts";
export { incrementCommand, incrementFloatCommand } from "./increment.ts";
export { removeExpiredCommand } from "./remove-expired.ts";
export { renameCommand } from "./rename.ts";
export { restoreCommand } from "./restore.ts";
export { forgetScriptsCommand, loadScriptCommand, runScriptCommand } from "./scripts.ts";
export { closeSessionCommand, openSessionCommand } from "./sessions.ts";
export { setCommand } from "./set.ts";
export { setBitCommand } from "./set-bit.ts";
export { setManyCommand } from "./set-many.ts";
export { setRangeCommand } from "./set-range.ts";
export { swapDatabasesCommand } from "./swap-databases.ts";
export { takeTokensCommand } from "./take-tokens.ts";

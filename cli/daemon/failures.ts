/** How a process of `crema-node` ends when it cannot go on. */
import { CremaError, type CremaErrorCode } from "../../src/foundation/base/errors.ts";
import { UnusableSetting } from "../../src/foundation/config/unusable-setting.ts";
import type { Logger } from "./log.ts";

/** Errors that the settings cause, so that a restart with the same settings would fail again. */
const SETTINGS_AT_FAULT: ReadonlySet<CremaErrorCode> = new Set([
  "CREMA_CERTIFICATE_INVALID",
  "CREMA_CLUSTER_MISMATCH",
  "CREMA_DATA_DIR_REQUIRED",
  "CREMA_INSECURE_HOST",
  "CREMA_SECRET_INVALID",
  "CREMA_USERS_INVALID",
]);

/** Makes an uncaught error end the process. Returns the handler for a node's fatal errors. */
export function exitOnFailures(log: Logger): (error: CremaError) => never {
  const die = (error: unknown): never => {
    log.fatal(errorFields(error), "crema-node failed");
    process.exit(1);
  };
  process.on("uncaughtException", die);
  process.on("unhandledRejection", die);
  return (error) => {
    log.fatal(errorFields(error), `crema-node cannot continue: ${error.message}`);
    process.exit(1);
  };
}

export function startFailed(log: Logger, error: unknown): never {
  const reason = error instanceof Error ? error.message : String(error);
  log.fatal(errorFields(error), `crema-node cannot start: ${reason}`);
  const isSetting =
    error instanceof UnusableSetting || (error instanceof CremaError && SETTINGS_AT_FAULT.has(error.code));
  process.exit(isSetting ? 2 : 1);
}

export function errorFields(error: unknown): Readonly<Record<string, unknown>> {
  if (error instanceof CremaError) return { code: error.code };
  return { err: error };
}

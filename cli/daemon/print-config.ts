/** Implements `--print-config`. It also runs the startup checks that need neither a file nor a port. */
import { KeyRing } from "../../src/network/net/secret/key-ring.ts";
import { portConflict } from "../../src/runtime/run/workers/worker-options.ts";
import { escapeLines } from "../terminal/escaping.ts";
import { UsageError } from "../usage-error.ts";
import { configText } from "./config-output.ts";
import type { DaemonSettings } from "./settings.ts";

/** Prints the resolved settings and their warnings. Throws `UsageError` if the ports of workers conflict or the secret is invalid. */
export function printConfig(settings: DaemonSettings): void {
  const { node, workers, warnings } = settings;
  const conflict = workers === "auto" || workers === 1 ? null : portConflict(node, workers);
  if (conflict !== null) throw new UsageError(conflict);
  try {
    if (node.secret !== undefined) KeyRing.parse(node.secret);
  } catch (error) {
    throw error instanceof TypeError ? new UsageError(error.message) : error;
  }
  for (const warning of warnings) process.stderr.write(`crema-node: warning: ${warning}\n`);
  process.stdout.write(escapeLines(configText(settings)));
}

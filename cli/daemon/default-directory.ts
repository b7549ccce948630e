/** Tells the operator where a node keeps its data if that was not their choice. */
import type { Logger } from "./log.ts";
import type { DaemonSettings } from "./settings.ts";

/**
 * Logs the default data directory if the node starts with it. Otherwise returns a function that logs and returns that directory when the
 * cluster needs it, or undefined if the node must not use one.
 */
export function spareDirectory(
  { node, defaultDataDir }: DaemonSettings,
  log: Logger,
): (() => string) | undefined {
  if (defaultDataDir === null) return undefined;
  const use = (): string => {
    log.info(`keeping the data in the default directory ${defaultDataDir}; --data-dir chooses another`);
    return defaultDataDir;
  };
  if (node.dataDir === undefined) return use;
  use();
  return undefined;
}

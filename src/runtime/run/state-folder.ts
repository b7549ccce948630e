/**
 * The folder for what a node stores although it was given no data directory: its default data directory, and the note of its former
 * cluster. Both are named after the cluster port, which tells the nodes of one machine apart.
 */
// @public

import { homedir } from "node:os";
import { isAbsolute, join } from "node:path";
import { FORMER_CLUSTER_PREFIX } from "../../foundation/base/incidental-files.ts";
import { errorCode } from "../../foundation/base/system-error.ts";
import { DEFAULT_NODE_OPTIONS, type NodeOptions } from "../../foundation/config/options.ts";

type Environment = Readonly<Record<string, string | undefined>>;

/** Returns the default data directory of a node, or null if the process has no state folder. */
export function defaultDataDir(given: Partial<NodeOptions>, environment: Environment): string | null {
  const { preset, port } = { ...DEFAULT_NODE_OPTIONS, ...given };
  // A cache must not resume the store that once ran at its port.
  return inStateFolder(`${preset === "cache" ? "cache" : "node"}-${port}`, environment);
}

/** Returns the path of the note in which the node at `host` and `port` remembers its cluster, or null without a state folder. */
export function formerClusterPath({ host, port }: NodeOptions, environment: Environment): string | null {
  return inStateFolder(`${FORMER_CLUSTER_PREFIX}${encodeURIComponent(host)}-${port}.json`, environment);
}

/** systemd separates several state directories by colons. The XDG specification says to ignore a relative path. */
function inStateFolder(name: string, { STATE_DIRECTORY, XDG_STATE_HOME = "" }: Environment): string | null {
  const [ofUnit = ""] = STATE_DIRECTORY?.split(process.platform === "win32" ? ";" : ":") ?? [];
  if (isAbsolute(ofUnit)) return join(ofUnit, name);
  if (isAbsolute(XDG_STATE_HOME)) return join(XDG_STATE_HOME, "crema", name);
  const home = homeFolder();
  return isAbsolute(home) ? join(home, ".local", "state", "crema", name) : null;
}

/** Returns an empty text for a user without a home, as containers have them. */
function homeFolder(): string {
  try {
    return homedir();
  } catch (error) {
    if (errorCode(error) !== "ERR_SYSTEM_ERROR") throw error;
    return "";
  }
}

/**
 * The folder for what a node stores although it was given no data directory: its default data directory, and the note of its former
 * cluster. Both are named after the cluster port, which tells the nodes of one machine apart.
 */
// @public

import { createHash } from "node:crypto";
import { existsSync, readFileSync, statSync } from "node:fs";
import { homedir, hostname } from "node:os";
import { basename, dirname, isAbsolute, join, resolve } from "node:path";
import { FORMER_CLUSTER_PREFIX } from "../../foundation/base/incidental-files.ts";
import { errorCode } from "../../foundation/base/system-error.ts";
import { DEFAULT_NODE_OPTIONS, type NodeOptions } from "../../foundation/config/options.ts";

type Environment = Readonly<Record<string, string | undefined>>;

/** Matches the name of a default directory, and captures its kind and port. Release 0.9.0 gave a cache's directory its own kind. */
export const DEFAULT_DIRECTORY_NAME = /^(node|cache)-(\d+)$/;
const MACHINE_ID_FILE = "/etc/machine-id";

/** Returns the default data directory of a node, or null if the process has no state folder. */
export function defaultDataDir(given: Partial<NodeOptions>, environment: Environment): string | null {
  const { preset, port } = { ...DEFAULT_NODE_OPTIONS, ...given };
  const folder = stateFolder(environment);
  if (folder === null) return null;
  const [usual, ofCache] = [join(folder, `node-${port}`), join(folder, `cache-${port}`)];
  // Only release 0.9.0 can have left both, and then the preset says which of them this node has used.
  return existsSync(ofCache) && (preset === "cache" || !existsSync(usual)) ? ofCache : usual;
}

/** Whether `path` is the default data directory of some node. */
export function isDefaultDataDir(path: string, environment: Environment): boolean {
  return dirname(resolve(path)) === stateFolder(environment) && DEFAULT_DIRECTORY_NAME.test(basename(path));
}

/** Returns a value that changes when the directory at `path` is copied, or is used on a machine with another name or id. */
export function machineIdAt(path: string): string {
  const systemId = existsSync(MACHINE_ID_FILE) ? readFileSync(MACHINE_ID_FILE, "utf8") : "";
  const parts = [hostname(), systemId, statSync(path, { bigint: true }).ino];
  return createHash("sha256").update(parts.join("\n")).digest("hex").slice(0, 16);
}

/** Returns the path of the note in which the node at `host` and `port` remembers its cluster, or null without a state folder. */
export function formerClusterPath({ host, port }: NodeOptions, environment: Environment): string | null {
  const folder = stateFolder(environment);
  return folder && join(folder, `${FORMER_CLUSTER_PREFIX}${encodeURIComponent(host)}-${port}.json`);
}

/** Returns the state folder, or null. systemd separates several by colons. The XDG specification says to ignore a relative path. */
export function stateFolder({ STATE_DIRECTORY, XDG_STATE_HOME = "" }: Environment): string | null {
  const [ofUnit = ""] = STATE_DIRECTORY?.split(process.platform === "win32" ? ";" : ":") ?? [];
  if (isAbsolute(ofUnit)) return resolve(ofUnit);
  if (isAbsolute(XDG_STATE_HOME)) return join(XDG_STATE_HOME, "crema");
  const home = homeFolder();
  return isAbsolute(home) ? join(home, ".local", "state", "crema") : null;
}

/** Returns an empty text for a user without a home, as containers have them. */
export function homeFolder(): string {
  try {
    return homedir();
  } catch (error) {
    if (errorCode(error) !== "ERR_SYSTEM_ERROR") throw error;
    return "";
  }
}

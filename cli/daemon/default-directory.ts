/**
 * Tells the operator where a node keeps its data if that was not their choice, and finds the data that a change of options would leave
 * behind. A node founds no cluster beside such data. @see src/control/node/joining/start-decision.ts
 */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { rm, writeFile } from "node:fs/promises";
import { isAbsolute, join, resolve } from "node:path";
import { makePrivateFolder } from "../../src/consensus/disk/private-folder.ts";
import { FORMER_CLUSTER_PREFIX, MEMBER_NOTES } from "../../src/foundation/base/incidental-files.ts";
import { errorCode } from "../../src/foundation/base/system-error.ts";
import { DEFAULT_NODE_OPTIONS, type NodeOptions } from "../../src/foundation/config/options.ts";
import { DEFAULT_DIRECTORY_NAME, isDefaultDataDir, stateFolder } from "../../src/runtime/run/state-folder.ts";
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
  for (const other of formerDirectories(node).filter((path) =>
    path.endsWith(`-${node.port ?? DEFAULT_NODE_OPTIONS.port}`),
  ))
    log.warn(`${other} holds other data of a node at this port: delete it, or choose it with --data-dir`);
  return undefined;
}

/**
 * Returns the data directories, other than its own, that this node may have used under other options. Those of running nodes are
 * among them.
 */
export function formerDirectories(given: Partial<NodeOptions>, environment = process.env): readonly string[] {
  const { port, preset, dataDir, inMemory } = { ...DEFAULT_NODE_OPTIONS, ...given };
  const folder = stateFolder(environment);
  if (folder === null || (port === 0 && dataDir === null)) return [];
  const isChosen = dataDir !== null && isAbsolute(dataDir) && !isDefaultDataDir(dataDir, environment);
  const defaults = (ifReadable(() => readdirSync(folder)) ?? []).filter((name) => {
    const [, kind, itsPort] = DEFAULT_DIRECTORY_NAME.exec(name) ?? [];
    if (kind === undefined || Number(itsPort) === port) return kind !== undefined;
    if (isChosen || inMemory) return false;
    // A node in memory mode is unrelated to a directory at another port, unless the port is all that has changed.
    return (
      dataDir !== null || (presetIn(join(folder, name)) ?? (kind === "cache" ? kind : "none")) === preset
    );
  });
  const noted = ifReadable(() => readFileSync(notePath(folder, port), "utf8"));
  const chosenBefore = isChosen ? [] : [folder, ...(noted ? [noted] : [])];
  return [...new Set([...defaults.map((name) => join(folder, name)), ...chosenBefore])].filter(
    (path) => (dataDir === null || path !== resolve(dataDir)) && existsSync(join(path, MEMBER_NOTES)),
  );
}

/** Notes the `--data-dir` of a node that has become ready, so that a later start at its port does not overlook it. */
export async function noteDirectory(given: Partial<NodeOptions>, log: Logger): Promise<void> {
  const { port, dataDir } = { ...DEFAULT_NODE_OPTIONS, ...given };
  const folder = stateFolder(process.env);
  if (folder === null || port === 0) return;
  const path = dataDir === null || isDefaultDataDir(dataDir, process.env) ? folder : resolve(dataDir);
  try {
    if (path === folder) return await rm(notePath(folder, port), { force: true });
    await makePrivateFolder(folder);
    await writeFile(notePath(folder, port), path, { mode: 0o600 });
  } catch (error) {
    // A service with a data directory often has no home that it can write.
    log.debug(`cannot note the data directory in ${folder}: ${String(error)}`);
  }
}

function notePath(folder: string, port: number): string {
  return join(folder, `${FORMER_CLUSTER_PREFIX}${port}.path`);
}

/** Returns the option `preset` with which a default directory has served last, or undefined if it does not say. */
function presetIn(directory: string): string | undefined {
  return ifReadable(() => readFileSync(join(directory, MEMBER_NOTES), "utf8"))?.match(
    /"preset":"(\w+)"/,
  )?.[1];
}

/** A path that is missing, or that this user cannot read, holds nothing of this node. */
function ifReadable<Result>(read: () => Result): Result | undefined {
  try {
    return read();
  } catch (error) {
    if (!["ENOENT", "ENOTDIR", "EACCES", "EPERM"].includes(String(errorCode(error)))) throw error;
    return undefined;
  }
}

/** Limits of Linux control groups, v1 and v2. A limit on any ancestor applies too, but Node.js reads only the process's own group. */
import { readFileSync, statSync } from "node:fs";
import { posix } from "node:path";

const ROOT = "/sys/fs/cgroup";
/** Above `memory.high` the kernel throttles a process until it is of no use. */
const MEMORY_FILES = ["memory.max", "memory.high", "memory.limit_in_bytes"];

/** Returns the content of a file, or null if it cannot be read. */
export type ReadFile = (path: string) => string | null;

/** Returns the lowest CPU quota in cores, or Infinity if there is none. */
export function cpuQuota(read: ReadFile): number {
  return lowest(
    foldersOf("cpu", read).map((folder) => {
      const file = (name: string): string | null => read(posix.join(folder, name));
      const text = file("cpu.max") ?? `${file("cpu.cfs_quota_us")} ${file("cpu.cfs_period_us")}`;
      const [quota = 0, period = 0] = text.trim().split(/\s+/).map(Number);
      return quota / period;
    }),
  );
}

/** Returns the lowest memory limit in bytes, or Infinity if there is none. `ownBytes` is the limit that Node.js has found, or 0. */
export function memoryLimit(read: ReadFile = readIfPresent, ownBytes = process.constrainedMemory()): number {
  const limits = foldersOf("memory", read).flatMap((folder) => [
    ...MEMORY_FILES.map((name) => read(posix.join(folder, name))),
    // Version 1 also reports the limits of ancestors that a container cannot see.
    /^hierarchical_memory_limit (\d+)$/m.exec(read(posix.join(folder, "memory.stat")) ?? "")?.[1],
  ]);
  return lowest([ownBytes, ...limits.map(Number)]);
}

/**
 * Returns the inode of the outermost control group that limits memory to `bytes`, or null if the process cannot see that group. Its
 * path would not identify the group, because every container sees its own as the root.
 */
export function groupWithLimit(bytes: number): number | null {
  const folder = foldersOf("memory", readIfPresent).findLast((each) =>
    MEMORY_FILES.some((name) => Number(readIfPresent(posix.join(each, name))) === bytes),
  );
  return folder === undefined ? null : (statSync(folder, { throwIfNoEntry: false })?.ino ?? null);
}

export const readIfPresent: ReadFile = (path) => {
  try {
    return readFileSync(path, "utf8");
  } catch {
    // Other systems have no control groups, and a group has no file for a controller that is off.
    return null;
  }
};

/** Returns the process's group and its ancestors. In a container the path may be that of the host, and only the root exists. */
function foldersOf(controller: string, read: ReadFile): string[] {
  const folders: string[] = [];
  for (const line of (read("/proc/self/cgroup") ?? "").split("\n")) {
    const [, controllers, path] = /^\d+:([^:]*):(\/.*)$/.exec(line) ?? [];
    if (path === undefined || (controllers !== "" && !controllers?.split(",").includes(controller))) continue;
    for (let folder = path; ; folder = posix.dirname(folder)) {
      folders.push(posix.join(ROOT, controllers === "" ? "" : controller, folder));
      if (folder === "/") break;
    }
  }
  return folders;
}

/** Returns the lowest limit. Ignores the values that mean no limit: 0, -1, and the NaN of "max". */
function lowest(limits: readonly number[]): number {
  return Math.min(...limits.filter((limit) => limit > 0));
}

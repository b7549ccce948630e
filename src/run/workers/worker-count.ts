/** `--workers auto`: one worker for each core that this process may use, as far as memory allows. */
import { readFileSync } from "node:fs";
import { availableParallelism, totalmem } from "node:os";
import { posix } from "node:path";
import { WORKERS_MAX } from "../../base/limits.ts";

/** A worker needs about a fifth of this for itself. */
const MEMORY_BYTES_PER_WORKER = 512 * 1_024 ** 2;
const CGROUPS = "/sys/fs/cgroup";

export interface MachineResources {
  /** In the affinity mask. */
  readonly cores: number;
  readonly memoryBytes: number;
  /** Returns null for a file that cannot be read. */
  read(path: string): string | null;
}

export function autoWorkerCount(
  { cores, memoryBytes, read }: MachineResources = resourcesOfProcess(),
): number {
  const possible = Math.min(cores, cpuQuota(read), memoryBytes / MEMORY_BYTES_PER_WORKER, WORKERS_MAX);
  return Math.max(1, Math.floor(possible));
}

/** The lowest quota, in cores, of the process's control group and those above it. Node.js 20 does not consider it. */
function cpuQuota(read: MachineResources["read"]): number {
  let cores = Number.POSITIVE_INFINITY;
  for (const line of (read("/proc/self/cgroup") ?? "").split("\n")) {
    const [, controllers, path] = /^\d+:([^:]*):(\/.*)$/.exec(line) ?? [];
    if (path === undefined || (controllers !== "" && !controllers?.split(",").includes("cpu"))) continue;
    // In a container the path may be that of the host, and only the root exists.
    for (let folder = path; ; folder = posix.dirname(folder)) {
      const v1 = (name: string): string | null =>
        read(posix.join(CGROUPS, "cpu", folder, `cpu.cfs_${name}_us`));
      const text =
        controllers === "" ? read(posix.join(CGROUPS, folder, "cpu.max")) : `${v1("quota")} ${v1("period")}`;
      const [quota = 0, period = 0] = (text ?? "").trim().split(/\s+/).map(Number);
      if (quota > 0 && period > 0) cores = Math.min(cores, quota / period);
      if (folder === "/") break;
    }
  }
  return cores;
}

function resourcesOfProcess(): MachineResources {
  return {
    cores: availableParallelism(),
    memoryBytes: Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY),
    read(path) {
      try {
        return readFileSync(path, "utf8");
      } catch {
        // Other systems have no control groups, and a group has no file for a controller that is off.
        return null;
      }
    },
  };
}

/** `--workers auto`: one worker for each core that this process may use, as far as memory allows. */
// @public
import { availableParallelism, totalmem } from "node:os";
import { WORKERS_MAX } from "../../../foundation/base/limits.ts";
import { cpuQuota, memoryLimit, readIfPresent } from "../../../network/net/control-groups.ts";

/** A worker needs about a fifth of this for itself. */
const MEMORY_BYTES_PER_WORKER = 512 * 1_024 ** 2;

export interface MachineResources {
  /** The number of cores in the process's affinity mask. */
  readonly cores: number;
  readonly memoryBytes: number;
  /** Returns the content of a file, or null if it cannot be read. */
  read(path: string): string | null;
}

export function autoWorkerCount(
  { cores, memoryBytes, read }: MachineResources = resourcesOfProcess(),
): number {
  const possible = Math.min(cores, cpuQuota(read), memoryBytes / MEMORY_BYTES_PER_WORKER, WORKERS_MAX);
  return Math.max(1, Math.floor(possible));
}

function resourcesOfProcess(): MachineResources {
  return {
    cores: availableParallelism(),
    memoryBytes: Math.min(totalmem(), memoryLimit()),
    read: readIfPresent,
  };
}

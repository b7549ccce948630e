/** Whether `crema-node` runs as one process, or as the parent of workers. */
import cluster from "node:cluster";
import { storedWorkers } from "../../src/consensus/disk/worker-folders.ts";
import { WORKERS_MAX } from "../../src/foundation/base/limits.ts";
import { autoWorkerCount } from "../../src/runtime/run/workers/worker-count.ts";
import { portConflict } from "../../src/runtime/run/workers/worker-options.ts";
import type { DaemonSettings } from "../daemon/settings.ts";
import { UsageError } from "../usage-error.ts";

export interface WorkerPlan {
  readonly count: number;
  /** The further workers that have data. Those beyond `count` run until they have handed it over. */
  readonly stored: readonly number[];
}

/** Plans the workers, or returns null for a single process. Throws `UsageError`. */
export async function planWorkers({ workers, node }: DaemonSettings): Promise<WorkerPlan | null> {
  if (node.replicaOf !== undefined) return null;
  const count = workers === "auto" ? autoWorkerCount() : workers;
  const stored = node.dataDir == null ? [] : await storedWorkers(node.dataDir);
  const highest = Math.max(count, ...stored);
  if (highest === 1) return null;
  if (highest > WORKERS_MAX)
    throw new UsageError(
      `${node.dataDir} has a folder for worker ${highest}, but there are at most ${WORKERS_MAX}`,
    );
  const conflict = portConflict(node, highest);
  if (conflict !== null) throw new UsageError(conflict);
  if (!cluster.isPrimary)
    throw new UsageError(
      "--workers cannot be used in a worker of node:cluster, such as in PM2's cluster mode",
    );
  return { count, stored };
}

import type { NodeId } from "../base/ids.ts";

/** The steps of a shutdown that the workers of a machine take together. */
export type ShutdownStep = "clients-released" | "backup-flushed";

/** A node's place among the workers of its machine. @see docs/guides/workers.md */
export interface WorkerContext {
  /** The machine's id. It is random like a node id, and the same for all workers of the machine. */
  readonly machine: NodeId;
  /** The worker's number, counted from 1. */
  readonly number: number;
  /** The number of workers that the machine should run. A worker with a higher number only hands over its data, and leaves alone. */
  readonly count: number;
  /** Resolves when every worker that is shutting down has reached `step`. Until then they need each other's shards. */
  together(step: ShutdownStep): Promise<void>;
}

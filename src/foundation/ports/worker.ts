import type { NodeId } from "../base/ids.ts";

/** The steps of a shutdown that the workers of a machine take together. */
export type ShutdownStep = "clients-released" | "backup-flushed";

/** The agreement of a machine's workers that no majority needs any of them. Until then all of them serve. */
export interface StopConsent {
  /** Reports whether this worker may stop now. A later report replaces an earlier one. */
  report(mayStop: boolean): void;
  /** Whether all workers have agreed. The agreement is final. */
  readonly isUnanimous: boolean;
}

/** A node's place among the workers of its machine. @see docs/guides/workers.md */
export interface WorkerContext {
  /** The machine's id. It is random like a node id, and the same for all workers of the machine. */
  readonly machine: NodeId;
  /** The worker's number, counted from 1. */
  readonly number: number;
  /** The number of workers that the machine should run. A worker with a higher number only hands over its data, and leaves alone. */
  readonly count: number;
  /** Whether the worker was started to join other workers of its machine, which are members already. Default: false. */
  readonly joinsSiblings?: boolean;
  /** The number of earlier processes of this worker under the same parent. Default: 0. */
  readonly restarts?: number;
  /** Absent if no parent process coordinates the workers. */
  readonly stopConsent?: StopConsent;
  /** Resolves when every worker that is shutting down has reached `step`. Until then they need each other's shards. */
  together(step: ShutdownStep): Promise<void>;
}

/** The messages that a worker and its parent process send each other over their IPC channel. */
// @public
import type { NodeId } from "../../../foundation/base/ids.ts";
import type { NodeOptions } from "../../../foundation/config/options.ts";
import type { ShutdownStep } from "../../../foundation/ports/worker.ts";
import type { WorkerAnswers } from "../../../servers/admin/other-workers.ts";
import type { AcceptedFiles } from "../accepted-files.ts";

/** The exit code of a worker whose cluster needs a data directory. The parent starts the workers again with one, unless another is a member. */
export const NEEDS_DATA_DIR = 75;

/** The startup parameters of a worker. */
export interface Launch {
  readonly number: number;
  readonly count: number;
  readonly restarts: number;
  readonly runId: string;
  /** The machine id. If it is null, the first worker reads it from the data directory or generates it. */
  readonly machine: NodeId | null;
  readonly options: Partial<NodeOptions>;
  /** The configuration files that earlier workers have read. Absent at the first start of this worker. */
  readonly files?: AcceptedFiles;
  /** Whether the operator named seeds. Those of `options` may be only other workers. */
  readonly hasSeeds: boolean;
  /** @see WorkerContext.joinsSiblings */
  readonly joinsSiblings: boolean;
  /** Whether the parent has a data directory for a worker that exits with {@link NEEDS_DATA_DIR}. */
  readonly canGetDisk: boolean;
  /** When the worker starts to accept connections on the shared ports. While others do, an unready worker would only delay clients. */
  readonly listens: "at-once" | "when-ready" | "never";
}

export interface WorkerState {
  readonly machine: NodeId;
  readonly nodeId: NodeId;
  readonly clusterId: string | null;
  /** The advertised cluster address. */
  readonly address: string;
  readonly boundPort: number;
  /** The worker's entry in the map. An `unnamed` entry lacks the machine. */
  readonly membership: "none" | "unnamed" | "named";
  readonly isListening: boolean;
  readonly notReadyReason: string | null;
  readonly notServingReason: string | null;
  /** The reason why the worker refuses clients in favour of another cluster, or null. @see OtherClusters */
  readonly gaveWay: string | null;
  /** Whether the other machines can hold all copies. */
  readonly canBeSpared: boolean;
}

/** The state of the whole machine. Every worker reports it, so that it does not matter which one is asked. */
export interface MachineState {
  readonly notReadyReason: string | null;
  readonly notServingReason: string | null;
  readonly problems: readonly string[];
  readonly running: number;
  readonly gaveWay: string | null;
  /** Workers that died without a disk. Given to one worker only. */
  readonly lost: readonly NodeId[];
}

export type ToParent =
  /** The worker's state, which is sent when it changes, and once a second. */
  | { readonly type: "state"; readonly state: WorkerState }
  /** The worker has begun to leave the cluster, or (`left`) has handed over everything. */
  | { readonly type: "leaving" | "left" }
  /** The worker has begun the steps of its stop that have a time limit. */
  | { readonly type: "stopping" }
  | { readonly type: "files"; readonly files: AcceptedFiles }
  /** Whether a stopping worker is dispensable for all majorities. @see StopConsent */
  | { readonly type: "consent"; readonly mayStop: boolean }
  | { readonly type: "reached"; readonly step: ShutdownStep }
  | {
      readonly type: "ask";
      readonly id: number;
      readonly to: "others" | "all" | number;
      readonly name: string;
      readonly params: unknown;
    }
  /** `result` is absent if the worker has no handler. */
  | { readonly type: "answer"; readonly id: number; readonly result?: unknown };

export type ToWorker =
  | { readonly type: "machine"; readonly state: MachineState }
  /** A shutdown command. With `retire`, the worker hands over to the other workers, and leaves alone. */
  | { readonly type: "stop" | "stopForGood" | "leave" | "retire" }
  /** No majority needs any worker of the machine. */
  | { readonly type: "stop-agreed" }
  | { readonly type: "proceed"; readonly step: ShutdownStep }
  | { readonly type: "question"; readonly id: number; readonly name: string; readonly params: unknown }
  | { readonly type: "answers"; readonly id: number; readonly answers: WorkerAnswers<unknown> };

/** What a worker and its parent process send each other over their IPC channel. */
import type { NodeId } from "../../../foundation/base/ids.ts";
import type { NodeOptions } from "../../../foundation/config/options.ts";
import type { ShutdownStep } from "../../../foundation/ports/worker.ts";
import type { WorkerAnswers } from "../../../servers/admin/other-workers.ts";
import type { AcceptedFiles } from "../accepted-files.ts";

/** What a worker is started with. */
export interface Launch {
  readonly number: number;
  readonly count: number;
  readonly restarts: number;
  readonly runId: string;
  /** null: the first worker reads it from the data directory, or draws it. */
  readonly machine: NodeId | null;
  readonly options: Partial<NodeOptions>;
  /** What earlier workers have read. Absent at the first start of this worker. */
  readonly files?: AcceptedFiles;
  /** Whether the operator named seeds. Those of `options` may be only other workers. */
  readonly hasSeeds: boolean;
  /** When it accepts connections on the shared ports. While others do, a worker that is not ready would only delay clients. */
  readonly listens: "at-once" | "when-ready" | "never";
}

export interface WorkerState {
  readonly machine: NodeId;
  readonly nodeId: NodeId;
  readonly clusterId: string | null;
  /** The advertised cluster address. */
  readonly address: string;
  readonly boundPort: number;
  /** `unnamed`: the map lists it without its machine; `needs-upgrade`: and cannot do otherwise yet. */
  readonly membership: "none" | "needs-upgrade" | "unnamed" | "named";
  readonly isListening: boolean;
  readonly notReadyReason: string | null;
  readonly notServingReason: string | null;
  /** Why it refuses clients for the sake of another cluster. @see OtherClusters */
  readonly gaveWay: string | null;
}

/** What every worker says of the machine, so that it does not matter which one is asked. */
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
  /** Sent when it changes, and once a second. */
  | { readonly type: "state"; readonly state: WorkerState }
  /** The worker has begun to leave the cluster, or (`left`) has handed over everything. */
  | { readonly type: "leaving" | "left" }
  | { readonly type: "files"; readonly files: AcceptedFiles }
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
  /** `retire`: hand over to the other workers, and leave alone. */
  | { readonly type: "stop" | "leave" | "retire" }
  | { readonly type: "proceed"; readonly step: ShutdownStep }
  | { readonly type: "question"; readonly id: number; readonly name: string; readonly params: unknown }
  | { readonly type: "answers"; readonly id: number; readonly answers: WorkerAnswers<unknown> };

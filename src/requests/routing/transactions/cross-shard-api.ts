import type { Job } from "../../../storage/shard/cross-shard/trial.ts";
import type {
  CommandInvocation,
  ReplySink,
  TransactionStep,
  WaitingCall,
} from "../../../storage/shard/shard-api.ts";

/** Runs requests for `ANY_SHARD`. Only members have it, so clients do not load its code. @see ../cross-shard/executor.ts */
export interface CrossShardApi {
  canRun(steps: readonly TransactionStep[]): boolean;
  /** Runs `job`, and replies as `Transact` does. `mayBeStale`: the job is a local read. */
  run(job: Job, mayBeStale: boolean, timeoutMs: number, sink: ReplySink): void;
  wait(call: CommandInvocation, forMs: number, timeoutMs: number, sink: ReplySink): WaitingCall;
  /** Whether a blocking command whose caller is gone may still take an element, which must then be put back. */
  readonly owesPutBack: boolean;
}

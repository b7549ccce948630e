/** What a snapshot tells of undecided and unfinished transactions. */
import type { ShardId } from "../../../foundation/base/ids.ts";
import type { LogOp } from "../log-op.ts";
import type { StageOp } from "./stage-op.ts";

/** Something that claims keys. They come in their order. @see claims.ts */
export interface KeyLockRecord {
  readonly type: "claim";
  readonly session: number;
  readonly sequence: number;
  readonly command: LogOp;
  /** Absent unless the lock is narrow, which needs `STORED_SINCE.narrowKeyLocks`. @see LockRequest.foundKeys */
  readonly foundKeys?: readonly string[];
  /** Machine time since when a prepared transaction holds its keys; null: it waits. */
  readonly heldSinceMs: number | null;
  /** What its steps will answer was told. */
  readonly isPredicted: boolean;
  /** It has its reply. Of one that waits: it does nothing when its turn comes. */
  readonly isSettled: boolean;
}

/** A transaction that was committed here and is not done by all participants yet. */
export interface DecisionRecord {
  readonly type: "decision";
  readonly session: number;
  readonly sequence: number;
  readonly participants: readonly ShardId[];
  /** Machine time of the commit, plus the transaction's extra time. */
  readonly sinceMs: number;
  /** Set for a batch. The order of these records is that of the batches. */
  readonly isBatch?: true;
}

/** One piece of a staged part. */
export interface StagedRecord {
  readonly type: "staged";
  readonly command: StageOp;
  /** Machine time. */
  readonly untilMs: number;
}

/**
 * What a replicated group drives: something that turns committed bytes into state and answers.
 * Raft orders the bytes, the machine gives them meaning, and neither knows the other.
 */

import type { LogIndex } from "../../foundation/base/ids.ts";
import type { LateResult } from "../../foundation/base/late-result.ts";
import type { KeptCheckpoint } from "../log-store/log-store.ts";

/** A state at one log index as bytes, taken a slice at a time while later entries go on being applied. */
export interface SnapshotSource {
  /** The next slice of about `maxBytes`, or null after the last. A view that is valid until the next call: what outlives that is copied. */
  next(maxBytes: number): Uint8Array | null;
  /** Returns the memory of the former values that were copied for this snapshot and are not read yet. Default 0. */
  copiedBytes?(): number;
  /** Lets go of what the snapshot pins. Idempotent. */
  close(): void;
}

/** A state arriving as bytes. Nothing of the machine changes before `install`. */
export interface SnapshotSink {
  /** Throws `WireError` when the bytes are damaged. `slice` may be a view: what outlives the call is copied. */
  write(slice: Uint8Array): void;
  /** Checks that everything arrived. Throws `WireError` otherwise. */
  finish(): void;
  /** Replaces the machine's state, at once. Only after `finish`. */
  install(): void;
}

export interface StateMachine<Result> {
  /** The state that the machine's group is founded with, if that is large and the store has it already. */
  readonly foundingCheckpoint?: KeptCheckpoint | null;
  /**
   * Works ahead for the next batch, if it takes long, until `isTimeUp` says so. Returns whether it can be applied now. Nothing changes by it,
   * and nothing is applied before it has returned true. Left out: batches never take long.
   */
  prepare?(index: LogIndex, data: Uint8Array, isTimeUp: () => boolean): boolean;
  /** Applies one batch; deterministic. Answers the results in the order of its commands; those that wait get theirs with a later batch. */
  apply(index: LogIndex, data: Uint8Array): readonly (Result | LateResult<Result>)[];
  /**
   * What the leader appends to the batches that it proposes now; null: nothing. A view that is valid until the next call. `pendingBytes`: of
   * the commands that are not applied yet, these batches included. A command that is submitted within this call joins them.
   */
  trailer?(pendingBytes: number): Uint8Array | null;
  /** Called once per term in which this replica leads, before it stamps an entry. It may advance or hold the group's `MachineClock`. */
  onLeading?(): void;
  /** Called after an entry of `term` has been applied without a failure. Unlike `apply`, it may respond to callers. */
  onApplied?(term: number): void;
  /** Stamp of the newest batch applied, in milliseconds of machine time. @see machine-clock.ts */
  readonly timeMs: number;
  /** Bytes of a snapshot of it, roughly; 0 where that is always little. */
  readonly sizeBytes: number;
  /** Of a shard that has split or merged, or was made by a split: the number of shards that it is one of. Otherwise 0, or left out. */
  readonly splitCount?: number;
  /** What its change stream adds to the log indexes. Default 0. */
  readonly sequenceOffset?: number;
  /** The factor for the bytes that may wait to be proposed and committed. Default 1. */
  readonly limitScale?: number;
  /** Whether the leader may grant read leases now. Default false. */
  readonly allowsLeases?: boolean;
  /** Whether followers may apply an entry before the leader knows that it is committed. Default false. */
  readonly allowsFollowerCommit?: boolean;
  beginSnapshot(): SnapshotSource;
  beginRestore(): SnapshotSink;
  /** Left out: an entry that fails stops the group on this node. */
  readonly recovery?: MachineRecovery<Result>;
}

/** What a machine offers so that its replica can survive an entry that fails. @see quarantine/entry-guard.ts */
export interface MachineRecovery<Result> {
  /** The step of the entry that began last. @see shard/entry-steps.ts */
  step(): number;
  /** Applies an entry in one go, calling `guard` before each step. A step for which it returns false is skipped. */
  applyGuarded(
    index: LogIndex,
    data: Uint8Array,
    guard: (step: number) => boolean,
  ): readonly (Result | LateResult<Result>)[];
  /** Empties the machine, so that nothing can read its state. `keep`: the state stays in memory, out of reach, for a salvage. */
  setAside(keep: boolean): void;
  /** An empty machine without listeners, in which a state is rebuilt. */
  blank(): StateMachine<Result>;
  /** Takes over the state of a machine that {@link blank} made. */
  adopt(rebuilt: StateMachine<Result>): void;
}

export type ProposalFailure =
  /** It was not appended and never will be. */
  | "not-leader"
  | "busy"
  | "disk-full"
  /** It was appended, but this node lost the right to say what became of it. */
  | "unknown";

/** Where the outcome of one attempt goes, a write's or a read's. Exactly one of the two is called, once. */
export interface OutcomeSink<Result, Failure = ProposalFailure> {
  /** `index`: of the entry that carried the command, or how far the replica was that answered the read. */
  answered(result: Result, index: number): void;
  /** Each failure says whether the command was appended: see its type. */
  dropped(why: Failure): void;
  /** For a sink that takes the outcomes of several commands in order: a sink for the next command alone, whose result comes later. */
  split?(): OutcomeSink<Result, Failure>;
}

/** Where the permission for one linearizable read goes. Exactly one of the two is called, once. */
export interface ReadSink {
  /** The machine now holds everything that was committed when the read was asked. Query it before returning. */
  granted(): void;
  dropped(why: "not-leader"): void;
}

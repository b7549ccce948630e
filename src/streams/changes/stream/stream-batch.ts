/** The batches and events that a consumer of the change stream receives. */
import type { ShardId } from "../../../foundation/base/ids.ts";
import type { ChangeRecord } from "../../../storage/shard/changes/change-record.ts";
import type { Position } from "./position.ts";

/** The records of one command, script or transaction, from all its shards. */
export interface CommitEvent {
  readonly type: "commit";
  /** The time of the shard that decided it, in milliseconds since 1970. */
  readonly timeMs: number;
  /** The name of a cross-shard transaction; otherwise null. */
  readonly transaction: string | null;
  readonly records: readonly ChangeRecord[];
}

/** Why a shard's changes cannot continue from the consumer's watermark. */
export type GapReason = "start" | "compacted" | "forked";

/**
 * Discard all keys of the shard. `snapshot` events follow, and then `snapshot-end`; or another `snapshot-begin` if the transfer
 * starts again. Events of other shards come in between.
 */
export interface SnapshotBeginEvent {
  readonly type: "snapshot-begin";
  readonly shard: ShardId;
  readonly reason: GapReason;
  readonly timeMs: number;
}

export interface SnapshotEvent {
  readonly type: "snapshot";
  readonly shard: ShardId;
  readonly records: readonly ChangeRecord[];
}

export interface SnapshotEndEvent {
  readonly type: "snapshot-end";
  readonly shard: ShardId;
}

/** Changes of the shard were skipped. Only with `onGap: "skip"`. */
export interface GapEvent {
  readonly type: "gap";
  readonly shard: ShardId;
  readonly reason: GapReason;
  readonly timeMs: number;
}

export type StreamEvent = CommitEvent | SnapshotBeginEvent | SnapshotEvent | SnapshotEndEvent | GapEvent;

/** How much of a large entry has arrived. It is stored as JSON, so the names of its fields are part of the backup format. */
export interface PartsProgress {
  readonly shard: ShardId;
  /** The sequence of the entry before the large one. */
  readonly after: number;
  readonly count: number;
  /** The checksum of the last part. */
  readonly checksum: number;
}

export interface EntryPart {
  readonly frame: Uint8Array;
  /** The progress of the entry, including this part. */
  readonly progress: PartsProgress;
}

export interface StreamBatch {
  /** The events, in order. Empty in a heartbeat. */
  readonly events: readonly StreamEvent[];
  /**
   * The position after the last event. If it `isConsistent`, so is the consumer's state after this batch; and if the previous
   * position was too and the batch has only commits, so is the state after each event.
   */
  readonly position: Position;
  /** The newest cut that a consistent position has reached; 0: none yet. @see ChangeStream.requestCut */
  readonly cut: number;
  /** When that cut was requested, by the consumer's wall clock: every write acknowledged before is included. 0: none yet. */
  readonly asOfMs: number;
  /** Only with `takesLargeEntries`: values that the commits of this or a later batch lack. */
  readonly parts?: readonly EntryPart[];
}

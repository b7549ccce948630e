/**
 * The records of a shard's snapshot, as data; `shard-codec/snapshot-codec` turns them into bytes. Their order:
 * header; clock marks; recording; placement; splits; merges; the copy of a child, with all records of a snapshot; scripts; libraries; sessions, each followed by its replies (ascending ids and sequences); transactions under way; calls that wait; locks; absence marks; entries (ascending creation
 * revisions, which is the order of the map), singly or in blocks, a large collection followed by the rest of it; end.
 */

import type { BootNonce, NodeId } from "../../../foundation/base/ids.ts";
import type { ClockMarks } from "../../store/clock-marks.ts";
import type { KeyBlock } from "../../store/keyspace.ts";
import type { Collection, StoredValue } from "../../store/value-table.ts";
import type { WaitRecord } from "../blocking/wait-line.ts";
import type { LockTableRecord } from "../locks/lock-table.ts";
import type { CopyProgress, MergeState } from "../merge/merge-state.ts";
import type { ShardPlacement } from "../placement/shard-placement.ts";
import type { Reply } from "../reply.ts";
import type { StoredScript } from "../scripts/script-store.ts";
import type { SplitState } from "../split/split-state.ts";
import type { AbsenceRecord } from "../transactions/absence-marks.ts";
import type { DecisionRecord, KeyLockRecord, StagedRecord } from "../transactions/transaction-records.ts";

export interface SnapshotHeader {
  readonly type: "header";
  readonly appliedIndex: number;
  readonly revision: number;
  readonly machineTimeMs: number;
  readonly lastSessionId: number;
}

/** Only where there are any, which needs `STORED_SINCE.wallClockExpiry`. */
export interface SnapshotClock {
  readonly type: "clock";
  readonly marks: ClockMarks;
}

/** Only while the change stream is recorded. */
export interface SnapshotRecording {
  readonly type: "recording";
  readonly untilMs: number;
}

/** Only in a cluster that has had a placement rule or a split. */
export interface SnapshotPlacement {
  readonly type: "placement";
  readonly placement: ShardPlacement;
}

/** Only of a shard that has split or is about to, which needs `STORED_SINCE.shardSplits`. */
export interface SnapshotSplits {
  readonly type: "splits";
  readonly state: SplitState;
}

/** Only in a cluster that has merged or is about to, which needs `STORED_SINCE.shardMerges`. */
export interface SnapshotMerges {
  readonly type: "merges";
  readonly state: MergeState;
}

/** The records of the copy follow, from their header to their end. Needs `STORED_SINCE.shardMerges`. */
export interface SnapshotChildCopy {
  readonly type: "child-copy";
  readonly progress: CopyProgress;
}

export interface SnapshotSession {
  readonly type: "session";
  readonly id: number;
  readonly node: NodeId;
  readonly boot: BootNonce;
  readonly lowWater: number;
  readonly lastUsedIndex: number;
  /** Only if its sender has named one, which needs `STORED_SINCE.shardSplits`. */
  readonly layoutVersion?: number;
}

/** A stored reply of the session before it. */
export interface SnapshotReply {
  readonly type: "reply";
  readonly sequence: number;
  readonly reply: Reply;
}

/** A library of functions, in the order in which they came. Only where there are any. */
export interface SnapshotLibrary {
  readonly type: "library";
  readonly source: string;
}

export interface SnapshotEntry {
  readonly type: "entry";
  readonly key: string;
  readonly value: StoredValue;
  readonly version: number;
  readonly createdRevision: number;
  /** Null when the key never expires. */
  readonly expiresAtMs: number | null;
  /** The same in milliseconds since 1970. Only where it is known, which needs `STORED_SINCE.wallClockExpiry`. */
  readonly momentMs?: number;
}

/** Members that belong to the entry before it, because a large collection is told in parts. */
export interface SnapshotMore {
  readonly type: "more";
  readonly value: Collection;
}

/** Consecutive entries with small values. Its bytes are valid until the next chunk is read or decoded. */
export interface SnapshotBlock extends KeyBlock {
  readonly type: "block";
}

/** Shows that nothing is missing. */
export interface SnapshotEnd {
  readonly type: "end";
  readonly sessions: number;
  readonly entries: number;
}

/** Only where there is such a thing. */
export type TransactionRecord = KeyLockRecord | DecisionRecord | StagedRecord;

export type SnapshotRecord =
  | SnapshotHeader
  | SnapshotClock
  | SnapshotRecording
  | SnapshotPlacement
  | SnapshotSplits
  | SnapshotMerges
  | SnapshotChildCopy
  | SnapshotSession
  | SnapshotReply
  | TransactionRecord
  | WaitRecord
  | LockTableRecord
  | AbsenceRecord
  | StoredScript
  | SnapshotLibrary
  | SnapshotEntry
  | SnapshotMore
  | SnapshotBlock
  | SnapshotEnd;

/** A slice of a snapshot, small enough to be one message. */
export interface SnapshotChunk {
  /** 0, 1, 2, ... */
  readonly sequence: number;
  readonly records: readonly SnapshotRecord[];
}

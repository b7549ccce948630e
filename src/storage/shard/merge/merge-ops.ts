/** The log operations of a merge; every export is one. All need `SINCE.shardMerges`, and none can be part of a transaction. */
import { type FieldReader, type FieldWriter, readList } from "../../../foundation/base/field-codec.ts";
import { shardId } from "../../../foundation/base/ids.ts";
import { SCRIPT_BYTES_MAX } from "../../../foundation/base/limits.ts";
import { readWaitRecord, writeWaitRecord } from "../blocking/wait-codec.ts";
import { readRecords, writeRecords } from "../changes/record-codec.ts";
import { NO_EVENTS } from "../effects/key-events.ts";
import { BY_VALUE } from "../effects/replication.ts";
import { neverGrows } from "../growth.ts";
import { readLockRecord, writeLockRecord } from "../locks/lock-records.ts";
import type { LogOpSpec } from "../log-op-spec.ts";
import { readPlacement, type ShardPlacement, writePlacement } from "../placement/shard-placement.ts";
import { addToCopy, type CopyBatch, createCopyState, type SideRecord } from "./child-copy.ts";
import {
  type CopyPosition,
  type MergeOrder,
  readCopyPosition,
  readHalvings,
  readMergeOrder,
  writeCopyPosition,
  writeMergeOrder,
} from "./merge-state.ts";

/**
 * Makes its sender, the leader of the child, the one who fills the parent's copy. Reply: null if the parent has absorbed the child or is
 * about to; 0 if it is not ready; else the sender's ticket, followed by the numbers of the copy's position if it has one.
 */
export interface BeginCopyOp {
  readonly type: "begin-copy";
  /** The halving that the copy is for. */
  readonly halvings: number;
  readonly mapVersion: number;
  /** Of the parent before the merge. */
  readonly placement: ShardPlacement;
  /** False: what an earlier sender has copied is discarded. */
  readonly resumes: boolean;
}

/** Reply: 1 if the batch is in the copy, also from an earlier attempt; 0 if the sender has to begin again. */
export interface CopyBatchOp extends CopyBatch {
  readonly type: "copy-batch";
  readonly ticket: number;
  /** 0, 1, 2, ... for each ticket. */
  readonly number: number;
  /** Of the copy after this batch. */
  readonly position: CopyPosition | null;
}

/** Proposed only by the leader, when the merge was paused or cancelled. Reply: null. */
export interface DiscardCopyOp {
  readonly type: "discard-copy";
  readonly ticket: number;
}

/**
 * The shard takes its role at the end of the first entry after which no transaction holds keys, usually this one. Until then it prepares
 * no further transaction. Reply: 1, or 0 if the copy is no longer that of `ticket`.
 */
export interface MergeOp extends MergeOrder {
  readonly type: "merge";
  /** Only the role `absorb` needs one. */
  readonly ticket: number;
}

const BEGIN_COPY = 164;
const COPY_BATCH = 165;
const DISCARD_COPY = 166;
const MERGE = 167;

/** The keys of a copy are numbered this far above the parent's revision. A copy that takes half as many changes of the parent begins again. */
const REVISION_GAP = 2 ** 26;
/** Only extended at the end, because a position is an encoding. */
const SIDE_TYPES = ["tokens", "lock", "wait", "script"] as const;
const COPIED_TYPES: ReadonlySet<string> = new Set(["set", "more", "command", "expire", "delete", "clear"]);

const KEYLESS = {
  applied: "idempotent",
  carry: (): void => {},
  growth: neverGrows,
  ignoresKeyLocks: true,
  notifies: NO_EVENTS,
  replicates: BY_VALUE,
} as const;

export const beginCopyOp: LogOpSpec<BeginCopyOp> = {
  ...KEYLESS,
  type: "begin-copy",
  tags: [BEGIN_COPY],
  write(writer, { halvings, mapVersion, placement, resumes }) {
    writer.u8(BEGIN_COPY);
    writer.varint(halvings);
    writer.varint(mapVersion);
    writePlacement(writer, placement);
    writer.bool(resumes);
  },
  read: (reader) => ({
    type: "begin-copy",
    halvings: readHalvings(reader),
    mapVersion: reader.varint(),
    placement: readPlacement(reader),
    resumes: reader.bool(),
  }),
  apply(shard, { halvings, mapVersion, placement, resumes }, index) {
    const { merge, splitCount, childCopy: former } = shard;
    if (Math.max(merge.halvings, merge.pending?.halvings ?? 0) >= halvings) return null;
    const count = splitCount || (placement.foundingShards ?? placement.shardCount);
    if (
      merge.halvings !== halvings - 1 ||
      count !== placement.shardCount ||
      merge.isRetired ||
      shard.isResharding
    )
      return 0;
    // From here on some senders may route by fewer shards, and only a fence keeps the child's keys out.
    if (shard.fence === null) shard.place(placement);
    const sender = {
      halvings,
      mapVersion,
      ticket: Math.max(index, (former?.progress.ticket ?? 0) + 1),
      batches: 0,
    };
    if (resumes && former?.progress.halvings === halvings && former.progress.position !== null) {
      former.progress = { ...former.progress, ...sender };
      const { sequence, check, walkedTo, walkEnd, revision } = former.progress.position as CopyPosition;
      return [sender.ticket, sequence, check, walkedTo, walkEnd, revision];
    }
    const baseRevision = shard.revision + REVISION_GAP;
    const progress = { ...sender, baseRevision, position: null };
    shard.childCopy = { state: createCopyState(shard, baseRevision), progress };
    return [sender.ticket];
  },
};

export const copyBatchOp: LogOpSpec<CopyBatchOp> = {
  ...KEYLESS,
  type: "copy-batch",
  tags: [COPY_BATCH],
  write(writer, { ticket, number, position, nowMs, epochMs, records, deadlines, sideRecords }) {
    writer.u8(COPY_BATCH);
    writer.varint(ticket);
    writer.varint(number);
    writeCopyPosition(writer, position);
    writer.varint(nowMs);
    writer.signed(epochMs);
    writeRecords(writer, records);
    for (const deadlineMs of deadlines) writer.f64(deadlineMs);
    writer.varint(sideRecords.length);
    for (const record of sideRecords) writeSideRecord(writer, record);
  },
  read(reader) {
    const head = {
      type: "copy-batch",
      ticket: reader.varint(),
      number: reader.varint(),
      position: readCopyPosition(reader),
      nowMs: reader.varint(),
      epochMs: reader.signed(),
    } as const;
    const records = reader.reading(() => readRecords(reader, shardId(0), 0));
    const deadlines: number[] = [];
    for (const record of records) {
      if (!COPIED_TYPES.has(record.type)) reader.fail(`a '${record.type}' record in the copy of a shard`);
      if ("expiresAtMs" in record && record.expiresAtMs !== 0) deadlines.push(reader.f64());
    }
    if (!deadlines.every(Number.isFinite)) reader.fail("invalid timestamp");
    return { ...head, records, deadlines, sideRecords: readList(reader, 3, readSideRecord) };
  },
  apply(shard, op) {
    const copy = shard.childCopy;
    if (copy === null || copy.progress.ticket !== op.ticket || op.number > copy.progress.batches) return 0;
    if (op.number < copy.progress.batches) return 1;
    if (shard.merge.pending !== null) return 0;
    const isOutrun = shard.revision > copy.progress.baseRevision - REVISION_GAP / 2;
    if (isOutrun || !addToCopy(shard, copy.state, op)) {
      shard.childCopy = null;
      return 0;
    }
    copy.progress = { ...copy.progress, batches: op.number + 1, position: op.position };
    return 1;
  },
};

export const discardCopyOp: LogOpSpec<DiscardCopyOp> = {
  ...KEYLESS,
  type: "discard-copy",
  tags: [DISCARD_COPY],
  write(writer, { ticket }) {
    writer.u8(DISCARD_COPY);
    writer.varint(ticket);
  },
  read: (reader) => ({ type: "discard-copy", ticket: reader.varint() }),
  apply(shard, { ticket }) {
    if (shard.childCopy?.progress.ticket === ticket && shard.merge.pending === null) shard.childCopy = null;
    return null;
  },
};

export const mergeOp: LogOpSpec<MergeOp> = {
  ...KEYLESS,
  type: "merge",
  tags: [MERGE],
  write(writer, op) {
    writer.u8(MERGE);
    writeMergeOrder(writer, op);
    writer.varint(op.ticket);
  },
  read: (reader) => ({ type: "merge", ...readMergeOrder(reader), ticket: reader.varint() }),
  apply(shard, { role, halvings, placement, child, ticket }) {
    const { merge, childCopy } = shard;
    if (Math.max(merge.halvings, merge.pending?.halvings ?? 0) >= halvings) return 1;
    if (shard.isResharding || merge.isRetired) return 0;
    if (role === "absorb" && childCopy?.progress.ticket !== ticket) return 0;
    shard.merge = { ...merge, pending: { role, halvings, placement, child } };
    return 1;
  },
};

function writeSideRecord(writer: FieldWriter, record: SideRecord): void {
  writer.u8(SIDE_TYPES.indexOf(record.type));
  if (record.type === "lock") writeLockRecord(writer, record);
  else if (record.type === "wait") writeWaitRecord(writer, record);
  else if (record.type === "script") for (const text of [record.name, record.source]) writer.latin1(text);
  else for (const number of [record.era, record.lastToken]) writer.varint(number);
}

function readSideRecord(reader: FieldReader): SideRecord {
  const type = SIDE_TYPES[reader.u8()] ?? reader.fail("unknown record in the copy of a shard");
  if (type === "script") return { type, name: reader.latin1(), source: reader.latin1(SCRIPT_BYTES_MAX) };
  if (type === "tokens") return { type, era: reader.varint(), lastToken: reader.varint() };
  return reader.reading(() => (type === "lock" ? readLockRecord(reader) : readWaitRecord(reader)));
}

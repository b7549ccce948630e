/**
 * The log operations of a merge. This file must export nothing else. All of them need `STORED_SINCE.shardMerges`, and none can be part
 * of a transaction.
 */
import { type FieldReader, type FieldWriter, readList } from "../../../foundation/base/field-codec.ts";
import { shardId } from "../../../foundation/base/ids.ts";
import { SCRIPT_BYTES_MAX } from "../../../foundation/base/limits.ts";
import { readWaitRecord, writeWaitRecord } from "../blocking/wait-codec.ts";
import { readRecords, writeRecords } from "../changes/record-codec.ts";
import { NO_EVENTS } from "../effects/key-events.ts";
import { BY_VALUE } from "../effects/replication.ts";
import { neverGrows } from "../growth.ts";
import { readLeaseRecord, writeLeaseRecord } from "../locks/lease-records.ts";
import { readLockRecord, writeLockRecord } from "../locks/lock-records.ts";
import type { LogOpSpec } from "../log-op-spec.ts";
import { readPlacement, type ShardPlacement, writePlacement } from "../placement/shard-placement.ts";
import { readAbsenceRecord, writeAbsenceRecord } from "../transactions/absence-marks.ts";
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
 * Registers the leader of the child as the only sender that may fill the parent's copy. The reply is null if the parent has
 * absorbed the child or is about to, and 0 if the parent is not ready. Otherwise it is the sender's ticket, followed by the
 * fields of the copy's position if there is one.
 */
export interface BeginCopyOp {
  readonly type: "begin-copy";
  /** The halving that the copy is for. */
  readonly halvings: number;
  readonly mapVersion: number;
  /** The placement of the parent before the merge. */
  readonly placement: ShardPlacement;
  /** Whether to continue the copy of an earlier sender. Otherwise that copy is discarded. */
  readonly resumes: boolean;
}

/**
 * Adds a batch to the copy. The reply is 1 if the batch has been applied, now or by an earlier attempt, and 0 if the sender must
 * begin again.
 */
export interface CopyBatchOp extends CopyBatch {
  readonly type: "copy-batch";
  readonly ticket: number;
  /** The number of the batch, counted from 0 for each ticket. */
  readonly number: number;
  /** The position of the copy after this batch, or null if the batch is not the last one of its step. */
  readonly position: CopyPosition | null;
}

/** Discards the copy. The parent's leader proposes it when the merge is paused or cancelled. The reply is null. */
export interface DiscardCopyOp {
  readonly type: "discard-copy";
  readonly ticket: number;
}

/**
 * Tells a child to retire, or a parent to absorb its copy. That happens at the end of the first entry after which no transaction
 * holds keys, which is usually this entry. Until then the shard prepares no further transaction. The reply is 1 on success, and 0
 * if the shard is not ready or the copy no longer belongs to `ticket`.
 */
export interface MergeOp extends MergeOrder {
  readonly type: "merge";
  /** The ticket of the copy's sender. It is checked only for the role `absorb`. */
  readonly ticket: number;
}

const BEGIN_COPY = 164;
const COPY_BATCH = 165;
const DISCARD_COPY = 166;
const MERGE = 167;

/**
 * The creation revisions of copied keys begin this far above the parent's revision, so that the two ranges do not overlap. If the
 * parent uses up half of the gap during the copy, the copy begins again.
 */
const REVISION_GAP = 2 ** 26;
/** The index of a type in this list is its encoding, so new types must be added at the end. */
const SIDE_TYPES = ["tokens", "lock", "wait", "script", "absence", "lease"] as const;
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
    // The parent needs a fence from now on. Some routers may already use the merged layout, and would otherwise write the child's
    // keys here too early.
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
  else if (record.type === "lease") writeLeaseRecord(writer, record);
  else if (record.type === "wait") writeWaitRecord(writer, record);
  else if (record.type === "absence") writeAbsenceRecord(writer, record);
  else if (record.type === "script") for (const text of [record.name, record.source]) writer.latin1(text);
  else for (const number of [record.era, record.lastToken]) writer.varint(number);
}

function readSideRecord(reader: FieldReader): SideRecord {
  const type = SIDE_TYPES[reader.u8()] ?? reader.fail("unknown record in the copy of a shard");
  if (type === "script") return { type, name: reader.latin1(), source: reader.latin1(SCRIPT_BYTES_MAX) };
  if (type === "absence") return readAbsenceRecord(reader);
  if (type === "lease") return readLeaseRecord(reader);
  if (type === "tokens") return { type, era: reader.varint(), lastToken: reader.varint() };
  return reader.reading(() => (type === "lock" ? readLockRecord(reader) : readWaitRecord(reader)));
}

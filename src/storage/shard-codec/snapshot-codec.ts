/**
 * The encoding of a shard's snapshot, in chunks: CRC-32 of all that follows, sequence, count, records. Each
 * chunk is checked on its own before its contents are used.
 */

import { unreachable } from "../../foundation/base/assert.ts";
import { NAME_BYTES_MAX } from "../../foundation/base/databases.ts";
import { readKeys, writeKeys } from "../../foundation/base/field-codec.ts";
import type { ShardId } from "../../foundation/base/ids.ts";
import { SCRIPT_BYTES_MAX } from "../../foundation/base/limits.ts";
import { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import type { ByteWriter } from "../../foundation/encoding/byte-writer.ts";
import { crc32 } from "../../foundation/encoding/crc32.ts";
import { readShardId } from "../../foundation/encoding/id-codec.ts";
import { WireError } from "../../foundation/encoding/wire-error.ts";
import { readWaitRecord, writeWaitRecord } from "../../storage/shard/blocking/wait-codec.ts";
import { readLockRecord, writeLockRecord } from "../../storage/shard/locks/lock-records.ts";
import {
  readCopyProgress,
  readMergeState,
  writeCopyProgress,
  writeMergeState,
} from "../../storage/shard/merge/merge-state.ts";
import { readPlacement, writePlacement } from "../../storage/shard/placement/shard-placement.ts";
import { decodeReply, encodeReply } from "../../storage/shard/reply-codec.ts";
import type {
  SnapshotChunk,
  SnapshotEntry,
  SnapshotMore,
  SnapshotRecord,
} from "../../storage/shard/snapshot/snapshot-record.ts";
import { readSplitState, writeSplitState } from "../../storage/shard/split/split-state.ts";
import { stageOp } from "../../storage/shard/transactions/stage-op.ts";
import type { DecisionRecord, KeyLockRecord } from "../../storage/shard/transactions/transaction-records.ts";
import { kindOf, kindOfTag } from "../../storage/store/value-table.ts";
import { readLeaseRecord, writeLeaseRecord } from "../shard/locks/lease-records.ts";
import { readAbsenceRecord, writeAbsenceRecord } from "../shard/transactions/absence-marks.ts";
import { decodeClockMarks, encodeClockMarks } from "./clock-marks-codec.ts";
import { decodeSessionOp, encodeSessionOp } from "./log-op-codec.ts";

const HEADER = 1;
const SESSION = 2;
const REPLY = 3;
const END = 6;
const MORE = 7;
const CLAIM = 64;
const DECISION = 65;
const WAIT = 66;
const STAGED = 67;
const NARROW_CLAIM = 68;
const BATCH_DECISION = 69;
const CLOCK = 90;
/** In front of an entry that has one. */
const MOMENT = 91;
const BLOCK = 92;
const RECORDING = 100;
const PLACEMENT = 150;
const SPLITS = 160;
const SPLIT_SESSION = 161;
const MERGES = 170;
const CHILD_COPY = 171;
const ABSENCE = 190;
const LOCK = 80;
const TOKENS = 81;
const LEASE = 82;
const SCRIPT = 120;
const LIBRARY = 121;
const PINNED_SCRIPT = 122;
// All others belong to entries, by the kinds of their values.

const CRC_BYTES = 4;
/** A tag, a sequence and a tag. */
const RECORD_BYTES_MIN = 3;

/** Makes `chunk` the only contents of `writer`. */
export function encodeSnapshotChunk(writer: ByteWriter, chunk: SnapshotChunk): void {
  writer.reset();
  writer.u32(0);
  writer.varint(chunk.sequence);
  writer.varint(chunk.records.length);
  for (const record of chunk.records) encodeRecord(writer, record);
  writer.patchU32(0, crc32(writer.view(), CRC_BYTES));
}

/** Throws `WireError` if the chunk is damaged. Key blocks are views of `bytes`; nothing else is. */
export function decodeSnapshotChunk(bytes: Uint8Array): SnapshotChunk {
  const reader = new ByteReader(bytes);
  const expected = reader.u32();
  if (crc32(bytes, CRC_BYTES) !== expected) throw new WireError("checksum does not match", 0);
  const sequence = reader.varint();
  const count = reader.count(RECORD_BYTES_MIN);
  const records: SnapshotRecord[] = [];
  for (let done = 0; done < count; done++) records.push(decodeRecord(reader));
  reader.expectEnd();
  return { sequence, records };
}

/** Appends one record to `writer`. */
export function encodeRecord(writer: ByteWriter, record: SnapshotRecord): void {
  switch (record.type) {
    case "header":
      writer.u8(HEADER);
      writer.varint(record.appliedIndex);
      writer.varint(record.revision);
      writer.f64(record.machineTimeMs);
      writer.varint(record.lastSessionId);
      return;
    case "clock":
      writer.u8(CLOCK);
      encodeClockMarks(writer, record.marks);
      return;
    case "placement":
      writer.u8(PLACEMENT);
      writePlacement(writer, record.placement);
      return;
    case "splits":
      writer.u8(SPLITS);
      writeSplitState(writer, record.state);
      return;
    case "merges":
      writer.u8(MERGES);
      writeMergeState(writer, record.state);
      return;
    case "child-copy":
      writer.u8(CHILD_COPY);
      writeCopyProgress(writer, record.progress);
      return;
    case "absence":
      writer.u8(ABSENCE);
      writeAbsenceRecord(writer, record);
      return;
    case "recording":
      writer.u8(RECORDING);
      writer.f64(record.untilMs);
      return;
    case "session":
      writer.u8(record.layoutVersion === undefined ? SESSION : SPLIT_SESSION);
      writer.varint(record.id);
      writer.nodeId(record.node);
      writer.hex64(record.boot);
      writer.varint(record.lowWater);
      writer.varint(record.lastUsedIndex);
      if (record.layoutVersion !== undefined) writer.varint(record.layoutVersion);
      return;
    case "reply":
      writer.u8(REPLY);
      writer.varint(record.sequence);
      encodeReply(writer, record.reply);
      return;
    case "claim":
      writer.u8(record.foundKeys === undefined ? CLAIM : NARROW_CLAIM);
      encodeClaim(writer, record);
      if (record.foundKeys !== undefined) writeKeys(writer, record.foundKeys);
      return;
    case "staged":
      writer.u8(STAGED);
      stageOp.write(writer, record.command);
      writer.f64(record.untilMs);
      return;
    case "decision":
      writer.u8(record.isBatch ? BATCH_DECISION : DECISION);
      writer.varint(record.session);
      writer.varint(record.sequence);
      writer.f64(record.sinceMs);
      writer.varint(record.participants.length);
      for (const shard of record.participants) writer.varint(shard);
      return;
    case "wait":
      writer.u8(WAIT);
      writeWaitRecord(writer, record);
      return;
    case "lock":
      writer.u8(LOCK);
      writeLockRecord(writer, record);
      return;
    case "lease":
      writer.u8(LEASE);
      writeLeaseRecord(writer, record);
      return;
    case "tokens":
      writer.u8(TOKENS);
      writer.varint(record.era);
      writer.varint(record.lastToken);
      return;
    case "script":
      writer.u8(record.isPinned ? PINNED_SCRIPT : SCRIPT);
      writer.latin1(record.name);
      writer.latin1(record.source);
      return;
    case "library":
      writer.u8(LIBRARY);
      writer.latin1(record.source);
      return;
    case "entry":
      encodeEntry(writer, record);
      return;
    case "more": {
      const kind = kindOf(record.value);
      writer.u8(MORE);
      writer.u8(kind.tags[0]);
      kind.write(writer, record.value);
      return;
    }
    case "block":
      writer.u8(BLOCK);
      writer.varint(record.keys);
      writer.varint(record.totalKeys);
      writer.bytes(record.bytes);
      return;
    case "end":
      writer.u8(END);
      writer.varint(record.sessions);
      writer.varint(record.entries);
      return;
    default:
      unreachable(record);
  }
}

function decodeRecord(reader: ByteReader): SnapshotRecord {
  const tag = reader.u8();
  switch (tag) {
    case HEADER:
      return {
        type: "header",
        appliedIndex: reader.varint(),
        revision: reader.varint(),
        machineTimeMs: readTime(reader),
        lastSessionId: reader.varint(),
      };
    case CLOCK:
      return { type: "clock", marks: decodeClockMarks(reader) };
    case PLACEMENT:
      return { type: "placement", placement: readPlacement(reader) };
    case ABSENCE:
      return readAbsenceRecord(reader);
    case RECORDING:
      return { type: "recording", untilMs: readTime(reader) };
    case MOMENT: {
      const momentMs = reader.varint();
      return Object.assign(decodeEntry(reader, reader.u8()), { momentMs });
    }
    case SPLITS:
      return { type: "splits", state: readSplitState(reader) };
    case MERGES:
      return { type: "merges", state: readMergeState(reader) };
    case CHILD_COPY:
      return { type: "child-copy", progress: readCopyProgress(reader) };
    case SESSION:
    case SPLIT_SESSION:
      return {
        type: "session",
        id: reader.varint(),
        node: reader.nodeId(),
        boot: reader.bootNonce(),
        lowWater: reader.varint(),
        lastUsedIndex: reader.varint(),
        ...(tag === SESSION ? {} : { layoutVersion: reader.varint() }),
      };
    case REPLY:
      return { type: "reply", sequence: reader.varint(), reply: decodeReply(reader) };
    case SCRIPT:
      return { type: "script", name: reader.latin1(), source: reader.latin1(SCRIPT_BYTES_MAX) };
    case PINNED_SCRIPT:
      return {
        type: "script",
        name: reader.latin1(),
        source: reader.latin1(SCRIPT_BYTES_MAX),
        isPinned: true,
      };
    case LIBRARY:
      return { type: "library", source: reader.latin1(SCRIPT_BYTES_MAX) };
    case MORE:
      return decodeMore(reader);
    case BLOCK:
      return { type: "block", keys: reader.varint(), totalKeys: reader.varint(), bytes: reader.bytes() };
    case CLAIM:
      return decodeClaim(reader);
    case NARROW_CLAIM:
      return { ...decodeClaim(reader), foundKeys: readKeys(reader) };
    case STAGED:
      return { type: "staged", command: stageOp.read(reader, reader.u8()), untilMs: readTime(reader) };
    case DECISION:
      return decodeDecision(reader);
    case BATCH_DECISION:
      return { ...decodeDecision(reader), isBatch: true };
    case WAIT:
      return readWaitRecord(reader);
    case LOCK:
      return readLockRecord(reader);
    case LEASE:
      return readLeaseRecord(reader);
    case TOKENS:
      return { type: "tokens", era: reader.varint(), lastToken: reader.varint() };
    case END:
      return { type: "end", sessions: reader.varint(), entries: reader.varint() };
    default:
      return decodeEntry(reader, tag);
  }
}

function encodeClaim(
  writer: ByteWriter,
  { heldSinceMs, isPredicted, isSettled, ...sent }: KeyLockRecord,
): void {
  encodeSessionOp(writer, { ...sent, lowWater: 0 });
  writer.bool(isSettled);
  writer.bool(isPredicted);
  writer.bool(heldSinceMs !== null);
  if (heldSinceMs !== null) writer.f64(heldSinceMs);
}

function decodeClaim(reader: ByteReader): KeyLockRecord {
  const { session, sequence, command } = decodeSessionOp(reader);
  const isSettled = reader.bool();
  return {
    type: "claim",
    session,
    sequence,
    command,
    isSettled,
    isPredicted: reader.bool(),
    heldSinceMs: reader.bool() ? readTime(reader) : null,
  };
}

function decodeDecision(reader: ByteReader): DecisionRecord {
  const session = reader.varint();
  const sequence = reader.varint();
  const sinceMs = readTime(reader);
  const participants: ShardId[] = [];
  for (let left = reader.count(1); left > 0; left--) participants.push(readShardId(reader));
  return { type: "decision", session, sequence, sinceMs, participants };
}

function encodeEntry(writer: ByteWriter, record: SnapshotEntry): void {
  const kind = kindOf(record.value);
  const [lasting, expiring] = kind.tags;
  if (record.momentMs !== undefined) {
    writer.u8(MOMENT);
    writer.varint(record.momentMs);
  }
  writer.u8(record.expiresAtMs === null ? lasting : expiring);
  writer.latin1(record.key);
  kind.write(writer, record.value);
  writer.varint(record.version);
  writer.varint(record.createdRevision);
  if (record.expiresAtMs !== null) writer.f64(record.expiresAtMs);
}

function decodeEntry(reader: ByteReader, tag: number): SnapshotEntry {
  const kind = kindOfTag(tag);
  if (kind === undefined) throw new WireError(`snapshot record with unknown tag ${tag}`, reader.offset - 1);
  return {
    type: "entry",
    key: reader.latin1(NAME_BYTES_MAX),
    value: kind.read(reader),
    version: reader.varint(),
    createdRevision: reader.varint(),
    expiresAtMs: tag === kind.tags[1] ? readTime(reader) : null,
  };
}

function decodeMore(reader: ByteReader): SnapshotMore {
  const value = kindOfTag(reader.u8())?.read(reader);
  if (value === undefined || typeof value === "string") {
    throw new WireError("continuation record for a value that is not a collection", reader.offset);
  }
  return { type: "more", value };
}

function readTime(reader: ByteReader): number {
  const time = reader.f64();
  if (!Number.isFinite(time)) throw new WireError("invalid timestamp", reader.offset - 8);
  return time;
}

/** The frames that a shard sends: the changes of one log entry, or a slice of a snapshot. @see docs/reference/change-format.md */
import { readList } from "../../../foundation/base/field-codec.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import type { ByteReader } from "../../../foundation/encoding/byte-reader.ts";
import type { ByteWriter } from "../../../foundation/encoding/byte-writer.ts";
import type { ChangeRecord } from "../../../storage/shard/changes/change-record.ts";
import { readRecords, writeRecords } from "../../../storage/shard/changes/record-codec.ts";
import {
  readShard,
  readTransactionId,
  type TransactionId,
  writeTransactionId,
} from "../../../storage/shard/transactions/transaction-id.ts";
import { beginFrame, endFrame, FRAME_KINDS, openFrame } from "./change-frame.ts";

/** A point in the history of a shard. */
export interface Mark {
  /** A log index. */
  readonly sequence: number;
  /** 32 bits that differ between histories which reach the same index, as after a forced recovery. */
  readonly check: number;
}

const ROLES = ["commit", "part", "prepare"] as const;

/** The role of a group in a cross-shard transaction. A `prepare` has no records: it shows when the part took its locks. */
export interface TransactionTag {
  readonly role: (typeof ROLES)[number];
  readonly id: TransactionId;
  /** For a `commit`, the other shards of the transaction. */
  readonly participants: readonly ShardId[];
}

/** The records of one command, script or transaction on one shard. */
export interface RecordGroup {
  readonly tag: TransactionTag | null;
  readonly records: readonly ChangeRecord[];
}

export interface EntryHead extends Mark {
  readonly shard: ShardId;
  /** The leader's time, in milliseconds since 1970. */
  readonly timeMs: number;
}

export interface EntryFrame extends EntryHead {
  readonly groups: readonly RecordGroup[];
  /** The size of the encoded frame. */
  readonly bytes: number;
}

/** Starts a group. Its records and their end follow. */
export function writeGroupTag(writer: ByteWriter, tag: TransactionTag | null): void {
  writer.u8(tag === null ? 0 : ROLES.indexOf(tag.role) + 1);
  if (tag === null) return;
  writeTransactionId(writer, tag.id);
  writer.varint(tag.participants.length);
  for (const shard of tag.participants) writer.varint(shard);
}

/** Starts a frame of `kind`, which groups follow. Returns its offset for `endFrame`. */
export function beginEntryFrame(writer: ByteWriter, kind: number, head: EntryHead): number {
  const start = beginFrame(writer, kind);
  writer.varint(head.shard);
  writer.varint(head.sequence);
  writer.u32(head.check);
  writer.varint(head.timeMs);
  return start;
}

export function writeEntryFrame(
  writer: ByteWriter,
  kind: number,
  head: EntryHead,
  groups: readonly RecordGroup[],
): void {
  const start = beginEntryFrame(writer, kind, head);
  for (const { tag, records } of groups) {
    writeGroupTag(writer, tag);
    writeRecords(writer, records);
  }
  endFrame(writer, start);
}

/** Throws `WireError` unless `frame` is an intact frame of `expectedKind`. */
export function readEntryFrame(frame: Uint8Array, expectedKind: number = FRAME_KINDS.entry): EntryFrame {
  const { kind, reader } = openFrame(frame);
  if (kind !== expectedKind) reader.fail(`unexpected change frame of kind ${kind}`);
  const shard = readShard(reader);
  const sequence = reader.varint();
  const check = reader.u32();
  const timeMs = reader.varint();
  const groups: RecordGroup[] = [];
  while (reader.remaining > 0)
    groups.push({ tag: readGroupTag(reader), records: readRecords(reader, shard, sequence) });
  return { shard, sequence, check, timeMs, groups, bytes: frame.length };
}

function readGroupTag(reader: ByteReader): TransactionTag | null {
  const code = reader.u8();
  if (code === 0) return null;
  const role = ROLES[code - 1] ?? reader.fail(`group with unknown role ${code}`);
  return { role, id: readTransactionId(reader), participants: readList(reader, 1, readShard) };
}

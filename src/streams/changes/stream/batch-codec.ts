/** A batch as one checksummed frame, optionally compressed, for files and buckets. @see docs/reference/change-format.md */

import { readList } from "../../../foundation/base/field-codec.ts";
import type { ByteReader } from "../../../foundation/encoding/byte-reader.ts";
import { ByteWriter } from "../../../foundation/encoding/byte-writer.ts";
import type { ChangeRecord } from "../../../storage/shard/changes/change-record.ts";
import {
  END_OF_RECORDS,
  readRecords,
  recordParts,
  writeRecord,
  writeRecords,
} from "../../../storage/shard/changes/record-codec.ts";
import { readShard } from "../../../storage/shard/transactions/transaction-id.ts";
import { plainBytesOf } from "../../../storage/store/value-table.ts";
import {
  beginFrame,
  collectFrame,
  compressFrame,
  endFrame,
  FRAME_KINDS,
  openFrame,
} from "../format/change-frame.ts";
import { PART_BYTES } from "./large-entry.ts";
import { formatPosition, parsePosition } from "./position.ts";
import type { StreamBatch, StreamEvent } from "./stream-batch.ts";

const EVENT_TYPES = ["commit", "snapshot-begin", "snapshot", "snapshot-end", "gap"] as const;
const GAP_REASONS = ["start", "compacted", "forked"] as const;
/** The compressor works in one turn, and never frees the WebAssembly memory that its largest input needed. */
const COMPRESSED_BYTES_MAX = 40 * 1024 * 1024;

export function encodeBatch(batch: StreamBatch, compresses = false): Uint8Array {
  const writer = new ByteWriter();
  const start = beginBatch(writer, batch);
  for (const event of batch.events) {
    writeEventHead(writer, event);
    if ("records" in event) writeRuns(writer, event.records);
  }
  endFrame(writer, start);
  return compresses && writer.length <= COMPRESSED_BYTES_MAX ? compressFrame(writer.view()) : writer.take();
}

/** Whether the values of `batch` are too large to be encoded in one turn. */
export function isLargeBatch({ events }: StreamBatch): boolean {
  let bytes = 0;
  for (const event of events)
    if (event.type === "commit")
      for (const record of event.records) if (record.type === "set") bytes += plainBytesOf(record.value);
  return bytes > COMPRESSED_BYTES_MAX;
}

/** As {@link encodeBatch}, uncompressed and in pieces. Large values are continued by `more` records, as in a snapshot. */
export function encodeLargeBatch(batch: StreamBatch, pause: () => Promise<void>): Promise<Uint8Array[]> {
  return collectFrame(piecesOf(batch), pause);
}

function* piecesOf(batch: StreamBatch): Generator<Uint8Array, void> {
  const writer = new ByteWriter();
  beginBatch(writer, batch);
  for (const event of batch.events) {
    writeEventHead(writer, event);
    if (!("records" in event)) continue;
    // Each record is a run of its own.
    writer.varint(event.records.length);
    for (const record of event.records) {
      writer.varint(record.shard);
      writer.varint(record.sequence);
      for (const part of recordParts(record, PART_BYTES)) {
        writeRecord(writer, part);
        if (writer.length < PART_BYTES) continue;
        yield writer.copy();
        writer.reset();
      }
      writer.u8(END_OF_RECORDS);
    }
  }
  yield writer.copy();
}

function beginBatch(writer: ByteWriter, { events, position, cut, asOfMs }: StreamBatch): number {
  const start = beginFrame(writer, FRAME_KINDS.batch);
  writer.latin1(formatPosition(position));
  writer.varint(cut);
  writer.f64(asOfMs);
  writer.varint(events.length);
  return start;
}

/** Decodes one whole frame, as `FrameSplitter` returns them. Throws `WireError` if it is damaged. */
export function decodeBatch(frame: Uint8Array): StreamBatch {
  const { kind, reader } = openFrame(frame);
  if (kind !== FRAME_KINDS.batch) reader.fail(`unexpected change frame of kind ${kind}`);
  const position = parsePosition(reader.latin1());
  const cut = reader.varint();
  const asOfMs = reader.f64();
  const events = readList(reader, 2, () => readEvent(reader));
  reader.expectEnd();
  return { events, position, cut, asOfMs };
}

function writeEventHead(writer: ByteWriter, event: StreamEvent): void {
  writer.u8(EVENT_TYPES.indexOf(event.type));
  if (event.type === "commit") writer.latin1(event.transaction ?? "");
  else writer.varint(event.shard);
  if ("timeMs" in event) writer.varint(event.timeMs);
  if ("reason" in event) writer.u8(GAP_REASONS.indexOf(event.reason));
}

function readEvent(reader: ByteReader): StreamEvent {
  const type = EVENT_TYPES[reader.u8()] ?? reader.fail("event of unknown type");
  if (type === "commit")
    return { type, transaction: reader.latin1() || null, timeMs: reader.varint(), records: readRuns(reader) };
  const shard = readShard(reader);
  if (type === "snapshot") return { type, shard, records: readRuns(reader) };
  if (type === "snapshot-end") return { type, shard };
  return {
    type,
    shard,
    timeMs: reader.varint(),
    reason: GAP_REASONS[reader.u8()] ?? reader.fail("unknown reason of a gap"),
  };
}

/** Consecutive records of the same origin form a run. */
function writeRuns(writer: ByteWriter, records: readonly ChangeRecord[]): void {
  const runs: ChangeRecord[][] = [];
  for (const record of records) {
    const run = runs.at(-1);
    if (run?.[0]?.shard === record.shard && run[0].sequence === record.sequence) run.push(record);
    else runs.push([record]);
  }
  writer.varint(runs.length);
  for (const run of runs) {
    const { shard, sequence } = run[0] as ChangeRecord;
    writer.varint(shard);
    writer.varint(sequence);
    writeRecords(writer, run);
  }
}

function readRuns(reader: ByteReader): ChangeRecord[] {
  const runs = readList(reader, 3, () => readRecords(reader, readShard(reader), reader.varint()));
  // `flat` costs more than decoding the records.
  const records: ChangeRecord[] = [];
  for (const run of runs) for (const record of run) records.push(record);
  return records;
}

/** The encoding of change records. A list of records ends with a zero byte. @see docs/reference/change-format.md */

import { unreachable } from "../../../foundation/base/assert.ts";
import { NAME_BYTES_MAX } from "../../../foundation/base/databases.ts";
import {
  type FieldReader,
  type FieldWriter,
  readDatabase,
  readList,
} from "../../../foundation/base/field-codec.ts";
import { SHARDS_MAX, type ShardId } from "../../../foundation/base/ids.ts";
import { isDoubled } from "../../../foundation/sharding/shard-tree.ts";
import {
  collectionKindOf,
  kindOf,
  kindOfTag,
  plainBytesOf,
  type StoredValue,
} from "../../store/value-table.ts";
import type { SetSpans } from "../observers/shard-observer.ts";
import { readPlacement, writePlacement } from "../placement/shard-placement.ts";
import { type ChangeRecord, DELETE_REASONS } from "./change-record.ts";

export const END_OF_RECORDS = 0;
const SET = 1;
const MORE = 2;
const COMMAND = 3;
const EXPIRE = 4;
const DELETE = 5;
const CLEAR = 6;
const LIBRARIES = 7;
const REDIS = 8;
const PLACEMENT = 20;
const SPLIT = 21;
const MERGE = 22;

const STRING_TAG = kindOf("").tags[0];

type WithoutOrigin<Each> = Each extends unknown ? Omit<Each, "shard" | "sequence"> : never;
/** A record as it is encoded. Its frame gives the origin. */
export type RecordBody = WithoutOrigin<ChangeRecord>;

export function writeRecord(writer: FieldWriter, record: RecordBody): void {
  switch (record.type) {
    case "set":
      writeKeyState(writer, SET, record);
      writeStored(writer, record.value);
      return;
    case "more":
      writer.u8(MORE);
      writer.latin1(record.key);
      writeStored(writer, record.value);
      return;
    case "command":
      writeKeyState(writer, COMMAND, record);
      writer.varint(record.atMs);
      writer.varint(record.commands.length);
      for (const args of record.commands) writeStrings(writer, args);
      return;
    case "expire":
      writeKeyState(writer, EXPIRE, record);
      return;
    case "delete":
      writer.u8(DELETE);
      writer.latin1(record.key);
      writer.u8(DELETE_REASONS.indexOf(record.reason));
      return;
    case "clear":
      writer.u8(CLEAR);
      writer.bool(record.database !== null);
      if (record.database !== null) writer.u8(record.database);
      writer.bool(record.keys !== null);
      if (record.keys !== null) writeStrings(writer, record.keys);
      return;
    case "libraries":
      writer.u8(LIBRARIES);
      writeStrings(writer, record.sources);
      return;
    case "placement":
      writer.u8(PLACEMENT);
      writePlacement(writer, record.placement);
      return;
    case "split":
      writer.u8(SPLIT);
      writer.varint(record.formerCount);
      writePlacement(writer, record.placement);
      return;
    case "merge":
      writer.u8(MERGE);
      writer.varint(record.childSequence);
      writePlacement(writer, record.placement);
      return;
    case "redis":
      writer.u8(REDIS);
      writer.varint(record.covers);
      writer.varint(record.commands.length);
      for (const { database, args } of record.commands) {
        writer.u8(database);
        writeStrings(writer, args);
      }
      return;
    default:
      unreachable(record);
  }
}

/** Writes the same bytes as {@link writeRecord} for a `set` of a string, straight from the log entry that `view` is on. */
export function writeEncodedSet(
  writer: FieldWriter & { span(view: DataView, start: number, length: number): void },
  set: SetSpans,
  view: DataView,
  version: number,
  expiresAtMs: number,
): void {
  writer.u8(SET);
  writer.span(view, set.keyStart, set.keyBytes);
  writer.varint(version);
  writer.varint(expiresAtMs);
  writer.u8(STRING_TAG);
  writer.span(view, set.valueStart, set.valueBytes);
}

/** Writes `records` and the end of the list. */
export function writeRecords(writer: FieldWriter, records: readonly RecordBody[]): void {
  for (const record of records) writeRecord(writer, record);
  writer.u8(END_OF_RECORDS);
}

/** Reads a list of records up to its end. Throws `WireError`. */
export function readRecords(reader: FieldReader, shard: ShardId, sequence: number): ChangeRecord[] {
  let tag = reader.u8();
  if (tag === END_OF_RECORDS) return [];
  // Most lists have one record, and an array that grows takes space for seventeen.
  const records = [readRecord(reader, tag, shard, sequence)];
  for (tag = reader.u8(); tag !== END_OF_RECORDS; tag = reader.u8())
    records.push(readRecord(reader, tag, shard, sequence));
  return records;
}

function readRecord(reader: FieldReader, tag: number, shard: ShardId, sequence: number): ChangeRecord {
  if (tag > DELETE) return readKeyless(reader, tag, shard, sequence);
  const key = reader.latin1(NAME_BYTES_MAX);
  if (tag === DELETE) {
    const reason = DELETE_REASONS[reader.u8()] ?? reader.fail("unknown reason of a deletion");
    return { type: "delete", shard, sequence, key, reason };
  }
  if (tag === MORE) {
    const value = readStored(reader);
    if (typeof value === "string") return reader.fail("a string cannot be continued");
    return { type: "more", shard, sequence, key, value };
  }
  const version = reader.varint();
  const expiresAtMs = reader.varint();
  if (tag === SET)
    return { type: "set", shard, sequence, key, version, expiresAtMs, value: readStored(reader) };
  if (tag === EXPIRE) return { type: "expire", shard, sequence, key, version, expiresAtMs };
  const atMs = reader.varint();
  const commands = readList(reader, 1, () => readStrings(reader));
  return { type: "command", shard, sequence, key, version, expiresAtMs, atMs, commands };
}

function readKeyless(reader: FieldReader, tag: number, shard: ShardId, sequence: number): ChangeRecord {
  if (tag === LIBRARIES) return { type: "libraries", shard, sequence, sources: readStrings(reader) };
  if (tag === PLACEMENT) return { type: "placement", shard, sequence, placement: readPlacement(reader) };
  if (tag === SPLIT) {
    const [formerCount, placement] = [reader.varint(), readPlacement(reader)];
    const { foundingShards = 0, shardCount } = placement;
    const isGrowth =
      isDoubled(foundingShards, formerCount) && shard < formerCount && formerCount < shardCount;
    if (!isGrowth || placement.shard !== shard) reader.fail("invalid split of a shard");
    return { type: "split", shard, sequence, formerCount, placement };
  }
  if (tag === MERGE) {
    const [childSequence, placement] = [reader.varint(), readPlacement(reader)];
    if (placement.shard !== shard || 2 * placement.shardCount > SHARDS_MAX)
      reader.fail("invalid merge of shards");
    return { type: "merge", shard, sequence, childSequence, placement };
  }
  if (tag === CLEAR) {
    const database = reader.bool() ? readDatabase(reader) : null;
    return { type: "clear", shard, sequence, database, keys: reader.bool() ? readStrings(reader) : null };
  }
  if (tag !== REDIS) reader.fail(`change record with unknown tag ${tag}`);
  const covers = reader.varint();
  const commands = readList(reader, 2, () => ({ database: readDatabase(reader), args: readStrings(reader) }));
  return { type: "redis", shard, sequence, covers, commands };
}

function writeKeyState(
  writer: FieldWriter,
  tag: number,
  { key, version, expiresAtMs }: Extract<RecordBody, { version: number }>,
): void {
  writer.u8(tag);
  writer.latin1(key);
  writer.varint(version);
  writer.varint(expiresAtMs);
}

function writeStored(writer: FieldWriter, value: StoredValue): void {
  const kind = kindOf(value);
  writer.u8(kind.tags[0]);
  kind.write(writer, value);
}

function readStored(reader: FieldReader): StoredValue {
  const tag = reader.u8();
  return (kindOfTag(tag) ?? reader.fail(`value of unknown type ${tag}`)).read(reader);
}

function writeStrings(writer: FieldWriter, strings: readonly string[]): void {
  writer.varint(strings.length);
  for (const string of strings) writer.latin1(string);
}

function readStrings(reader: FieldReader): string[] {
  return readList(reader, 1, () => reader.latin1());
}

/** Yields `record`, or for a larger value a `set` and the `more` records that continue it, each of about `bytesMax`. */
export function* recordParts(record: RecordBody, bytesMax: number): Generator<RecordBody, void> {
  if (record.type !== "set" || typeof record.value === "string" || plainBytesOf(record.value) <= bytesMax) {
    yield record;
    return;
  }
  let isFirst = true;
  for (const value of collectionKindOf(record.value).split(record.value, bytesMax, true)) {
    yield isFirst ? { ...record, value } : { type: "more", key: record.key, value };
    isFirst = false;
  }
}

/** How far a consumer has come: one watermark for each shard of one cluster. @see docs/reference/change-format.md */
import { Buffer } from "node:buffer";
import { readList } from "../../base/field-codec.ts";
import { type ClusterId, SHARDS_MAX } from "../../base/ids.ts";
import { ByteReader } from "../../wire/byte-reader.ts";
import { ByteWriter } from "../../wire/byte-writer.ts";
import type { Mark } from "../../wire/changes/entry-frame.ts";
import { crc32 } from "../../wire/crc32.ts";
import { WireError } from "../../wire/wire-error.ts";

const POSITION_VERSION = 1;

/** What was delivered beyond a watermark. */
export interface Ahead extends Mark {
  /** Leading groups of the next entry. */
  readonly groups: number;
  /** Transactions whose parts were delivered early, with their commits. */
  readonly transactions: readonly string[];
}

/** Every entry up to this mark was delivered. The mark of `ahead` is the furthest entry of which something was. */
export interface Watermark extends Mark {
  readonly ahead: Ahead | null;
}

export interface Position {
  readonly cluster: ClusterId;
  /** Whether everything up to here contains each transaction wholly or not at all. */
  readonly isConsistent: boolean;
  /** By shard id, so the length names the layout. null: the shard needs a snapshot. */
  readonly shards: readonly (Watermark | null)[];
}

/** Whether `position` is consistent and includes everything up to the watermarks of `target`. */
export function reaches(position: Position, target: Position): boolean {
  if (!position.isConsistent || position.cluster !== target.cluster) return false;
  return target.shards.every((mark, shard) => {
    const own = position.shards[shard] ?? null;
    return mark === null || (own !== null && own.sequence >= (mark.ahead ?? mark).sequence);
  });
}

/** A position as URL-safe text with a checksum. */
export function formatPosition({ cluster, isConsistent, shards }: Position): string {
  const writer = new ByteWriter(256);
  writer.u8(POSITION_VERSION);
  writer.hex64(cluster);
  writer.bool(isConsistent);
  writer.varint(shards.length);
  for (const mark of shards) {
    writer.u8(mark === null ? 0 : mark.ahead === null ? 1 : 2);
    if (mark !== null) writeMark(writer, mark);
    if (mark?.ahead == null) continue;
    writeMark(writer, mark.ahead);
    writer.varint(mark.ahead.groups);
    writer.varint(mark.ahead.transactions.length);
    for (const name of mark.ahead.transactions) writer.latin1(name);
  }
  writer.u32(crc32(writer.view()));
  return Buffer.from(writer.view()).toString("base64url");
}

/** Throws `TypeError` unless `text` comes from {@link formatPosition}. */
export function parsePosition(text: string): Position {
  const bytes = Buffer.from(text, "base64url");
  try {
    const body = bytes.subarray(0, -4);
    if (new ByteReader(bytes.subarray(-4)).u32() !== crc32(body))
      throw new WireError("checksum does not match", 0);
    const reader = new ByteReader(body);
    const version = reader.u8();
    if (version !== POSITION_VERSION) reader.fail(`unknown format version ${version}`);
    const cluster = reader.clusterId();
    const isConsistent = reader.bool();
    const shards = Array.from({ length: reader.count(1, SHARDS_MAX) }, () => readWatermark(reader));
    reader.expectEnd();
    return { cluster, isConsistent, shards };
  } catch (cause) {
    if (!(cause instanceof WireError)) throw cause;
    throw new TypeError("invalid position of the change stream: it is damaged, or from a newer release", {
      cause,
    });
  }
}

function writeMark(writer: ByteWriter, { sequence, check }: Mark): void {
  writer.varint(sequence);
  writer.u32(check);
}

function readMark(reader: ByteReader): Mark {
  return { sequence: reader.varint(), check: reader.u32() };
}

function readWatermark(reader: ByteReader): Watermark | null {
  const form = reader.u8();
  if (form > 2) reader.fail(`watermark of unknown form ${form}`);
  if (form === 0) return null;
  const mark = readMark(reader);
  if (form === 1) return { ...mark, ahead: null };
  const ahead = { ...readMark(reader), groups: reader.varint() };
  return { ...mark, ahead: { ...ahead, transactions: readList(reader, 1, () => reader.latin1()) } };
}

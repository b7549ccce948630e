/** The position of a consumer: one watermark for each shard of one cluster. @see docs/reference/change-format.md */
import { Buffer } from "node:buffer";
import { readList } from "../../../foundation/base/field-codec.ts";
import { type ClusterId, SHARDS_MAX, shardId } from "../../../foundation/base/ids.ts";
import { ByteReader } from "../../../foundation/encoding/byte-reader.ts";
import { ByteWriter } from "../../../foundation/encoding/byte-writer.ts";
import { crc32 } from "../../../foundation/encoding/crc32.ts";
import { WireError } from "../../../foundation/encoding/wire-error.ts";
import { isDoubled, parentOf, rootCountOf } from "../../../foundation/sharding/shard-tree.ts";
import type { Mark } from "../format/entry-frame.ts";

const POSITION_VERSION = 1;

/** The groups and transaction parts that were delivered beyond a watermark. */
export interface Ahead extends Mark {
  /** The number of groups at the start of the next entry that were delivered. */
  readonly groups: number;
  /** Transactions whose parts were delivered early, with their commits. */
  readonly transactions: readonly string[];
}

/** The mark up to which every entry was delivered. The mark of `ahead` is the furthest partly delivered entry. */
export interface Watermark extends Mark {
  readonly ahead: Ahead | null;
}

/** Stands for a shard that has not split off yet at this position, or has merged. Its keys are those of an ancestor. */
export const INHERITED = "inherited";

/** The position of one shard, or null if the shard needs a snapshot. */
export type ShardPosition = Watermark | typeof INHERITED | null;

export interface Position {
  readonly cluster: ClusterId;
  /** Whether everything up to here contains each transaction wholly or not at all. */
  readonly isConsistent: boolean;
  /** The position of each shard, indexed by shard id. The length is the shard count of the layout. */
  readonly shards: readonly ShardPosition[];
}

/** The shard count of the layout that `shard` belongs to at this position. `shard` must not be inherited. */
export function shardCountAt(shards: readonly ShardPosition[], shard: number): number {
  let count = shards.length;
  while (2 * shard < count && shards[shard + count / 2] === INHERITED) count /= 2;
  return count;
}

/** Whether `shards` can result from splits of `founding` shards. */
export function descendsFrom(shards: readonly ShardPosition[], founding: number): boolean {
  if (!isDoubled(founding, shards.length)) return false;
  return shards.every((mark, shard) => {
    const parent = parentOf(shardId(shard), founding);
    if (parent === null) return mark !== INHERITED;
    const half = shard - parent;
    const elder = half > founding && 2 * parent < half ? parent + half / 2 : parent;
    return mark === INHERITED || shards[elder] !== INHERITED;
  });
}

/** Whether `position` is consistent and includes everything up to the watermarks of `target`. */
export function reaches(position: Position, target: Position): boolean {
  if (!position.isConsistent || position.cluster !== target.cluster) return false;
  return target.shards.every((mark, shard) => {
    if (mark === null || mark === INHERITED) return true;
    // A parent is below the sequences of its child before their split, and above them after their merge.
    const own = holderAt(position.shards, shard);
    return own !== null && own.sequence >= (mark.ahead ?? mark).sequence;
  });
}

/** The watermark of the shard that has the keys of `shard`. */
function holderAt(shards: readonly ShardPosition[], shard: number): Watermark | null {
  const mark = shards[shard];
  if (mark !== undefined && mark !== INHERITED) return mark;
  const parent = parentOf(shardId(shard), rootCountOf(shards.length));
  return parent === null ? null : holderAt(shards, parent);
}

/** A position as URL-safe text with a checksum. */
export function formatPosition({ cluster, isConsistent, shards }: Position): string {
  const writer = new ByteWriter(256);
  writer.u8(POSITION_VERSION);
  writer.hex64(cluster);
  writer.bool(isConsistent);
  writer.varint(shards.length);
  for (const mark of shards) {
    if (mark === null || mark === INHERITED) {
      writer.u8(mark === null ? 0 : 3);
      continue;
    }
    writer.u8(mark.ahead === null ? 1 : 2);
    writeMark(writer, mark);
    if (mark.ahead === null) continue;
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

function readWatermark(reader: ByteReader): ShardPosition {
  const form = reader.u8();
  if (form > 3) reader.fail(`watermark of unknown form ${form}`);
  if (form === 0) return null;
  if (form === 3) return INHERITED;
  const mark = readMark(reader);
  if (form === 1) return { ...mark, ahead: null };
  const ahead = { ...readMark(reader), groups: reader.varint() };
  return { ...mark, ahead: { ...ahead, transactions: readList(reader, 1, () => reader.latin1()) } };
}

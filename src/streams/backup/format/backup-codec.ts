/**
 * The format of a backup: the file that `crema backup` writes.
 *
 *   file    = header section* end            one section per shard, in order of shards
 *   section = begin block* shard-end
 *   header  = "CREMABAK", u16 format, u16 length, that many bytes, CRC-32C of all before it
 *   frame   = u8 type, u32 length, that many bytes, CRC-32C of all before it in this frame
 *
 * The header keeps this shape in all formats, so that an old program can recognise a newer file. Format 2 is a
 * file of another format that the command has encrypted: `buckets/backup-cipher.ts`. Format 3 adds blocks for eventual
 * keyspaces and for users and settings to format 1. A consistent cut has all its blocks in the first section.
 * Blocks are packed with LZ4 and numbered. The end of a section counts its blocks, and the end of the file
 * its sections. So a missing, doubled or swapped part is found. Checksums are made where the data leaves the
 * shard and checked where it is restored, so no change on the way stays unnoticed.
 */
// @public
import { Buffer } from "node:buffer";
import { crc32c } from "node:zlib";
import { databaseOf, NAME_BYTES_MAX } from "../../../foundation/base/databases.ts";
import { readKey } from "../../../foundation/base/field-codec.ts";
import type { ClusterId, ShardId } from "../../../foundation/base/ids.ts";
import { COMMAND_BYTES_MAX, VALUE_BYTES_MAX } from "../../../foundation/base/limits.ts";
import { ByteReader } from "../../../foundation/encoding/byte-reader.ts";
import { ByteWriter } from "../../../foundation/encoding/byte-writer.ts";
import { readShardId } from "../../../foundation/encoding/id-codec.ts";
import { lz4Compress, lz4Decompress } from "../../../foundation/encoding/lz4.ts";
import { WireError } from "../../../foundation/encoding/wire-error.ts";
import { kindOf, kindOfTag, plainBytesOf, type StoredValue } from "../../../storage/store/value-table.ts";

/** First bytes of every file. */
export const BACKUP_MAGIC = Buffer.from("CREMABAK", "latin1");
/** Keys and function libraries. */
export const BACKUP_FORMAT = 1;
/** A backup within an encrypted envelope. Here only its header is known. */
export const ENCRYPTED_BACKUP_FORMAT = 2;
/** Used only for a backup with `extra` blocks, so that earlier releases can read the others. */
export const EXTENDED_BACKUP_FORMAT = 3;

/**
 * A block is closed once it has this many unpacked bytes. The entry that crosses the limit is still part of
 * it.
 */
export const BLOCK_BYTES_AIM = 256 * 1024;
/** Bytes of an entry besides its key and value: kind, two lengths, time to live. */
const ENTRY_OVERHEAD_MAX = 32;
/** The largest member of a collection is as large as the request that made it. */
export const BLOCK_BYTES_MAX = BLOCK_BYTES_AIM + NAME_BYTES_MAX + COMMAND_BYTES_MAX + ENTRY_OVERHEAD_MAX;
/** LZ4 lengthens data that it cannot pack by 1/255, and a block has a header. */
const PAYLOAD_BYTES_MAX = Math.ceil(BLOCK_BYTES_MAX * 1.005) + 64;

export const CRC_BYTES = 4;
const TYPE_AND_LENGTH_BYTES = 5;
/** A frame without its payload. */
export const FRAME_OVERHEAD_BYTES = TYPE_AND_LENGTH_BYTES + CRC_BYTES;
/** The largest frame, and so the limit of an HTTP body that carries one. */
export const BACKUP_FRAME_BYTES_MAX = PAYLOAD_BYTES_MAX + FRAME_OVERHEAD_BYTES;
/** Magic, format and length: enough to know how long a header is. */
export const HEADER_START_BYTES = BACKUP_MAGIC.length + 4;

const BEGIN = 1;
const BLOCK = 2;
const SHARD_END = 3;
const END = 4;
// Type 5 is reserved.
const BLOCK_CONTINUED = 6;
/** Libraries of functions. Releases that know none refuse it instead of leaving them out. */
const BLOCK_OF_LIBRARIES = 7;
const EXTRA_BLOCKS = Object.freeze({ eventual: 8, settings: 9 });

const STRING = 1;
const STRING_EXPIRING = 2;
const COLLECTION = 3;
const COLLECTION_EXPIRING = 4;
/** Strings of other databases than 0: a release that does not know these would give their names to keys of database 0. */
const STRING_ELSEWHERE = 5;
const STRING_ELSEWHERE_EXPIRING = 6;
/** Kind, lengths of key and value, one byte of key. */
const ENTRY_BYTES_MIN = 4;

/** What the file is a backup of. */
export interface BackupHeader {
  readonly clusterId: ClusterId;
  readonly shardCount: number;
  /** Wall-clock milliseconds of the machine that ran `crema backup`, at its start. */
  readonly createdAtMs: number;
  /** Absent in format 1. */
  readonly hasExtras?: boolean;
}

/** The start of a shard's section: which state it holds. */
interface BackupBegin {
  readonly type: "begin";
  /**
   * The leader's cluster. A node that was restarted may have founded another cluster at the same address
   * meanwhile.
   */
  readonly clusterId: ClusterId;
  readonly shard: ShardId;
  /** Index of the last log entry that this state includes. */
  readonly appliedIndex: number;
  readonly revision: number;
  /** Wall-clock milliseconds of the shard's leader at that state. Times to live count from here. */
  readonly takenAtMs: number;
}

/** One key with its value, or with some members of a large collection. Keys and strings are binary strings. */
export interface BackupEntry {
  readonly key: string;
  readonly value: StoredValue;
  /** Members of the collection that came before these, in entries of their own. Left out: none. */
  readonly from?: number;
  /**
   * Milliseconds (at least 1) until the key expires, counted from the state of its section; null: it never
   * expires.
   */
  readonly remainingMs: number | null;
}

/** Some entries of a shard, still packed; or libraries of functions. */
export interface BackupBlock {
  readonly type: "block";
  readonly shard: ShardId;
  /** 0, 1, 2, ... within its section. */
  readonly sequence: number;
  /** Keys that begin in it. */
  readonly entries: number;
  /** It begins with more of the last key of the block before, so it must not be restored earlier. */
  readonly continues: boolean;
  /** It holds no keys, but libraries of functions, for `decodeBackupLibraries`. */
  readonly holdsLibraries: boolean;
  /** It holds no keys, but one frame of `backup/history/history-item.ts`. */
  readonly extra?: keyof typeof EXTRA_BLOCKS;
  /** For {@link decodeBackupEntries}. A view. */
  readonly packed: Uint8Array;
}

export interface BackupShardEnd {
  readonly type: "shard-end";
  readonly shard: ShardId;
  readonly blocks: number;
  readonly entries: number;
  /** Keys and values together. */
  readonly bytes: number;
}

export interface BackupEnd {
  readonly type: "end";
  readonly shards: number;
  readonly entries: number;
  readonly bytes: number;
}

export type BackupFrame = BackupBegin | BackupBlock | BackupShardEnd | BackupEnd;

/** The first bytes of a file. */
export function encodeBackupHeader({
  clusterId,
  shardCount,
  createdAtMs,
  hasExtras,
}: BackupHeader): Uint8Array {
  const body = new ByteWriter();
  body.hex64(clusterId);
  body.varint(shardCount);
  body.f64(createdAtMs);
  return encodeHeaderOf(hasExtras ? EXTENDED_BACKUP_FORMAT : BACKUP_FORMAT, body.view());
}

/** The header of any format, around its `body`. */
export function encodeHeaderOf(format: number, body: Uint8Array): Uint8Array {
  const writer = new ByteWriter();
  writer.raw(BACKUP_MAGIC);
  writer.u16(format);
  writer.u16(body.length);
  writer.raw(body);
  writer.u32(crc32c(writer.view()));
  return writer.copy();
}

/** Total length of a header that begins with `start`, which holds {@link HEADER_START_BYTES}. */
export function backupHeaderBytes(start: Uint8Array): number {
  return HEADER_START_BYTES + new ByteReader(start, HEADER_START_BYTES - 2).u16() + CRC_BYTES;
}

/**
 * The format of a complete header whose checksum has been checked. Nothing else of a newer format can be
 * read.
 */
export function checkedBackupFormat(bytes: Uint8Array): number {
  checkCrc(bytes);
  return new ByteReader(bytes, BACKUP_MAGIC.length).u16();
}

/** A whole header of {@link BACKUP_FORMAT} or {@link EXTENDED_BACKUP_FORMAT}. Throws `WireError`. */
export function decodeBackupHeader(bytes: Uint8Array): BackupHeader {
  const reader = new ByteReader(bytes, HEADER_START_BYTES, bytes.length - CRC_BYTES);
  const header = {
    clusterId: reader.clusterId(),
    shardCount: reader.varint(),
    createdAtMs: readTime(reader),
  };
  reader.expectEnd();
  return checkedBackupFormat(bytes) === EXTENDED_BACKUP_FORMAT ? { ...header, hasExtras: true } : header;
}

/** Total length of the frame that starts at `offset` of `bytes`; null if there are too few bytes to know. */
export function backupFrameBytes(bytes: Uint8Array, offset: number): number | null {
  if (bytes.length - offset < TYPE_AND_LENGTH_BYTES) return null;
  const length = new ByteReader(bytes, offset + 1).u32();
  if (length > PAYLOAD_BYTES_MAX) throw new WireError(`invalid frame length ${length}`, offset);
  return length + FRAME_OVERHEAD_BYTES;
}

export function encodeBackupBegin(begin: Omit<BackupBegin, "type">): Uint8Array {
  return frame(BEGIN, (writer) => {
    writer.hex64(begin.clusterId);
    writer.varint(begin.shard);
    writer.varint(begin.appliedIndex);
    writer.varint(begin.revision);
    writer.f64(begin.takenAtMs);
  });
}

/** `packed` as {@link BackupEntriesWriter} makes it. */
export function encodeBackupBlock(
  block: Omit<BackupBlock, "type" | "continues" | "holdsLibraries"> &
    Partial<Pick<BackupBlock, "continues" | "holdsLibraries">>,
): Uint8Array {
  const plain = block.extra === undefined ? BLOCK : EXTRA_BLOCKS[block.extra];
  const holding = block.holdsLibraries ? BLOCK_OF_LIBRARIES : plain;
  return frame(
    block.continues ? BLOCK_CONTINUED : holding,
    (writer) => {
      writer.varint(block.shard);
      writer.varint(block.sequence);
      writer.varint(block.entries);
      writer.raw(block.packed);
    },
    block.packed.length + 64,
  );
}

export function encodeBackupShardEnd(end: Omit<BackupShardEnd, "type">): Uint8Array {
  return frame(SHARD_END, (writer) => {
    writer.varint(end.shard);
    writer.varint(end.blocks);
    writer.varint(end.entries);
    writer.varint(end.bytes);
  });
}

export function encodeBackupEnd(end: Omit<BackupEnd, "type">): Uint8Array {
  return frame(END, (writer) => {
    writer.varint(end.shards);
    writer.varint(end.entries);
    writer.varint(end.bytes);
  });
}

/** Decodes one whole frame. Throws `WireError` if it is damaged. A block's `packed` is a view on `bytes`. */
export function decodeBackupFrame(bytes: Uint8Array): BackupFrame {
  if (bytes.length < FRAME_OVERHEAD_BYTES) throw new WireError("truncated backup frame", bytes.length);
  checkCrc(bytes);
  const reader = new ByteReader(bytes, 0, bytes.length - CRC_BYTES);
  const type = reader.u8();
  if (reader.u32() !== reader.remaining) throw new WireError("wrong backup frame length", 1);
  const decoded = decodePayload(type, reader);
  reader.expectEnd();
  return decoded;
}

function decodePayload(type: number, reader: ByteReader): BackupFrame {
  switch (type) {
    case BEGIN:
      return {
        type: "begin",
        clusterId: reader.clusterId(),
        shard: readShardId(reader),
        appliedIndex: reader.varint(),
        revision: reader.varint(),
        takenAtMs: readTime(reader),
      };
    case BLOCK:
    case BLOCK_CONTINUED:
    case BLOCK_OF_LIBRARIES:
    case EXTRA_BLOCKS.eventual:
    case EXTRA_BLOCKS.settings:
      return {
        type: "block",
        shard: readShardId(reader),
        sequence: reader.varint(),
        entries: reader.varint(),
        continues: type === BLOCK_CONTINUED,
        holdsLibraries: type === BLOCK_OF_LIBRARIES,
        ...(type === EXTRA_BLOCKS.eventual ? { extra: "eventual" } : {}),
        ...(type === EXTRA_BLOCKS.settings ? { extra: "settings" } : {}),
        packed: reader.raw(reader.remaining),
      };
    case SHARD_END:
      return {
        type: "shard-end",
        shard: readShardId(reader),
        blocks: reader.varint(),
        entries: reader.varint(),
        bytes: reader.varint(),
      };
    case END:
      return { type: "end", shards: reader.varint(), entries: reader.varint(), bytes: reader.varint() };
    default:
      throw new WireError(`unknown backup frame type ${type}`, 0);
  }
}

/** The entries of `block`. Throws `WireError` if they do not match what it announces. */
export function decodeBackupEntries(block: BackupBlock): readonly BackupEntry[] {
  const reader = new ByteReader(lz4Decompress(block.packed, BLOCK_BYTES_MAX));
  if (block.entries * ENTRY_BYTES_MIN > reader.remaining) {
    throw new WireError(`${block.entries} keys in a block of ${reader.remaining} bytes`, 0);
  }
  const entries: BackupEntry[] = [];
  let keys = 0;
  while (reader.remaining > 0) {
    const entry = readEntry(reader);
    if (entry.from === undefined) keys++;
    entries.push(entry);
  }
  if (keys !== block.entries) throw new WireError(`${keys} keys in a block of ${block.entries}`, 0);
  return entries;
}

/** Bytes of key and value, as a backup counts them. */
export function backupEntryBytes({ key, value }: BackupEntry): number {
  return key.length + plainBytesOf(value);
}

/** Collects the entries of one block after the other. */
export class BackupEntriesWriter {
  readonly #writer = new ByteWriter(BLOCK_BYTES_AIM);
  #count = 0;
  #continues = false;

  /** Keys that begin in the block. */
  get count(): number {
    return this.#count;
  }

  /** The block begins with more of a key from the block before. */
  get continues(): boolean {
    return this.#continues;
  }

  /** Unpacked. */
  get bytes(): number {
    return this.#writer.length;
  }

  get isEmpty(): boolean {
    return this.#writer.length === 0;
  }

  add({ key, value, from, remainingMs }: BackupEntry): void {
    const writer = this.#writer;
    if (this.isEmpty) this.#continues = from !== undefined;
    if (typeof value === "string") {
      const [lasting, expiring] =
        databaseOf(key) === 0 ? [STRING, STRING_EXPIRING] : [STRING_ELSEWHERE, STRING_ELSEWHERE_EXPIRING];
      writer.u8(remainingMs === null ? lasting : expiring);
      writer.latin1(key);
      writer.latin1(value);
    } else {
      const kind = kindOf(value);
      writer.u8(remainingMs === null ? COLLECTION : COLLECTION_EXPIRING);
      writer.latin1(key);
      writer.varint(from ?? 0);
      writer.u8(kind.tags[0]);
      kind.write(writer, value);
    }
    if (remainingMs !== null) writer.varint(remainingMs);
    if (from === undefined) this.#count++;
  }

  /** Returns what was added since the last call, packed, and starts an empty block. */
  pack(): Uint8Array {
    const packed = lz4Compress(this.#writer.view());
    this.#writer.reset();
    this.#count = 0;
    return packed;
  }
}

function readEntry(reader: ByteReader): BackupEntry {
  const kind = reader.u8();
  if (kind < STRING || kind > STRING_ELSEWHERE_EXPIRING) {
    throw new WireError(`unknown value kind ${kind}`, reader.offset - 1);
  }
  const isString = kind !== COLLECTION && kind !== COLLECTION_EXPIRING;
  const key = readKey(reader);
  const from = isString ? 0 : reader.varint();
  const value = isString ? reader.latin1(VALUE_BYTES_MAX) : readCollection(reader);
  const expires = kind !== STRING && kind !== COLLECTION && kind !== STRING_ELSEWHERE;
  const remainingMs = expires ? reader.varint() : null;
  if (remainingMs === 0) throw new WireError("TTL is not positive", reader.offset);
  return from === 0 ? { key, value, remainingMs } : { key, value, from, remainingMs };
}

function readCollection(reader: ByteReader): StoredValue {
  const value = kindOfTag(reader.u8())?.read(reader);
  if (value === undefined || typeof value === "string") {
    throw new WireError("unknown collection kind", reader.offset);
  }
  return value;
}

function frame(type: number, write: (writer: ByteWriter) => void, bytes = 128): Uint8Array {
  const writer = new ByteWriter(bytes);
  writer.u8(type);
  writer.u32(0);
  write(writer);
  writer.patchU32(1, writer.length - TYPE_AND_LENGTH_BYTES);
  writer.u32(crc32c(writer.view()));
  return writer.take();
}

function checkCrc(bytes: Uint8Array): void {
  const end = bytes.length - CRC_BYTES;
  const expected = new ByteReader(bytes, end).u32();
  if (crc32c(bytes.subarray(0, end)) !== expected) throw new WireError("checksum does not match", end);
}

function readTime(reader: ByteReader): number {
  const time = reader.f64();
  if (!Number.isFinite(time)) throw new WireError("invalid timestamp", reader.offset - 8);
  return time;
}

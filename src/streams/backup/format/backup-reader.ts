/**
 * Reads a backup from pieces of any size. It trusts no part before its checksum and position are right. It
 * holds one part at a time, so a long file needs little memory.
 */
import { Buffer } from "node:buffer";
import { unreachable } from "../../../foundation/base/assert.ts";
import { SHARDS_MAX, type ShardId } from "../../../foundation/base/ids.ts";
import { WireError } from "../../../foundation/encoding/wire-error.ts";
import {
  BACKUP_FORMAT,
  BACKUP_MAGIC,
  type BackupFrame,
  type BackupHeader,
  backupEntryBytes,
  backupFrameBytes,
  backupHeaderBytes,
  checkedBackupFormat,
  decodeBackupEntries,
  decodeBackupFrame,
  decodeBackupHeader,
  EXTENDED_BACKUP_FORMAT,
  HEADER_START_BYTES,
} from "./backup-codec.ts";
import { decodeBackupLibraries } from "./backup-libraries.ts";

const BUFFER_BYTES_INITIAL = 64 * 1024;

/**
 * `not-a-backup`: another kind of data. `newer-format`: written by a later version. `damaged`: changed or
 * incomplete.
 */
export type BackupFaultKind = "not-a-backup" | "newer-format" | "damaged";

/** Why a backup cannot be read, and where. */
export class BackupFault extends Error {
  override readonly name = "BackupFault";
  readonly kind: BackupFaultKind;
  /** Bytes from the start to the part that is wrong. */
  readonly offset: number;
  /** null outside the sections. */
  readonly shard: number | null;

  constructor(kind: BackupFaultKind, message: string, offset: number, shard: number | null, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause });
    this.kind = kind;
    this.offset = offset;
    this.shard = shard;
  }
}

/** One checked part of a backup. */
export interface BackupPart {
  /** null for the header. */
  readonly frame: BackupFrame | null;
  /** null for everything but the header. */
  readonly header: BackupHeader | null;
  /** A copy of the whole part, as it goes into a file. */
  readonly bytes: Uint8Array;
  readonly offset: number;
}

/** Running totals of one section, or of the whole file. */
interface Count {
  blocks: number;
  entries: number;
  bytes: number;
}

export interface BackupReaderOptions {
  /** Also unpack each block, and count its contents. */
  readonly deep: boolean;
}

export class BackupReader {
  readonly #deep: boolean;
  #buffer = Buffer.allocUnsafeSlow(BUFFER_BYTES_INITIAL);
  #start = 0;
  #end = 0;
  /** The position of the first unread byte. */
  #offset = 0;
  #header: BackupHeader | null = null;
  /** The shard whose section is open; null between sections. */
  #open: ShardId | null = null;
  #nextShard = 0;
  #section: Count = { blocks: 0, entries: 0, bytes: 0 };
  readonly #total: Count = { blocks: 0, entries: 0, bytes: 0 };
  #ended = false;

  constructor({ deep }: BackupReaderOptions) {
    this.#deep = deep;
  }

  /** null before the header was read. */
  get header(): BackupHeader | null {
    return this.#header;
  }

  /** Totals of the sections that were read to their end. */
  get totals(): {
    readonly shards: number;
    readonly blocks: number;
    readonly entries: number;
    readonly bytes: number;
  } {
    return { shards: this.#nextShard, ...this.#total };
  }

  /** Returns the parts that `bytes` completes, in order. Throws {@link BackupFault}. */
  *push(bytes: Uint8Array): Generator<BackupPart, void> {
    this.#append(bytes);
    for (let part = this.#nextPart(); part !== null; part = this.#nextPart()) yield part;
  }

  /** Throws {@link BackupFault} unless everything was read to its end. */
  finish(): void {
    if (this.#ended && this.#start === this.#end) return;
    if (this.#header === null) this.#refuseStranger(this.#buffer.subarray(this.#start, this.#end));
    throw this.#damage("unexpected end of file");
  }

  #nextPart(): BackupPart | null {
    const unread = this.#buffer.subarray(this.#start, this.#end);
    if (this.#header === null) return this.#nextHeader(unread);
    if (unread.length === 0) return null;
    if (this.#ended) throw this.#damage("unexpected data after the end");
    const length = this.#checked(() => backupFrameBytes(unread, 0));
    if (length === null || unread.length < length) return null;
    const bytes = Buffer.from(unread.subarray(0, length));
    const frame = this.#checked(() => decodeBackupFrame(bytes));
    this.#place(frame);
    return this.#taken(frame, bytes);
  }

  #nextHeader(unread: Buffer): BackupPart | null {
    this.#refuseStranger(unread);
    if (unread.length < HEADER_START_BYTES) return null;
    const length = backupHeaderBytes(unread);
    if (unread.length < length) return null;
    const bytes = Buffer.from(unread.subarray(0, length));
    const format = this.#checked(() => checkedBackupFormat(bytes));
    if (format !== BACKUP_FORMAT && format !== EXTENDED_BACKUP_FORMAT) {
      const message = `it has format ${format}, and this version of Crema reads formats up to ${EXTENDED_BACKUP_FORMAT}`;
      throw new BackupFault("newer-format", message, BACKUP_MAGIC.length, null);
    }
    const header = this.#checked(() => decodeBackupHeader(bytes));
    if (header.shardCount < 1 || header.shardCount > SHARDS_MAX) {
      throw this.#damage(`invalid shard count ${header.shardCount}`);
    }
    this.#header = header;
    return this.#taken(null, bytes);
  }

  /** Data that does not start like a backup is none, however short it is. */
  #refuseStranger(unread: Buffer): void {
    const begins = Math.min(unread.length, BACKUP_MAGIC.length);
    if (begins > 0 && unread.subarray(0, begins).equals(BACKUP_MAGIC.subarray(0, begins))) return;
    if (begins === 0 && this.#offset === 0 && unread.length === 0) return;
    throw new BackupFault("not-a-backup", "the backup header is missing", 0, null);
  }

  /** Whether `frame` belongs here. */
  #place(frame: BackupFrame): void {
    switch (frame.type) {
      case "begin":
        if (this.#open !== null || frame.shard !== this.#nextShard || this.#nextShard >= this.#shardCount) {
          throw this.#damage(`expected ${this.#expectation}, found the start of shard ${frame.shard}`);
        }
        if (this.#header !== null && frame.clusterId !== this.#header.clusterId) {
          throw this.#damage(`shard ${frame.shard} comes from cluster ${frame.clusterId}`);
        }
        this.#open = frame.shard;
        this.#section = { blocks: 0, entries: 0, bytes: 0 };
        return;
      case "block":
        if (frame.shard !== this.#open || frame.sequence !== this.#section.blocks) {
          throw this.#damage(
            `expected ${this.#expectation}, found block ${frame.sequence} of shard ${frame.shard}`,
          );
        }
        this.#section.blocks++;
        this.#section.entries += frame.entries;
        if (!this.#deep || frame.extra !== undefined) return;
        if (frame.holdsLibraries) {
          this.#checked(() => decodeBackupLibraries(frame));
          return;
        }
        for (const entry of this.#checked(() => decodeBackupEntries(frame)))
          this.#section.bytes += backupEntryBytes(entry);
        return;
      case "shard-end":
        this.#closeSection(frame.shard, frame);
        return;
      case "end": {
        const { shards, entries, bytes } = frame;
        const complete = this.#open === null && shards === this.#nextShard;
        if (!complete || shards !== this.#shardCount)
          throw this.#damage(`expected ${this.#expectation}, found the end of the backup`);
        if (entries !== this.#total.entries || bytes !== this.#total.bytes)
          throw this.#damage("the totals do not match the contents");
        this.#ended = true;
        return;
      }
      default:
        unreachable(frame);
    }
  }

  #closeSection(shard: ShardId, end: Count): void {
    const { blocks, entries, bytes } = this.#section;
    const counted = end.blocks === blocks && end.entries === entries && (!this.#deep || end.bytes === bytes);
    if (shard !== this.#open || !counted) {
      throw this.#damage(
        `the trailer of shard ${shard} lists ${end.blocks} blocks and ${end.entries} keys, which does not match its contents`,
      );
    }
    this.#open = null;
    this.#nextShard++;
    this.#total.blocks += end.blocks;
    this.#total.entries += end.entries;
    this.#total.bytes += end.bytes;
  }

  get #shardCount(): number {
    return this.#header?.shardCount ?? 0;
  }

  get #expectation(): string {
    if (this.#open !== null) return `block ${this.#section.blocks} or the end of shard ${this.#open}`;
    return this.#nextShard < this.#shardCount ? `shard ${this.#nextShard}` : "the end";
  }

  #damage(message: string, cause?: unknown): BackupFault {
    const next = this.#nextShard < this.#shardCount ? this.#nextShard : null;
    return new BackupFault("damaged", message, this.#offset, this.#open ?? next, cause);
  }

  /** Runs `read`, and turns its errors into a fault with a position. */
  #checked<Result>(read: () => Result): Result {
    try {
      return read();
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      throw this.#damage(error.message, error);
    }
  }

  #taken(frame: BackupFrame | null, bytes: Uint8Array): BackupPart {
    const header = frame === null ? this.#header : null;
    const part = { frame, header, bytes, offset: this.#offset };
    this.#start += bytes.length;
    this.#offset += bytes.length;
    return part;
  }

  #append(bytes: Uint8Array): void {
    const unread = this.#end - this.#start;
    if (this.#end + bytes.length > this.#buffer.length) {
      const needed = unread + bytes.length;
      const target =
        needed > this.#buffer.length
          ? Buffer.allocUnsafeSlow(Math.max(needed, this.#buffer.length * 2))
          : this.#buffer;
      this.#buffer.copy(target, 0, this.#start, this.#end);
      this.#buffer = target;
      this.#start = 0;
      this.#end = unread;
    }
    this.#buffer.set(bytes, this.#end);
    this.#end += bytes.length;
  }
}

/**
 * Keeps the bytes of large log records in append-only files, and gives LevelDB a short reference to store in their place. LevelDB
 * writes each value twice, to its log and then to a table, whereas these files are written once and deleted whole.
 *
 *   reference:  u32 CRC-32 of the location | u32 0 | location: varints for the file's number, the offset and the length
 *
 * A record has the length of its header where a reference has the 0. A file has no framing, because records carry their own checksums.
 *
 * Invariants: a payload and the name of its file are durable before its reference exists, so a crash leaves no reference without its
 * payload. Bytes that a reference may name are never overwritten. @see docs/decisions/0011-log-in-leveldb.md
 */
import { type FileHandle, open, readdir, rm, truncate } from "node:fs/promises";
import { join } from "node:path";
import { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import { ByteWriter } from "../../foundation/encoding/byte-writer.ts";
import { crc32 } from "../../foundation/encoding/crc32.ts";
import { GenerationFiles } from "../../storage/log-files/generation-files.ts";
import type { StoredRecord } from "../log-store/store-record.ts";
import { syncFolder } from "./checkpoint-files.ts";

/** The sizes that decide which records go to payload files, in bytes. */
export interface PayloadSizes {
  /** A smaller record stays in LevelDB, because a start reads each payload with a system call of its own. */
  readonly recordBytesMin: number;
  /** A write with fewer bytes of payloads stays in LevelDB, because a payload file costs it a second sync. */
  readonly writeBytesMin: number;
  /** A file of this size takes no further write. Up to this much of the oldest file is garbage. */
  readonly fileBytes: number;
}

const DEFAULT_SIZES: PayloadSizes = Object.freeze({
  recordBytesMin: 4 * 1024,
  writeBytesMin: 64 * 1024,
  fileBytes: 8 * 1024 * 1024,
});
const FILES = new GenerationFiles(["payloads"], (kind, number) => `${number}.${kind}`);
const PREFIX_BYTES = 8;
const REFERENCE_BYTES_MAX = 32;

interface Location {
  readonly number: number;
  readonly offset: number;
  readonly length: number;
}

interface OpenFile {
  readonly number: number;
  readonly handle: FileHandle;
}

interface CurrentFile extends OpenFile {
  syncedBytes: number;
}

/** The payload files of one database. They lie in its directory, where LevelDB ignores them. */
export class PayloadFiles {
  readonly #directory: string;
  readonly #sizes: PayloadSizes;
  /** The last record that refers to each file, by the file's number. A file that is not listed is never deleted. */
  readonly #lastSequences = new Map<number, number>();
  #lastNumber = 0;
  /** The file that takes the next write. */
  #current: CurrentFile | null = null;

  constructor(directory: string, sizes: PayloadSizes = DEFAULT_SIZES) {
    this.#directory = directory;
    this.#sizes = sizes;
  }

  /** Chooses the numbers of new files. Files that exist already are never appended to, because their end may be torn. */
  async open(): Promise<void> {
    this.#lastNumber = Math.max(this.#lastNumber, (await this.#numbers()).at(-1) ?? 0);
  }

  /** Makes the large ones among `records` durable, and returns all records with references in place of those. One call at a time. */
  async store(records: readonly StoredRecord[]): Promise<readonly StoredRecord[]> {
    const { recordBytesMin, writeBytesMin, fileBytes } = this.#sizes;
    const isLarge = ({ bytes }: StoredRecord): boolean => bytes.length >= recordBytesMin;
    const payloads = records.filter(isLarge).map(({ bytes }) => bytes);
    const totalBytes = payloads.reduce((sum, { length }) => sum + length, 0);
    const last = records.findLast(isLarge);
    if (last === undefined || totalBytes < writeBytesMin) return records;
    this.#current ??= await this.#create();
    const file = this.#current;
    await this.#append(file, payloads, totalBytes);
    this.#noteReference(file.number, last.sequence);
    const stored = records.map((record) => {
      if (!isLarge(record)) return record;
      const location = { number: file.number, offset: file.syncedBytes, length: record.bytes.length };
      file.syncedBytes += location.length;
      return { sequence: record.sequence, bytes: encodeReference(location) };
    });
    if (file.syncedBytes >= fileBytes) await this.close();
    return stored;
  }

  /** Returns the record that LevelDB holds as `value`. Rejects if its payload is missing. */
  async read(value: Uint8Array): Promise<Uint8Array> {
    const location = decodeReference(value);
    if (location === null) return value;
    const handle = await open(this.#pathOf(location.number), "r");
    return this.#readAt(handle, location).finally(() => handle.close());
  }

  /**
   * Yields the records that LevelDB holds as `values`, and learns which files they need. The first call must be given all records
   * that are needed: the files to which none of them refers become garbage. Rejects if a payload is missing.
   */
  async *readAll(values: AsyncIterable<StoredRecord>): AsyncGenerator<Uint8Array, void> {
    let file: OpenFile | undefined;
    try {
      for await (const { sequence, bytes } of values) {
        const location = decodeReference(bytes);
        if (location === null) {
          yield bytes;
          continue;
        }
        const { number } = location;
        this.#noteReference(number, sequence);
        if (file?.number !== number) {
          await file?.handle.close();
          file = { number, handle: await open(this.#pathOf(number), "r") };
        }
        yield await this.#readAt(file.handle, location);
      }
    } finally {
      await file?.handle.close();
    }
    for (const number of await this.#numbers()) this.#noteReference(number, 0);
  }

  /** Deletes the files that only records before `sequence` refer to, except the one that takes writes. */
  async removeBefore(sequence: number): Promise<void> {
    for (const [number, lastSequence] of this.#lastSequences) {
      if (lastSequence >= sequence || number === this.#current?.number) continue;
      await rm(this.#pathOf(number), { force: true });
      this.#lastSequences.delete(number);
    }
  }

  /** Closes the file that takes writes. The next write begins a new one. Idempotent. */
  async close(): Promise<void> {
    const file = this.#current;
    this.#current = null;
    await file?.handle.close();
  }

  /** Appends `payloads` to `file`, and syncs them. After a failure the file takes no further write. */
  async #append(file: CurrentFile, payloads: readonly Uint8Array[], totalBytes: number): Promise<void> {
    const { number, handle, syncedBytes } = file;
    try {
      const { bytesWritten } = await handle.writev(payloads);
      // A disk that fills up during a write reports only how much it took. Writing the rest yields the error.
      if (bytesWritten < totalBytes) await handle.writeFile(Buffer.concat(payloads).subarray(bytesWritten));
      await handle.datasync();
      if (syncedBytes === 0) await syncFolder(this.#directory);
    } catch (error) {
      // No reference names the new bytes, and a full disk needs their space for the next attempt.
      const path = this.#pathOf(number);
      await Promise.allSettled([this.close(), syncedBytes === 0 ? rm(path) : truncate(path, syncedBytes)]);
      throw error;
    }
  }

  async #create(): Promise<CurrentFile> {
    const number = ++this.#lastNumber;
    return { number, handle: await open(this.#pathOf(number), "wx"), syncedBytes: 0 };
  }

  async #readAt(handle: FileHandle, { number, offset, length }: Location): Promise<Uint8Array> {
    const bytes = Buffer.allocUnsafeSlow(length);
    for (let at = 0; at < length;) {
      const { bytesRead } = await handle.read(bytes, at, length - at, offset + at);
      if (bytesRead === 0)
        throw new Error(`Corruption: ${this.#pathOf(number)} ends before byte ${offset + length}`);
      at += bytesRead;
    }
    return bytes;
  }

  #noteReference(number: number, sequence: number): void {
    this.#lastSequences.set(number, Math.max(sequence, this.#lastSequences.get(number) ?? 0));
  }

  async #numbers(): Promise<readonly number[]> {
    return FILES.generations(await readdir(this.#directory), "payloads");
  }

  #pathOf(number: number): string {
    return join(this.#directory, FILES.nameOf("payloads", number));
  }
}

function encodeReference({ number, offset, length }: Location): Uint8Array {
  const location = new ByteWriter(REFERENCE_BYTES_MAX);
  for (const field of [number, offset, length]) location.varint(field);
  const fields = location.copy();
  const reference = new ByteWriter(REFERENCE_BYTES_MAX);
  reference.u32(crc32(fields));
  reference.u32(0);
  reference.raw(fields);
  return reference.copy();
}

/** Returns null if `value` is a record. Throws if it is a damaged reference. */
function decodeReference(value: Uint8Array): Location | null {
  if (value.length <= PREFIX_BYTES) return null;
  const reader = new ByteReader(value);
  const checksum = reader.u32();
  if (reader.u32() !== 0) return null;
  if (crc32(value.subarray(PREFIX_BYTES)) !== checksum)
    throw new Error("Corruption: the checksum of a reference to a payload file does not match");
  return { number: reader.varint(), offset: reader.varint(), length: reader.varint() };
}

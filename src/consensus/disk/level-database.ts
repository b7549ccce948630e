/**
 * The records of a log store in LevelDB: the key is the sequence number, the value the record. LevelDB appends a batch to its
 * own write-ahead log and syncs that once, so however many records a batch has, it costs one sync.
 *
 * LevelDB begins a new log file when its buffer is full. It syncs neither the rest of the one that it leaves nor the folder that names
 * the new one; both is done here.
 *
 * The value of a large record may be a reference to a payload file. @see payload-files.ts
 */

import { open, readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { Level } from "level";
import { errorCode } from "../../foundation/base/system-error.ts";
import type { StoredRecord } from "../log-store/store-record.ts";
import { syncFolder } from "./checkpoint-files.ts";
import { PayloadFiles, type PayloadSizes } from "./payload-files.ts";
import { makePrivateFolder } from "./private-folder.ts";

/** What the store needs of its database. Tests put faults in its way. */
export interface RecordDatabase {
  /** Takes the lock. Rejects with what {@link storeError} understands. */
  open(): Promise<void>;
  /** All of them or none; durable when `sync`, and with it everything before that was written so. */
  write(records: readonly StoredRecord[], sync: boolean): Promise<void>;
  /** Everything that was written becomes durable. Also while the database is closed. */
  sync(): Promise<void>;
  /** In order of sequence, from `from` on. The first call begins at the first record that is needed, or earlier. */
  values(from: number): AsyncIterable<Uint8Array>;
  read(sequence: number): Promise<Uint8Array | undefined>;
  /** Removes the records `from` .. `to - 1`. Not synced: after a loss of power any of them may be there again. */
  remove(from: number, to: number): Promise<void>;
  /** Deletes the payload files of the records before `sequence`, which no start may read again. Writes may go on meanwhile. */
  removePayloads(sequence: number): Promise<void>;
  /** Returns the approximate size of the records before `sequence` that lie in tables, including removed ones. */
  bytesBefore(sequence: number): Promise<number>;
  /** Returns the size of the records that are not in a table yet. A flush needs that much free space. */
  bufferedBytes(): Promise<number>;
  /** Moves the records that were written so far into a table. Writes may go on meanwhile, but no compaction. */
  flush(): Promise<void>;
  /** Frees the space of the removed records before `sequence`. Writes may go on meanwhile. One call at a time. */
  compact(sequence: number): Promise<void>;
  /** Returns whether the files that shrink only when the database is opened have grown large. */
  hasLongHistory(): Promise<boolean>;
  /** Closes and opens the database. Reads wait for it, and nothing else may be under way. */
  reopen(): Promise<void>;
  /** Idempotent. */
  close(): Promise<void>;
}

/** What is not yet in sorted tables. Twice that in memory at most, and read again at a restart. */
const WRITE_BUFFER_BYTES = 16 * 1024 * 1024;
/** What a record takes of the buffer beside its own bytes, and how much is wasted behind one that shares a block: at most, on average. */
const ENTRY_BYTES = 96;
const SHARED_BLOCK_WASTE = 4 / 3;
const SHARES_BLOCK_BYTES_MAX = 1_024;
const HISTORY_BYTES_MAX = 2 * 1024 * 1024;
const SEQUENCE_BYTES = 8;
/** Sorts behind every sequence number. A log without a sync mark may contain it as a key. */
const BEHIND_ALL = Buffer.from([0xff]);

/** In Node.js, `Level` is `ClassicLevel`, but its type omits the methods that browsers lack. */
export type Opened = Level<Uint8Array, Uint8Array> & {
  approximateSize(start: Uint8Array, end: Uint8Array): Promise<number>;
  compactRange(start: Uint8Array, end: Uint8Array): Promise<void>;
};

export class LevelDatabase implements RecordDatabase {
  readonly #directory: string;
  readonly #allowsPayloads: () => boolean;
  readonly #payloads: PayloadFiles;
  /** Made only when it is to be opened: it opens by itself, and must not before its log was looked at. */
  #level: Opened | null = null;
  /** The newest log file whose name is durable. */
  #namedLog: string | undefined;
  /** At most so much is in LevelDB's buffer, unless it has begun a new one since `#namedLog`. */
  #bufferedBytesMax = 0;
  #reopened: Promise<unknown> = Promise.resolve();
  #isCompacting = false;
  /** A compaction begins a new log file, however little is in the buffer. */
  #hasCompacted = false;

  /**
   * `directory` is created when it is not there. `allowsPayloads` returns whether its format admits payload files by now. Tests
   * pass `sizes`, so that small records go to those files.
   */
  constructor(directory: string, allowsPayloads: () => boolean, sizes?: PayloadSizes) {
    this.#directory = directory;
    this.#allowsPayloads = allowsPayloads;
    this.#payloads = new PayloadFiles(directory, sizes);
  }

  async open(): Promise<void> {
    await makePrivateFolder(this.#directory);
    await this.#payloads.open();
    const level = new Level<Uint8Array, Uint8Array>(this.#directory, {
      keyEncoding: "view",
      valueEncoding: "view",
      // Entries are what users store: compressing them again costs more turns than it saves bytes.
      compression: false,
      writeBufferSize: WRITE_BUFFER_BYTES,
    }) as Opened;
    await level.open();
    this.#level = level;
    await this.#nameNewLog();
  }

  async write(given: readonly StoredRecord[], sync: boolean): Promise<void> {
    const level = this.#opened;
    // A payload must be synced before its reference is written, so a write that must not wait for a sync stays in LevelDB.
    const records = sync && this.#allowsPayloads() ? await this.#payloads.store(given) : given;
    const [first] = records;
    if (first !== undefined && records.length === 1) {
      await level.put(keyOf(first.sequence), first.bytes, { sync });
    } else {
      const puts = records.map(({ sequence, bytes }) => {
        return { type: "put", key: keyOf(sequence), value: bytes } as const;
      });
      await level.batch(puts, { sync });
    }
    if (sync) await this.#buffered(records.reduce((sum, record) => sum + bufferedBytesMax(record), 0));
  }

  async sync(): Promise<void> {
    // The older ones first: what lies in a newer one is of use only behind them.
    for (const log of await this.#logs()) await syncFile(join(this.#directory, log));
    await syncFolder(this.#directory);
  }

  values(from: number): AsyncIterable<Uint8Array> {
    return this.#payloads.readAll(recordsOf(this.#opened.iterator({ gte: keyOf(from), lt: BEHIND_ALL })));
  }

  async read(sequence: number): Promise<Uint8Array | undefined> {
    await this.#reopened;
    const value = await this.#opened.get(keyOf(sequence));
    return value === undefined ? undefined : this.#payloads.read(value);
  }

  async remove(from: number, to: number): Promise<void> {
    const isRest = to === Number.POSITIVE_INFINITY;
    if (isRest || from === 0) {
      await this.#opened.clear({ gte: keyOf(from), lt: isRest ? BEHIND_ALL : keyOf(to) });
    } else {
      // `clear` would read the records, which maps all their tables into memory.
      const batch = this.#opened.batch();
      for (let sequence = from; sequence < to; sequence++) batch.del(keyOf(sequence));
      await batch.write();
    }
    if (!isRest) await this.#buffered((to - from) * ENTRY_BYTES);
  }

  removePayloads(sequence: number): Promise<void> {
    return this.#payloads.removeBefore(sequence);
  }

  async bytesBefore(sequence: number): Promise<number> {
    return this.#opened.approximateSize(keyOf(0), keyOf(sequence));
  }

  async bufferedBytes(): Promise<number> {
    const sizes = await Promise.all((await this.#logs()).map((log) => sizeOf(join(this.#directory, log))));
    return sizes.reduce((sum, size) => sum + size, 0);
  }

  /** Each compaction begins with a flush, and no record has the sequence 0. */
  flush(): Promise<void> {
    return this.compact(1);
  }

  async compact(sequence: number): Promise<void> {
    this.#isCompacting = true;
    this.#hasCompacted = true;
    try {
      await this.#opened.compactRange(keyOf(0), keyOf(sequence - 1));
    } finally {
      this.#isCompacting = false;
    }
  }

  hasLongHistory(): Promise<boolean> {
    return hasLongHistory(this.#directory);
  }

  reopen(): Promise<void> {
    const reopened = this.close().then(() => this.open());
    this.#reopened = Promise.allSettled([reopened]);
    return reopened;
  }

  async close(): Promise<void> {
    const level = this.#level;
    this.#level = null;
    await level?.close();
    await this.#payloads.close();
  }

  /** Where LevelDB may have begun a new log file with what was just written, at most `bytes` of its buffer, its name becomes durable. */
  async #buffered(bytes: number): Promise<void> {
    this.#bufferedBytesMax += bytes;
    const mayBeNew = this.#hasCompacted || this.#bufferedBytesMax > WRITE_BUFFER_BYTES;
    this.#hasCompacted = this.#isCompacting;
    if (mayBeNew && (await this.#nameNewLog())) this.#bufferedBytesMax = bytes;
  }

  /** Whether there is a new log file, whose name is durable from now on. */
  async #nameNewLog(): Promise<boolean> {
    const newest = (await this.#logs()).at(-1);
    if (newest === this.#namedLog) return false;
    await syncFolder(this.#directory);
    this.#namedLog = newest;
    return true;
  }

  /** The oldest first. */
  async #logs(): Promise<readonly string[]> {
    return logFiles(await readdir(this.#directory));
  }

  get #opened(): Opened {
    if (this.#level === null) throw new Error("the database is not open");
    return this.#level;
  }
}

/** LevelDB's write-ahead logs among `files`, the oldest first: their numbers have at least six digits, and may have more. */
export function logFiles(files: readonly string[]): readonly string[] {
  return files
    .filter((file) => /^\d+\.log$/.test(file))
    .sort((one, other) => Number.parseInt(one, 10) - Number.parseInt(other, 10));
}

/**
 * Returns whether the database in `directory` should be reopened. LevelDB appends to its manifest and to the text file `LOG` for each
 * table that it writes, and begins new ones only when it is opened.
 */
export async function hasLongHistory(directory: string): Promise<boolean> {
  const files = (await readdir(directory)).filter((file) => /^(LOG|MANIFEST-\d+)$/.test(file));
  const sizes = await Promise.all(files.map((file) => sizeOf(join(directory, file))));
  return sizes.some((size) => size > HISTORY_BYTES_MAX);
}

/** Returns 0 for a file that LevelDB has removed meanwhile. */
async function sizeOf(path: string): Promise<number> {
  try {
    return (await stat(path)).size;
  } catch (error) {
    if (errorCode(error) === "ENOENT") return 0;
    throw error;
  }
}

/** One that is gone meanwhile has its content in a table, which is synced. */
async function syncFile(path: string): Promise<void> {
  // Windows syncs only what is open for writing.
  const file = await open(path, process.platform === "win32" ? "r+" : "r").catch((error: unknown) => {
    if (errorCode(error) === "ENOENT") return null;
    throw error;
  });
  try {
    await file?.datasync();
  } finally {
    await file?.close();
  }
}

/** @see LevelDB util/arena.cc */
function bufferedBytesMax({ bytes: { length } }: StoredRecord): number {
  return length > SHARES_BLOCK_BYTES_MAX ? length + ENTRY_BYTES : length * SHARED_BLOCK_WASTE + ENTRY_BYTES;
}

async function* recordsOf(
  entries: AsyncIterable<readonly [key: Uint8Array, value: Uint8Array]>,
): AsyncGenerator<StoredRecord, void> {
  for await (const [key, bytes] of entries)
    yield { sequence: Number(new DataView(key.buffer, key.byteOffset).getBigUint64(0)), bytes };
}

/** Big-endian, so that the order of the keys is that of the numbers. */
function keyOf(sequence: number): Uint8Array {
  const key = new Uint8Array(SEQUENCE_BYTES);
  new DataView(key.buffer).setBigUint64(0, BigInt(sequence));
  return key;
}

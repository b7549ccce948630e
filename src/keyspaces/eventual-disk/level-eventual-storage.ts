/** The eventual keyspaces of a node on its disk, in LevelDB. What is confirmed outlives the process, and a loss of power if it is synced. */

import { access } from "node:fs/promises";
import { Level } from "level";
import { hasLongHistory, type Opened } from "../../consensus/disk/level-database.ts";
import { makePrivateFolder } from "../../consensus/disk/private-folder.ts";
import { storeError } from "../../consensus/disk/store-error.ts";
import { errorCode } from "../../foundation/base/system-error.ts";
import type { EventualStorage, StoredChange } from "../../keyspaces/eventual/storage.ts";

const MIB = 1024 * 1024;
/** The tables are compacted when they hold this many times the data, plus a constant. */
const TABLES_SHARE = 2;
const TABLES_BASE_BYTES = 16 * MIB;
/** The tables are measured when this much was written or deleted. */
const MEASURE_BYTES = MIB;
/** A key begins with the length of a collection's id as a varint, which is never this long. */
const [FIRST_KEY, LAST_KEY] = [Uint8Array.of(0), new Uint8Array(8).fill(0xff)];

/** Makes its folder when something is to be stored: most nodes have nothing. */
export class LevelEventualStorage implements EventualStorage {
  readonly #path: string;
  readonly #syncs: () => boolean;
  #level: Promise<Opened> | null = null;
  #dataBytes = 0;
  /** The bytes that were written or deleted since the tables were last measured. */
  #changedBytes = MEASURE_BYTES;
  /** The bytes by which the tables exceeded the data after a compaction during which nothing changed. */
  #overheadBytes = 0;
  #compaction: Promise<void> | null = null;
  /** The failure of a compaction, which the next call of `trim` reports. */
  #failure: Error | null = null;

  /** While `syncs` returns true, each write is synced before it resolves. */
  constructor(path: string, syncs = (): boolean => true) {
    this.#path = path;
    this.#syncs = syncs;
  }

  async *load(): AsyncGenerator<readonly [key: Uint8Array, value: Uint8Array], void, undefined> {
    if (await isMissing(this.#path)) return;
    const level = await this.#opened();
    try {
      yield* level.iterator();
    } catch (error) {
      throw storeError(this.#path, error);
    }
  }

  async write(changes: readonly StoredChange[]): Promise<void> {
    try {
      const level = await this.#opened();
      await level.batch(
        changes.map(({ key, value }) =>
          value === null ? ({ type: "del", key } as const) : ({ type: "put", key, value } as const),
        ),
        { sync: this.#syncs() },
      );
      for (const { key, value } of changes) this.#changedBytes += key.length + (value?.length ?? 0);
    } catch (error) {
      // After a failed write LevelDB's log may end in a torn record, behind which later ones are lost. The next write reopens it.
      await this.close();
      throw storeError(this.#path, error);
    }
  }

  /** LevelDB compacts a level only when that is full, so it would keep deleted values for as long as little is written. */
  async trim(dataBytes: number): Promise<void> {
    const failure = this.#failure;
    this.#failure = null;
    if (failure !== null) throw failure;
    this.#changedBytes += Math.max(0, this.#dataBytes - dataBytes);
    this.#dataBytes = dataBytes;
    if (this.#changedBytes < MEASURE_BYTES || this.#compaction !== null || this.#level === null) return;
    if (await hasLongHistory(this.#path)) await this.close();
    this.#compaction = this.#compact(await this.#opened())
      .catch((error: unknown) => {
        this.#failure = storeError(this.#path, error);
      })
      .finally(() => {
        this.#compaction = null;
      });
  }

  async #compact(level: Opened): Promise<void> {
    const measure = (): Promise<number> => level.approximateSize(FIRST_KEY, LAST_KEY);
    while (this.#changedBytes >= MEASURE_BYTES && this.#level !== null) {
      this.#changedBytes = 0;
      if ((await measure()) <= TABLES_SHARE * this.#dataBytes + TABLES_BASE_BYTES + this.#overheadBytes)
        continue;
      await level.compactRange(FIRST_KEY, LAST_KEY);
      const bytes = await measure();
      this.#overheadBytes = this.#changedBytes === 0 ? Math.max(0, bytes - this.#dataBytes) : 0;
    }
  }

  async close(): Promise<void> {
    const level = this.#level;
    this.#level = null;
    await this.#compaction;
    // A failure to open was reported by the call that caused it.
    await (await level?.catch(() => null))?.close();
  }

  #opened(): Promise<Opened> {
    this.#level ??= openLevel(this.#path);
    return this.#level;
  }
}

async function openLevel(path: string): Promise<Opened> {
  try {
    await makePrivateFolder(path);
    const level = new Level<Uint8Array, Uint8Array>(path, {
      keyEncoding: "view",
      valueEncoding: "view",
    }) as Opened;
    await level.open();
    return level;
  } catch (error) {
    throw storeError(path, error);
  }
}

async function isMissing(path: string): Promise<boolean> {
  try {
    await access(path);
    return false;
  } catch (error) {
    if (errorCode(error) === "ENOENT") return true;
    throw storeError(path, error);
  }
}

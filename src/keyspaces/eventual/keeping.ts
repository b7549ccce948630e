/**
 * Keeps what a machine holds in a storage, and gives it back after a restart: the settings of all keyspaces, and those keyspaces that are to be on disk. All
 * changes of a turn of the event loop are written together, and while one batch is written the next one gathers. Changes that could not be
 * written stay queued, and are tried again.
 */
import { RETRY_MS } from "../../foundation/base/backoff.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import { ByteWriter } from "../../foundation/encoding/byte-writer.ts";
import type { Clock, Timer } from "../../foundation/ports/clock.ts";
import type { LwwRecord } from "../crdt/lww-map.ts";
import { type Collection, isStored, SETTINGS_ID } from "./collection.ts";
import { RecordReader, RecordWriter } from "./record-codec.ts";
import type { KeyedRecord, Replica, ReplicaKeeper } from "./replica.ts";
import type { EventualStorage, StoredChange } from "./storage.ts";

/** The first byte of every stored value. A number never gets a second meaning. */
const FORMAT = 1;
/** The first byte of the one value that holds `Replica.syncedMs`. Readers skip formats that they do not know. */
const FORMAT_SYNCED = 2;
/** No record has an empty collection id. */
const SYNCED_KEY = Uint8Array.of(0);
/** `Replica.syncedMs` is stored in this many steps per lifetime of a tombstone. */
const SYNCED_STEPS = 24;
/** Larger batches are written in several. */
const CHANGES_AT_ONCE_MAX = 10_000;

interface Change {
  readonly id: string;
  readonly key: string;
  readonly record: LwwRecord | undefined;
}

export class Keeping implements ReplicaKeeper {
  readonly #replica: Replica;
  readonly #storage: EventualStorage;
  readonly #clock: Clock;
  readonly #onFailed: (error: unknown) => void;
  /** Which collections are stored. */
  readonly #kept = new Set<string>();
  /** By collection and key: only the newest counts. */
  #waiting = new Map<string, Change>();
  /** The batch that gathers what is waiting; null: nothing waits. */
  #next: Batch | null = null;
  /** The batch that is being written. */
  #current: Batch | null = null;
  /** The pause after a failed write. */
  #retry: Timer | null = null;
  /** `Replica.syncedMs` as the storage has it; null: it has none. */
  #storedSyncedMs: number | null = null;
  /** Of several failures in a row only the first is reported. */
  #isFailing = false;
  #isClosing = false;

  private constructor(
    replica: Replica,
    storage: EventualStorage,
    clock: Clock,
    onFailed: (error: unknown) => void,
  ) {
    this.#replica = replica;
    this.#storage = storage;
    this.#clock = clock;
    this.#onFailed = onFailed;
  }

  /** Fills `replica` with what `storage` has, and keeps it there from now on. `onFailed` hears of what could not be stored. */
  static async open(
    replica: Replica,
    storage: EventualStorage,
    clock: Clock,
    onFailed: (error: unknown) => void,
  ): Promise<Keeping> {
    const values: Uint8Array[] = [];
    for await (const [, value] of storage.load()) values.push(value);
    return Keeping.restore(replica, values, storage, clock, onFailed);
  }

  /** Like {@link Keeping.open}, with the `values` that `storage` has loaded. */
  static restore(
    replica: Replica,
    values: Iterable<Uint8Array>,
    storage: EventualStorage,
    clock: Clock,
    onFailed: (error: unknown) => void,
  ): Keeping {
    const keeping = new Keeping(replica, storage, clock, onFailed);
    // A node that has run in memory mode already holds records.
    const held = [...replica.collections.values()].map((each) => [each, [...each.map.records()]] as const);
    const records: KeyedRecord[] = [];
    for (const value of values) {
      const reader = new ByteReader(value);
      const format = reader.u8();
      if (format === FORMAT) records.push(new RecordReader(reader).read());
      else if (format === FORMAT_SYNCED) keeping.#storedSyncedMs = reader.varint();
      // Any other format is from a later release that was rolled back. The other members know more.
    }
    const wallMs = clock.wallMs();
    replica.clock.raise(wallMs);
    for (const keyed of records) {
      keeping.#kept.add(keyed.id);
      if (keyed.id === SETTINGS_ID) replica.merge(keyed, wallMs);
    }
    for (const keyed of records) {
      if (keyed.id === SETTINGS_ID || replica.merge(keyed, wallMs, keeping.#storedSyncedMs ?? 0)) continue;
      // The process ended between storing a drop and removing the keyspace's records.
      keeping.#add({ id: keyed.id, key: keyed.key, record: undefined });
    }
    for (const [name] of replica.collections.get(SETTINGS_ID)?.map.records() ?? []) keeping.#settle(name);
    for (const [collection, entries] of held)
      for (const [key] of entries) keeping.#heard(collection, key, collection.map.get(key));
    replica.listen((collection, key, record) => keeping.#heard(collection, key, record));
    replica.keeping = keeping;
    return keeping;
  }

  stored(id: string): Promise<void> | null {
    // A failed batch is repeated by the next one, so the latest batch covers all before it.
    return this.#kept.has(id) ? ((this.#next ?? this.#current)?.stored ?? null) : null;
  }

  syncedChanged(): void {
    if (this.#dueSyncedMs() !== null) this.#schedule();
  }

  /** Writes what is queued, with one more attempt if the storage is failing, and closes the storage. */
  async close(): Promise<void> {
    this.#isClosing = true;
    this.#retry?.cancel();
    this.#retry = null;
    void this.#write();
    for (let batch = this.#current; batch !== null; batch = this.#current ?? this.#next) await batch.ended;
    await this.#storage.close();
  }

  #heard(collection: Collection, key: string, record: LwwRecord | undefined): void {
    if (collection.id === SETTINGS_ID) this.#settle(key);
    if (isStored(collection) || this.#kept.has(collection.id)) {
      this.#kept.add(collection.id);
      this.#add({ id: collection.id, key, record });
    }
  }

  /** The keyspace `name` may have come to the disk, or have left it. */
  #settle(name: string): void {
    for (const collection of this.#replica.collections.values()) {
      if (collection.id === SETTINGS_ID || collection.name !== name) continue;
      if (isStored(collection) === this.#kept.has(collection.id)) continue;
      const isKept = isStored(collection);
      if (isKept) this.#kept.add(collection.id);
      else this.#kept.delete(collection.id);
      for (const [key, record] of collection.map.records())
        this.#add({ id: collection.id, key, record: isKept ? record : undefined });
    }
  }

  #add(change: Change): void {
    this.#waiting.set(`${change.id.length} ${change.id}${change.key}`, change);
    this.#schedule();
  }

  #schedule(): void {
    if (this.#next !== null) return;
    this.#next = new Batch();
    this.#clock.defer(() => void this.#write());
  }

  async #write(): Promise<void> {
    const batch = this.#next;
    if (batch === null || this.#current !== null || this.#retry !== null) return;
    const changes = this.#waiting;
    this.#waiting = new Map();
    this.#next = null;
    this.#current = batch;
    try {
      await this.#store([...changes.values()]);
      this.#isFailing = false;
      batch.resolve();
      if (this.#storage.trim !== undefined) await this.#storage.trim(this.#keptBytes()).catch(this.#onFailed);
    } catch (error) {
      this.#failed(changes, error);
      batch.reject(unstored(error));
    }
    this.#current = null;
    void this.#write();
  }

  async #store(changes: readonly Change[]): Promise<void> {
    const syncedMs = this.#dueSyncedMs();
    // Records are of no use after a restart without the settings of their keyspace.
    const settings = changes.filter(({ id }) => id === SETTINGS_ID);
    const ordered = [...settings, ...changes.filter(({ id }) => id !== SETTINGS_ID)];
    for (
      let from = 0;
      from < ordered.length || (from === 0 && syncedMs !== null);
      from += CHANGES_AT_ONCE_MAX
    ) {
      const part = ordered.slice(from, from + CHANGES_AT_ONCE_MAX).map(asStored);
      if (syncedMs !== null && from + CHANGES_AT_ONCE_MAX >= ordered.length)
        part.push(syncedAsStored(syncedMs));
      await this.#storage.write(part);
    }
    this.#storedSyncedMs = syncedMs ?? this.#storedSyncedMs;
  }

  #keptBytes(): number {
    let bytes = 0;
    for (const id of this.#kept) bytes += this.#replica.bytesOf(id);
    return bytes;
  }

  #failed(changes: ReadonlyMap<string, Change>, error: unknown): void {
    if (!this.#isFailing || this.#isClosing) this.#onFailed(error);
    this.#isFailing = true;
    this.#waiting = new Map([...changes, ...this.#waiting]);
    if (this.#isClosing) return;
    this.#retry = this.#clock.setTimer(RETRY_MS.outage, () => {
      this.#retry = null;
      void this.#write();
    });
    this.#schedule();
  }

  /** `Replica.syncedMs` if the storage needs it now, else null. Without it a restart falls back on the age of the oldest value. */
  #dueSyncedMs(): number | null {
    const { syncedMs, tombstonesKeptMs, collections } = this.#replica;
    const stepMs = Math.max(1, Math.floor(tombstonesKeptMs / SYNCED_STEPS));
    const roundedMs = syncedMs - (syncedMs % stepMs);
    if (this.#isClosing || roundedMs === this.#storedSyncedMs) return null;
    const hasData = (id: string): boolean => id !== SETTINGS_ID && (collections.get(id)?.map.size ?? 0) > 0;
    return [...this.#kept].some(hasData) ? roundedMs : null;
  }
}

/** The outcome of one write to the storage, shared by all its changes. */
class Batch {
  resolve: () => void = () => {};
  reject: (error: CremaError) => void = () => {};
  readonly stored = new Promise<void>((resolve, reject) => {
    this.resolve = resolve;
    this.reject = reject;
  });
  /** Resolves either way. A failure is reported by the keeper, whether or not a caller waits for it. */
  readonly ended: Promise<void> = this.stored.catch(() => {});
}

function unstored(cause: unknown): CremaError {
  const code =
    cause instanceof CremaError && cause.code === "CREMA_DISK_FULL" ? cause.code : "CREMA_STORE_UNWRITABLE";
  const message = `the write is in memory, but not on this node's disk yet: ${cause instanceof Error ? cause.message : String(cause)}`;
  return new CremaError(code, message, { ambiguous: true, cause });
}

function syncedAsStored(syncedMs: number): StoredChange {
  const value = new ByteWriter();
  value.u8(FORMAT_SYNCED);
  value.varint(syncedMs);
  return { key: SYNCED_KEY, value: value.take() };
}

function asStored({ id, key, record }: Change): StoredChange {
  const place = new ByteWriter();
  place.latin1(id);
  place.latin1(key);
  if (record === undefined) return { key: place.take(), value: null };
  const value = new ByteWriter();
  value.u8(FORMAT);
  new RecordWriter(value).write(id, key, record);
  return { key: place.take(), value: value.take() };
}

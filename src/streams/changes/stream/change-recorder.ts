/**
 * Encodes the changes of each log entry that a replica applies. It only reads, and every replica produces the same records.
 *
 * Nothing can be missed: the shard names every key whose value or expiry changes, and a key that no command accounts for is
 * recorded with its whole value. An entry whose records are too large has no frame, and consumers then take a snapshot. Only the
 * automatic backup can read values that do not fit. @see large-entry.ts
 */
import { databaseOf } from "../../../foundation/base/databases.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import { ByteWriter } from "../../../foundation/encoding/byte-writer.ts";
import { type Change, FIELDS_EXPIRED } from "../../../storage/shard/change.ts";
import { LEASED_EXPIRY_MS } from "../../../storage/shard/changes/change-record.ts";
import {
  END_OF_RECORDS,
  type RecordBody,
  writeEncodedSet,
  writeRecord,
} from "../../../storage/shard/changes/record-codec.ts";
import { Aftermath, type Effect, onKeyWith } from "../../../storage/shard/effects/effect.ts";
import { replicationOf } from "../../../storage/shard/effects/replication-of.ts";
import type { LogOp } from "../../../storage/shard/log-op.ts";
import type { SetSpans, ShardObserver } from "../../../storage/shard/observers/shard-observer.ts";
import type { KeyFence } from "../../../storage/shard/placement/key-fence.ts";
import { ErrorReply, type Reply } from "../../../storage/shard/reply.ts";
import type { LibraryStore } from "../../../storage/shard/scripts/library-store.ts";
import type { ShardState } from "../../../storage/shard/shard-state.ts";
import type { TransactionId } from "../../../storage/shard/transactions/transaction-id.ts";
import { NO_MOMENT } from "../../../storage/store/clock-marks.ts";
import type { Entry } from "../../../storage/store/keyspace.ts";
import { kindOf, plainBytesOf, portable } from "../../../storage/store/value-table.ts";
import { type TransactionTag, writeGroupTag } from "../format/entry-frame.ts";
import { commandsByKey, type KeyCommands } from "./key-commands.ts";
import type { DeferredRecord } from "./large-entry.ts";

/** The maximum number of changed keys that are recorded for one command, such as SWAPDB. */
const CHANGED_KEYS_MAX = 250_000;
/** A flush lists its keys if the shard has no more than this. */
export const CLEARED_KEYS_MAX = 10_000;
/** A string up to this length is recorded whole, whichever command changed it. */
const WHOLE_STRING_BYTES_MAX = 1_024;
/** The size of a deferred record without its key and value. */
const RECORD_BYTES = 256;
/** Values are deferred beyond this share of the limit. The rest is left for keys, and for the overhead of the encoding. */
const INLINE_SHARE = 0.9;
const WRITER_BYTES = 1_024;
const WRITER_BYTES_KEPT = 256 * 1024;

/** How much of a key has changed, in ascending order. */
const EXPIRY = 0;
const VALUE = 1;
const CREATED = 2;

export interface RecorderSettings {
  readonly shard: ShardId;
  readonly entryBytesMax: number;
  /** The size of further values that an entry may keep without encoding them. Default: none. */
  readonly deferredBytesMax?: number;
  /** Converts machine time to milliseconds since 1970. */
  readonly wallMsOf: (machineMs: number) => number;
}

export class ChangeRecorder implements ShardObserver {
  readonly #state: ShardState;
  readonly #settings: RecorderSettings;
  readonly #after: Aftermath;
  /** The keys that the current command has changed. */
  #changed = new Map<string, number>();
  #writer = new ByteWriter(WRITER_BYTES);
  readonly #deferred: DeferredRecord[] = [];
  #isInGroup = false;
  #isTooLarge = false;
  /** The commands that the current command declares do not describe all its changes. */
  #isByValue = false;
  #libraries: LibraryStore;
  #fence: ShardState["fence"];
  #splitCount: number;

  constructor(state: ShardState, settings: RecorderSettings) {
    this.#state = state;
    this.#settings = settings;
    this.#after = new Aftermath(state, settings.wallMsOf);
    this.#libraries = state.libraries;
    this.#fence = state.fence;
    this.#splitCount = state.splitCount;
  }

  /** Ends an entry and returns its groups, as a view that is valid until the next entry. null: they are too large. */
  takeGroups(): Uint8Array | null {
    this.commandEnded();
    if (this.#state.splitCount > this.#splitCount && !this.#state.merge.isRetired) this.#writeSplit();
    const groups = this.#hasRoom(0) ? this.#writer.view() : null;
    this.#isTooLarge = false;
    if (this.#writer.roomBytes > WRITER_BYTES_KEPT) this.#writer = new ByteWriter(WRITER_BYTES);
    else this.#writer.reset();
    return groups;
  }

  /** The values that the last result of {@link takeGroups} lacks, or null if it is complete. Call it after each entry. */
  takeDeferred(): readonly DeferredRecord[] | null {
    return this.#deferred.length === 0 ? null : this.#deferred.splice(0);
  }

  changed({ key, type, event }: Change): void {
    if (type === "clear" || (type === "update" && event === FIELDS_EXPIRED)) return;
    // This comes before the record of the command that found the key expired.
    if (type === "expire") this.#write({ type: "delete", key, reason: "expired" });
    else if (type === "evict") this.#write({ type: "delete", key, reason: "evicted" });
    else this.#note(key, type === "update" && !this.#state.keyspace.has(key) ? CREATED : VALUE);
  }

  expiryChanged(key: string): void {
    this.#note(key, EXPIRY);
  }

  /** Records the removal of expired hash fields, before the record of the command that found them expired. */
  fieldsExpired(key: string, fields: readonly string[]): void {
    // The hash has an earlier change that is not recorded yet, so the removal cannot come first.
    if (this.#changed.has(key)) this.#isByValue = true;
    else this.#write(this.#recordOf(key, VALUE, new Map([[key, [onKeyWith("HDEL", key, fields).args]]]), 0));
  }

  appliedEncodedSet(set: SetSpans, view: DataView, version: number, expiresAtMs: number | null): void {
    this.#openGroup(null);
    const wallMs = expiresAtMs === null ? 0 : this.#settings.wallMsOf(expiresAtMs);
    writeEncodedSet(this.#writer, set, view, version, wallMs);
  }

  beforeClear(database: number | null): void {
    const { keyspace } = this.#state;
    const count = database === null ? keyspace.size : keyspace.sizeOf(database);
    const keys: string[] | null = count > CLEARED_KEYS_MAX ? null : [];
    if (keys !== null)
      for (const cursor = keyspace.cursor(0, database ?? 0); keys.length < count && cursor.next();)
        if (database === null || databaseOf(cursor.key) === database) keys.push(cursor.key);
    this.#write({ type: "clear", database, keys });
  }

  applied(op: LogOp | null, reply: Reply): void {
    if (this.#libraries !== this.#state.libraries) {
      this.#libraries = this.#state.libraries;
      this.#write({ type: "libraries", sources: this.#libraries.all().map(({ source }) => source) });
    }
    if (this.#fence !== this.#state.fence && this.#state.fence !== null) {
      this.#fence = this.#state.fence;
      if (this.#state.splitCount === this.#splitCount)
        this.#write({ type: "placement", placement: this.#fence.placement });
    }
    if (this.#changed.size === 0) return;
    const changed = this.#changed;
    this.#changed = new Map();
    const isByValue = this.#isByValue;
    this.#isByValue = false;
    if (this.#isTooLarge) return;
    const effects =
      op === null || isByValue || reply instanceof ErrorReply ? null : replicationOf(op, reply, this.#after);
    if (effects === null) for (const [key, how] of changed) this.#write(this.#recordOf(key, how, null, 0));
    else this.#writeEffects(changed, effects, op as LogOp, reply);
  }

  commandEnded(): void {
    this.applied(null, null);
    if (this.#isInGroup) this.#writer.u8(END_OF_RECORDS);
    this.#isInGroup = false;
  }

  savepoint(): () => void {
    const changed = this.#changed.size === 0 ? null : new Map(this.#changed);
    const [length, isInGroup, isTooLarge] = [this.#writer.length, this.#isInGroup, this.#isTooLarge];
    const deferredCount = this.#deferred.length;
    return () => {
      this.#deferred.length = deferredCount;
      this.#changed = changed ?? new Map();
      this.#writer.reset(length);
      this.#isInGroup = isInGroup;
      this.#isTooLarge = isTooLarge;
    };
  }

  prepared(id: TransactionId): void {
    this.#beginTagged({ role: "prepare", id, participants: [] });
    this.commandEnded();
  }

  beginCommit(session: number, sequence: number, participants: readonly ShardId[]): void {
    this.#beginTagged({
      role: "commit",
      id: { shard: this.#settings.shard, session, sequence },
      participants,
    });
  }

  beginPart(id: TransactionId): void {
    this.#beginTagged({ role: "part", id, participants: [] });
  }

  partEnded(): void {
    this.commandEnded();
  }

  merged(childSequence: number): void {
    this.#fence = this.#state.fence;
    this.#splitCount = this.#state.splitCount;
    this.commandEnded();
    this.#write({ type: "merge", childSequence, placement: (this.#fence as KeyFence).placement });
    this.commandEnded();
  }

  #writeSplit(): void {
    const { placement } = this.#state.fence as KeyFence;
    const formerCount = this.#splitCount || (placement.foundingShards as number);
    this.#splitCount = placement.shardCount;
    this.#write({ type: "split", formerCount, placement });
    this.commandEnded();
  }

  #beginTagged(tag: TransactionTag): void {
    this.commandEnded();
    this.#openGroup(tag);
  }

  #openGroup(tag: TransactionTag | null): void {
    if (!this.#isInGroup) writeGroupTag(this.#writer, tag);
    this.#isInGroup = true;
  }

  #note(key: string, how: number): void {
    if (this.#changed.size >= CHANGED_KEYS_MAX) this.#isTooLarge = true;
    else if (how > (this.#changed.get(key) ?? -1)) this.#changed.set(key, how);
  }

  #writeEffects(changed: Map<string, number>, effects: readonly Effect[], op: LogOp, reply: Reply): void {
    const call = op.type === "call" ? op : null;
    const byKey = commandsByKey(this.#state.commands, effects, call?.args ?? null, reply);
    const records = Array.from(changed, ([key, how]) => this.#recordOf(key, how, byKey, call?.atMs ?? 0));
    if (!isRedisForm(records, effects))
      this.#write({ type: "redis", covers: records.length, commands: effects });
    for (const record of records) this.#write(record);
  }

  #recordOf(key: string, how: number, byKey: KeyCommands | null, atMs: number): RecordBody {
    const entry = this.#state.keyspace.get(key);
    if (entry === undefined) return { type: "delete", key, reason: "deleted" };
    const { version } = entry;
    const expiresAtMs = this.#expiryOf(key, entry);
    if (how === EXPIRY) return { type: "expire", key, version, expiresAtMs };
    // A new collection is recorded whole, because its seed decides the order of its members.
    const isWhole = entry.isString ? entry.valueBytes <= WHOLE_STRING_BYTES_MAX : how === CREATED;
    const commands = isWhole ? undefined : byKey?.get(key);
    if (commands !== undefined) return { type: "command", key, version, expiresAtMs, atMs, commands };
    return { type: "set", key, version, expiresAtMs, value: portable(entry.value) };
  }

  #expiryOf(key: string, entry: Entry): number {
    const { keyspace, locks } = this.#state;
    if (!entry.hasExpiry) return locks.leases.has(key, entry.version) ? LEASED_EXPIRY_MS : 0;
    const momentMs = keyspace.momentOf(entry);
    return momentMs === NO_MOMENT ? this.#settings.wallMsOf(keyspace.expiryOf(entry)) : momentMs;
  }

  #write(record: RecordBody): void {
    const bytes = record.type === "set" ? plainBytesOf(record.value) : 0;
    if (this.#defers(record, bytes) || !this.#hasRoom(bytes)) return;
    this.#openGroup(null);
    writeRecord(this.#writer, record);
  }

  /** Keeps the value of a `set` for later if its size of `bytes` does not fit, or an earlier one did not. Returns whether it did. */
  #defers(record: RecordBody, bytes: number): boolean {
    const { entryBytesMax, deferredBytesMax = 0 } = this.#settings;
    if (record.type !== "set" || this.#isTooLarge) return false;
    const recordBytes = RECORD_BYTES + record.key.length + bytes;
    if (this.#deferred.length === 0 && this.#writer.length + recordBytes <= entryBytesMax * INLINE_SHARE)
      return false;
    const totalBytes = (this.#deferred.at(-1)?.totalBytes ?? 0) + recordBytes;
    if (totalBytes > deferredBytesMax) return false;
    this.#openGroup(null);
    const value = kindOf(record.value).freeze(record.value);
    this.#deferred.push({ record: { ...record, value }, totalBytes });
    writeRecord(this.#writer, { ...record, value: "" });
    return true;
  }

  #hasRoom(bytes: number): boolean {
    if (this.#writer.length + bytes > this.#settings.entryBytesMax) this.#isTooLarge = true;
    return !this.#isTooLarge;
  }
}

/** Whether a Redis replica would be sent exactly `effects` for these records anyway. */
function isRedisForm(records: readonly RecordBody[], effects: readonly Effect[]): boolean {
  const [record] = records;
  if (records.length !== 1 || effects.length !== 1) return false;
  if (record?.type === "expire") return true;
  return (
    record?.type === "command" && record.commands.length === 1 && record.commands[0] === effects[0]?.args
  );
}

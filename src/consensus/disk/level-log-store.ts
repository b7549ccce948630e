/**
 * The log store of durable nodes: one sequence of records in LevelDB for all groups, checkpoints in files beside it, and an
 * index in memory of what is still needed. What no index entry points to any more is dropped from the front; the few that hold
 * back the rest are written again at the end. `StoreSize` decides when.
 *
 * Invariant: a record is dropped, and a file removed, only after the record that replaces it is as durable as any.
 */

import { dirname, join } from "node:path";
import type { Entry } from "../../consensus/raft/entry.ts";
import type { Tombstone } from "../../consensus/raft/tombstone.ts";
import type { FsyncPolicy } from "../../foundation/base/fsync-policy.ts";
import type { GroupId } from "../../foundation/base/ids.ts";
import { LogEnd } from "../../storage/log-files/log-end.ts";
import { mustLast, NewVotes } from "../log-store/lasting-changes.ts";
import type {
  Checkpoint,
  CheckpointWriter,
  GroupWrite,
  LogBase,
  LogStore,
  NodeRecord,
  StoreDone,
  StoredPast,
  StoredReplica,
  StoredReplicas,
} from "../log-store/log-store.ts";
import { bytesOfSegments, type Holder, StoreIndex } from "../log-store/store-index.ts";
import {
  type CheckpointChange,
  decodeStoreRecord,
  type GroupChange,
  type NodeChange,
  type StoreChange,
  type StoredMachine,
  StoreRecordEncoder,
} from "../log-store/store-record.ts";
import { EVERY_RECORD, type Replayed } from "../log-store/store-replay.ts";
import { voteCells } from "../log-store/vote-codec.ts";
import { CheckpointFiles, KeptFile } from "./checkpoint-files.ts";
import type { DiskOptions } from "./disk-options.ts";
import { FreeSpace } from "./free-space.ts";
import { LateSync } from "./late-sync.ts";
import type { RecordDatabase } from "./level-database.ts";
import { LOG_END_FILE, type NodeMark, NodeMarkFile } from "./mark-file.ts";
import { isFile } from "./named-checkpoints.ts";
import { finishReplay, readLog } from "./read-log.ts";
import { RecordQueue } from "./record-queue.ts";
import { SlotFile } from "./slot-file.ts";
import { LOG_REWRITE_BYTES_MAX } from "./space-plan.ts";
import { logError } from "./store-error.ts";
import { DEFAULT_CLEANUP_THRESHOLDS, type LogCleanupThresholds, StoreSize } from "./store-size.ts";
import { SyncMark } from "./sync-mark.ts";
import { UNREF_CLOCK } from "./unref-clock.ts";

export interface LevelLogStoreParts {
  readonly database: RecordDatabase;
  /** Where the database lives, for its write-ahead log and for messages. */
  readonly logPath: string;
  readonly checkpointsPath: string;
  readonly options: DiskOptions;
  /** Overrides the default thresholds, so that tests can clean up the log more often. */
  readonly cleanup?: Partial<LogCleanupThresholds>;
  /** Whether so many bytes more would fit. Default: the file system is asked. */
  readonly hasSpace?: (bytes: number) => Promise<boolean>;
  /** For people. */
  readonly log: (level: "info" | "warn" | "error", message: string) => void;
}

export class LevelLogStore implements LogStore {
  readonly durable = true;
  #onStall: (reason: string | null, takesWrites?: boolean) => void = () => {};
  onFailed: (error: Error) => void = () => {};
  readonly #parts: LevelLogStoreParts;
  readonly #database: RecordDatabase;
  readonly #files: CheckpointFiles;
  /** Beside the log: what it may not wait for. */
  readonly #slots: SlotFile;
  readonly #mark: SyncMark;
  readonly #markFile: NodeMarkFile;
  readonly #end: LogEnd<NodeMark>;
  /** null: everything is synced before it is confirmed. */
  #lateSync: LateSync | null;
  /** Whether the log was or will be written with late syncs, since the start before this one. */
  #syncsLate: boolean;
  /** Whether the policy has changed to `always`. That holds from the next record on, even while the log is still marked for late syncs. */
  #wantsEverySync = false;
  /** The late syncs under earlier policies. */
  readonly #formerSyncs = { syncs: 0, syncMs: 0 };
  readonly #newVotes = new NewVotes();
  readonly #queue: RecordQueue;
  readonly #space: FreeSpace;
  readonly #encoder = new StoreRecordEncoder();
  readonly #size: StoreSize;
  #index: StoreIndex;
  #sequence = 0;
  #node: NodeChange | null = null;
  /** The newest record that each group was given, written or not: the index knows what is confirmed. */
  readonly #newest = new Map<GroupId, number>();
  #confirmedSequence = 0;
  #full: string | null = null;
  #low: string | null = null;
  #closing: Promise<void> | null = null;
  readonly #counters = { checkpointsBegun: 0, groupsRestated: 0 };

  constructor(parts: LevelLogStoreParts) {
    const { options, log } = parts;
    this.#parts = parts;
    this.#database = parts.database;
    this.#index = new StoreIndex(options.checkpointsKept);
    this.#files = new CheckpointFiles(parts.checkpointsPath, (error) =>
      log("warn", `a checkpoint file could not be removed: ${error.message}`),
    );
    const onLow = (low: string | null): void => {
      this.#low = low;
      this.#tellStall();
    };
    this.#space = new FreeSpace(parts.logPath, options.minFreeDiskBytes, onLow, () => this.#size.cleanUp());
    this.#slots = new SlotFile(join(parts.logPath, "synced"));
    this.#mark = new SyncMark(parts.logPath, this.#slots);
    this.#markFile = new NodeMarkFile(join(dirname(parts.logPath), LOG_END_FILE));
    this.#end = new LogEnd(this.#markFile, UNREF_CLOCK, (message) => log("warn", message));
    this.#lateSync = this.#lateSyncOf(options.fsync);
    this.#syncsLate = this.#lateSync !== null;
    const lateSync = (): LateSync | null => this.#lateSync;
    this.#queue = new RecordQueue({
      database: parts.database,
      get lateSync() {
        return lateSync();
      },
      hasSpace: parts.hasSpace ?? ((bytes) => this.#space.hasSpace(bytes)),
      onFull: (full) => {
        this.#full = full;
        this.#tellStall();
      },
      onFailed: (error) => this.onFailed(error),
    });
    this.#size = new StoreSize({
      index: () => this.#index,
      database: parts.database,
      queue: this.#queue,
      get lateSync() {
        return lateSync();
      },
      files: this.#files,
      space: this.#space,
      checkpointsKept: options.checkpointsKept,
      limits: { ...DEFAULT_CLEANUP_THRESHOLDS, ...parts.cleanup },
      isFull: () => this.#full !== null,
      reopen: () => this.#queue.betweenWrites(() => this.#reopen().then(() => true)),
      rewrite: (holder) => this.#rewrite(holder),
      log,
    });
  }

  get syncsLate(): boolean {
    return this.#syncsLate;
  }

  /** Syncs what is written, and then marks the log for `policy` as a start with it would. */
  changeFsync(policy: FsyncPolicy): void {
    this.#syncsLate ||= policy.type !== "always";
    this.#wantsEverySync = policy.type === "always";
    const change = async (): Promise<boolean> => {
      await this.#lateSync?.close();
      await this.#database.sync();
      this.#formerSyncs.syncs += this.#lateSync?.syncs ?? 0;
      this.#formerSyncs.syncMs += this.#lateSync?.syncMs ?? 0;
      this.#lateSync = this.#lateSyncOf(policy);
      await this.#markOpened();
      return true;
    };
    this.#size
      .withFixedFront(() => this.#queue.betweenWrites(change))
      .catch((error: unknown) => {
        if (this.#closing === null) this.#queue.fail(error);
      });
  }

  /** Told at once when the disk is full already. */
  set onStall(listener: (reason: string | null, takesWrites?: boolean) => void) {
    this.#onStall = listener;
    if (this.isStalled) this.#tellStall();
  }

  async load(): Promise<StoredPast> {
    const { logPath, log, options } = this.#parts;
    const { checkpointsKept, fsync } = options;
    try {
      const replay = await readLog({
        database: this.#database,
        logPath,
        mark: this.#mark,
        cells: await this.#slots.read(),
        checkpointsKept,
        fsync,
        log,
      });
      const replayed = await finishReplay(replay, this.#database, (file) => this.#size.damageOf(file));
      await this.#markFile.verify(replayed.node?.nodeId ?? null, replay.index.lastSequence);
      this.#syncsLate ||= replay.synced.to !== EVERY_RECORD;
      this.#index = replay.index;
      this.#sequence = replay.index.lastSequence;
      this.#node = replayed.node;
      await this.#markOpened();
      await this.#size.loaded(replayed);
      await this.#space.start();
      for (const { group, what } of replayed.fallbacks)
        log("warn", `group ${group} falls back to an older checkpoint: ${what}`);
      return this.#pastOf(replayed);
    } catch (error) {
      throw logError(logPath, error);
    }
  }

  write(writes: readonly GroupWrite[], done: StoreDone): void {
    const changes = writes.map(({ group, base, checkpoint, entries, hardState }): StoreChange => {
      return { type: "group", group, base, machine: machineOf(checkpoint), entries, hardState };
    });
    this.#append(changes, done);
  }

  startWriting(): void {
    this.#queue.start();
  }

  beginCheckpoint(group: GroupId): CheckpointWriter {
    this.#counters.checkpointsBegun++;
    return this.#size.beginCheckpoint(group);
  }

  limitSizeTo(replicas: StoredReplicas): void {
    this.#size.limitTo(replicas);
  }

  checkpoint(group: GroupId, base: LogBase, checkpoint: Checkpoint, done: StoreDone): void {
    this.#append([{ type: "checkpoint", group, base, machine: machineOf(checkpoint) }], done);
  }

  async reread(group: GroupId): Promise<StoredReplica | null> {
    const newest = (await this.#checkpointsOf(group)).at(-1);
    if (newest?.base == null) return null;
    const { base, machine } = newest;
    const entries = await this.#entriesOf(group);
    return { index: base.index, checkpoint: isFile(machine) ? this.#files.read(machine) : machine, entries };
  }

  remove(group: GroupId, tombstone: Tombstone): void {
    this.#append([{ type: "remove", group, tombstone }], () => {});
  }

  saveNode(record: NodeRecord, done: StoreDone): void {
    this.#node = { type: "node", ...record };
    this.#append([this.#node], done);
  }

  counters(): Readonly<Record<string, number>> {
    const { writes, records, bytes, syncs, syncMs } = this.#queue.counters;
    return {
      writes,
      records,
      writtenBytes: bytes,
      syncs: syncs + this.#formerSyncs.syncs,
      syncSeconds: (syncMs + this.#formerSyncs.syncMs) / 1_000,
      ...this.#counters,
      ...this.#size.counters,
    };
  }

  /** The disk is full or nearly so. */
  get isStalled(): boolean {
    return (this.#full ?? this.#low) !== null;
  }

  /** Resolves when nothing is under way. */
  async idle(): Promise<void> {
    await this.#size.withFixedFront(async () => {});
    await this.#queue.idle();
    await this.#size.idle();
    await this.#files.idle();
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    this.#space.close();
    this.#size.close();
    try {
      await this.#queue.close();
    } finally {
      await this.#size.idle();
      await this.#files.idle();
      await this.#database.close();
      await this.#slots.close();
      await this.#end.close();
      await this.#markFile.close();
    }
  }

  #lateSyncOf(fsync: FsyncPolicy): LateSync | null {
    if (fsync.type === "always") return null;
    return new LateSync({
      database: this.#database,
      mark: { write: (marked) => this.#mark.write(marked).then(() => this.#synced(marked.to)) },
      keepVotes: (votes) => this.#slots.write(voteCells(votes)),
      intervalMs: fsync.type === "interval" ? fsync.intervalMs : null,
      onFailed: (error) => this.#queue.fail(error),
    });
  }

  /** What was found is durable, and the next start is to know how the rest was written. */
  async #markOpened(): Promise<void> {
    const { firstSequence: from, lastSequence: to } = this.#index;
    if (this.#lateSync === null) await this.#mark.write({ to: EVERY_RECORD, from });
    else await this.#lateSync.opened({ to, from });
    this.#synced(to);
  }

  /** The mark names LevelDB's manifest, which an opening replaces. It must count after a crash at any step. */
  async #reopen(): Promise<void> {
    const { firstSequence: from, lastSequence: to } = this.#index;
    await this.#lateSync?.now();
    await this.#mark.keepWhileOpening({ to: this.#lateSync === null ? EVERY_RECORD : to, from });
    await this.#database.reopen();
    await this.#markOpened();
  }

  #synced(sequence: number): void {
    if (this.#node !== null) this.#end.advance({ node: this.#node.nodeId, sequence });
  }

  #append(changes: readonly StoreChange[], done: StoreDone): void {
    const record = this.#encoder.encode(this.#sequence + 1, changes);
    this.#sequence = record.sequence;
    for (const change of changes) if ("group" in change) this.#newest.set(change.group, record.sequence);
    // The policy may change before the record is written.
    const lasting = {
      record: this.#wantsEverySync || mustLast(changes),
      votes: this.#newVotes.among(changes),
    };
    this.#queue.add(record.sequence, record.bytes, lasting, (error) => {
      if (error === null) {
        this.#index.note(record.sequence, record.bytes.length, record.sections);
        this.#confirmedSequence = record.sequence;
        if (this.#lateSync === null) this.#synced(record.sequence);
        this.#size.confirmed(record.sequence, record.bytes.length, changes);
      }
      done(error);
    });
  }

  /** Writes what `holder` needs again at the end of the log. Returns the bytes written, or 0 if that is not possible now. */
  async #rewrite(holder: Holder): Promise<number> {
    const changes = await this.#changesForRewrite(holder);
    if (changes.length === 0) return 0;
    this.#counters.groupsRestated++;
    const sequence = this.#sequence + 1;
    return new Promise((resolve) => this.#append(changes, () => resolve(this.#index.bytesFrom(sequence))));
  }

  /**
   * The same once more, as changes that may follow everything; none when it is changing, for what is on its way would be
   * undone by an older state behind it, or when it is too much.
   */
  async #changesForRewrite(holder: Holder): Promise<readonly StoreChange[]> {
    if (holder.type === "node") return this.#node === null ? [] : [this.#node];
    const { group } = holder;
    const before = this.#newestOf(group);
    if (before > this.#confirmedSequence) return [];
    const tombstone = this.#index.tombstoneOf(group);
    const changes: StoreChange[] = tombstone === null ? [] : [{ type: "remove", group, tombstone }];
    const indexed = this.#index.groups.get(group);
    if (indexed !== undefined) {
      if (bytesOfSegments(indexed.segments, 0) > LOG_REWRITE_BYTES_MAX) return [];
      const [oldest, ...newer] = await this.#checkpointsOf(group);
      if (oldest === undefined || oldest.base === null) return [];
      const { base, machine } = oldest;
      // A busy group has entries in most records, and reading them all would map the whole log into memory for nothing.
      const entries = await this.#entriesOf(group, () => before !== this.#newestOf(group));
      changes.push({ type: "group", group, base, machine, entries, hardState: indexed.hardState });
      for (const each of newer)
        if (each.base !== null)
          changes.push({ type: "checkpoint", group, base: each.base, machine: each.machine });
    }
    return before === this.#newestOf(group) ? changes : [];
  }

  async #checkpointsOf(group: GroupId): Promise<readonly (GroupChange | CheckpointChange)[]> {
    const found: (GroupChange | CheckpointChange)[] = [];
    for (const { at, base } of this.#index.groups.get(group)?.checkpoints ?? []) {
      const changes = await this.#read(at, group);
      const change = changes.find(
        (each): each is GroupChange | CheckpointChange =>
          each.type !== "remove" && each.type !== "node" && each.base?.index === base.index,
      );
      if (change !== undefined) found.push(change);
    }
    return found;
  }

  /** Reads the entries of `group`. The result is incomplete if `isOutdated` has returned true. */
  async #entriesOf(group: GroupId, isOutdated = (): boolean => false): Promise<readonly Entry[]> {
    const entries: Entry[] = [];
    for (const { at, first, last } of this.#index.groups.get(group)?.segments ?? []) {
      if (isOutdated()) break;
      for (const change of await this.#read(at, group))
        if (change.type === "group")
          for (const entry of change.entries)
            if (entry.index >= first && entry.index <= last) entries.push(entry);
    }
    return entries;
  }

  /** What the record `sequence` says of `group`. Throws when it is damaged: then nothing of it is moved. */
  async #read(sequence: number, group: GroupId): Promise<readonly StoreChange[]> {
    const bytes = await this.#database.read(sequence);
    if (bytes === undefined) throw new Error(`record ${sequence} is missing`);
    return decodeStoreRecord(bytes)
      .sections.filter(({ header }) => "group" in header && header.group === group)
      .map((section) => {
        if (section.damaged) throw new Error(`record ${sequence} is damaged`);
        return section.read();
      });
  }

  #newestOf(group: GroupId): number {
    return this.#newest.get(group) ?? 0;
  }

  #pastOf({ node, groups, tombstones, damaged }: Replayed): StoredPast {
    const { logPath } = this.#parts;
    return {
      node,
      groups: groups.map(({ machine, ...rest }) => {
        const checkpoint = isFile(machine) ? this.#files.read(machine) : machine;
        return { ...rest, checkpoint };
      }),
      tombstones,
      damaged: damaged.map(({ what, ...rest }) => ({ ...rest, what: `${logPath}: ${what}` })),
    };
  }

  #tellStall(): void {
    this.#onStall(this.#full ?? this.#low, this.#full === null);
  }
}

function machineOf(checkpoint: Checkpoint): StoredMachine {
  if (checkpoint === null) return null;
  return checkpoint instanceof KeptFile ? checkpoint.checkpoint : (checkpoint as readonly Uint8Array[]);
}

/**
 * Keeps a log store within its budget. It measures the store, carries out what `planSpace` decides, and removes the records and files
 * that are no longer needed.
 *
 * Invariants: a record or file is removed only after the records that replace it are durable, and a fallback is given up only after
 * the checkpoint that it protects has been verified. @see docs/decisions/0011-log-in-leveldb.md
 */
import { RETRY_MS } from "../../foundation/base/backoff.ts";
import type { GroupId } from "../../foundation/base/ids.ts";
import type { CheckpointWriter, StoredReplicas } from "../log-store/log-store.ts";
import {
  bytesOfSegments,
  firstOf,
  type Holder,
  type IndexedGroup,
  type StoreIndex,
  segmentAfter,
} from "../log-store/store-index.ts";
import type { CheckpointFile, StoreChange } from "../log-store/store-record.ts";
import type { Replayed } from "../log-store/store-replay.ts";
import { type CheckpointFiles, copyOf } from "./checkpoint-files.ts";
import type { FreeSpace } from "./free-space.ts";
import type { LateSync } from "./late-sync.ts";
import type { RecordDatabase } from "./level-database.ts";
import { isFile, NamedCheckpoints, type NamedFile } from "./named-checkpoints.ts";
import type { RecordQueue } from "./record-queue.ts";
import {
  DATABASE_BYTES,
  fitsBesideFallback,
  type GroupSpace,
  isWorthRewriting,
  planSpace,
  type StoreSpace,
} from "./space-plan.ts";

const MIB = 1024 * 1024;

/** The thresholds at which unneeded records are removed from the log. */
export interface LogCleanupThresholds {
  /** Unneeded records are dropped once they reach this size, or the number in `dropRecordsMin`. */
  readonly dropBytesMin: number;
  readonly dropRecordsMin: number;
  /** The database is compacted when it holds this many bytes that are no longer needed. */
  readonly compactBytesMin: number;
  /** A log that is mostly garbage is cleaned from this size on, even within the budget. */
  readonly cleanBytesMin: number;
  /** The minimum for the constant part of the budget. */
  readonly baseBytesMin: number;
}

export const DEFAULT_CLEANUP_THRESHOLDS: LogCleanupThresholds = Object.freeze({
  dropBytesMin: 16 * MIB,
  dropRecordsMin: 4_096,
  compactBytesMin: 16 * MIB,
  cleanBytesMin: 64 * MIB,
  baseBytesMin: 32 * MIB,
});
/** A log is mostly garbage when it holds this many times what is needed of it. */
const CLEAN_FACTOR = 3;
/** The store is measured whenever the log has grown by this share of the constant part of the budget. */
const MEASURE_SHARE = 1 / 16;
/** When the disk is nearly full, garbage is removed from this size on. */
const LAST_GARBAGE_BYTES = MIB / 4;

export interface StoreSizeDeps {
  readonly index: () => StoreIndex;
  readonly database: RecordDatabase;
  readonly queue: RecordQueue;
  readonly lateSync: LateSync | null;
  readonly files: CheckpointFiles;
  readonly space: FreeSpace;
  readonly checkpointsKept: number;
  readonly limits: LogCleanupThresholds;
  /** Whether writes are waiting for space. The database is closed then. */
  readonly isFull: () => boolean;
  /** Rewrites the records of `holder` at the end of the log. Resolves with the bytes written, or 0 if that is not possible now. */
  readonly rewrite: (holder: Holder) => Promise<number>;
  /** Closes and opens the database between two writes. */
  readonly reopen: () => Promise<void>;
  readonly log: (level: "warn", message: string) => void;
}

/** Jobs of different kinds run beside each other, so that a full disk, which blocks the log, does not block the removal of files. */
type JobKind = "files" | "records" | "restating" | "fallbacks" | "copies";

export class StoreSize {
  readonly counters = { recordsDropped: 0 };
  readonly #deps: StoreSizeDeps;
  #frontWork: Promise<void> = Promise.resolve();
  readonly #named = new NamedCheckpoints();
  #replicas: StoredReplicas | null = null;
  readonly #jobs = new Map<JobKind, { done: Promise<void>; next: (() => Promise<void>) | null }>();
  /**
   * The latest queued task on each group's checkpoints. The tasks run in order, so a group's records are never rewritten while
   * its fallback changes.
   */
  readonly #groupWork = new Map<GroupId, Promise<unknown>>();
  /** The number of checkpoints that are being written, by group. */
  readonly #writers = new Map<GroupId, number>();
  /** The size of each group's data when its last checkpoint began, and by how much that checkpoint exceeded it. */
  readonly #estimates = new Map<GroupId, { dataBytes: number; excessBytes: number }>();
  /** Files that no kept record names, and that are removed once the log is synced. */
  readonly #outdated = new Set<string>();
  /** Whether removed records may still take space in the database, also from an earlier run. */
  #mayHaveGarbage = true;
  #unmeasuredBytes = 0;
  readonly #failedAtMs = new Map<JobKind, number>();
  /** Whether a checkpoint or removal has made records obsolete since old records were last rewritten. */
  #hasReplaced = false;
  /**
   * The bytes that the last round of rewriting wrote, minus the growth of the log since. The next round waits until this reaches
   * 0, so that an idle store does not rewrite its log for ever.
   */
  #rewrittenBytes = 0;
  #isClosed = false;

  constructor(deps: StoreSizeDeps) {
    this.#deps = deps;
  }

  limitTo(replicas: StoredReplicas): void {
    this.#replicas = replicas;
  }

  /** Returns why a checkpoint cannot be used at a start, or null. A damaged file is replaced by its copy if it has one. */
  damageOf(checkpoint: CheckpointFile): string | null {
    const { files, log } = this.#deps;
    const damage = files.damage(checkpoint);
    if (damage === null || !files.repair(checkpoint)) return damage;
    log("warn", `a damaged checkpoint was replaced by its copy: ${damage}`);
    return null;
  }

  /** Takes over the checkpoints that a start has found, and removes all other files. */
  async loaded({ checkpoints }: Replayed): Promise<void> {
    const index = this.#deps.index();
    for (const { group, index: at, machine } of checkpoints) {
      const record = index.groups.get(group)?.checkpoints.find(({ base }) => base.index === at);
      if (record !== undefined && isFile(machine)) this.#named.name(group, record.at, at, machine);
    }
    const names = [...this.#named.all()].flatMap(({ file }) => [file, copyOf(file)]);
    const present = await this.#deps.files.sweep(new Set(names));
    for (const named of this.#named.all()) if (present.has(copyOf(named.file))) named.copy = "made";
    // The log may still name fallbacks that were given up.
    for (const [group, { checkpoints: kept }] of index.groups) {
      const files = kept.map((each) => this.#named.fileOf(group, each));
      const gone = files.findIndex((named) => named === undefined || present.has(named.file));
      if (gone > 0) index.keepNewest(group, kept.length - gone);
      const newest = files.at(-1);
      const hasFallback = kept.length - gone > 1 || this.#deps.checkpointsKept === 1;
      if (newest?.copy === "none" && !hasFallback) newest.copy = "owed";
    }
  }

  /** Tracks the checkpoints and the growth that a durable record brings. Called after the index has noted the record `sequence`. */
  confirmed(sequence: number, bytes: number, changes: readonly StoreChange[]): void {
    let hasReplaced = false;
    for (const change of changes) {
      if (change.type === "node" || (change.type === "group" && change.base === null)) continue;
      hasReplaced = true;
      if (change.type === "remove") this.#estimates.delete(change.group);
      else if (change.base !== null && isFile(change.machine))
        this.#named.name(change.group, sequence, change.base.index, change.machine);
      if (change.type === "checkpoint" && isFile(change.machine)) {
        const estimate = this.#estimates.get(change.group);
        const isNewest = this.#newestFile(change.group)?.file === change.machine.file;
        if (estimate !== undefined && isNewest)
          estimate.excessBytes = Math.max(0, change.machine.bytes - estimate.dataBytes);
      }
    }
    if (hasReplaced && !this.#jobs.has("restating")) this.#hasReplaced = true;
    if (hasReplaced) this.cleanUp();
    this.#rewrittenBytes -= bytes;
    this.#unmeasuredBytes += bytes;
    if (this.#unmeasuredBytes < MEASURE_SHARE * this.#baseBytes) return;
    this.#unmeasuredBytes = 0;
    void this.#deps.space.refresh();
  }

  /**
   * Returns the writer for a new checkpoint. If the budget has no room for another checkpoint of `group`, the writer waits until
   * the group's fallback is removed.
   */
  beginCheckpoint(group: GroupId): CheckpointWriter {
    const dataBytes = this.#replicas?.dataBytes(group) ?? null;
    if (dataBytes !== null)
      this.#estimates.set(group, { dataBytes, excessBytes: this.#estimates.get(group)?.excessBytes ?? 0 });
    this.#writers.set(group, (this.#writers.get(group) ?? 0) + 1);
    return this.#deps.files.begin(group, this.#makeRoom(group), () => {
      const count = (this.#writers.get(group) ?? 1) - 1;
      if (count === 0) this.#writers.delete(group);
      else this.#writers.set(group, count);
    });
  }

  /** Starts whatever the store needs now. Called after each checkpoint and each measurement of the free space. */
  cleanUp(): void {
    if (this.#isClosed || this.#deps.queue.failure !== null) return;
    void this.#run("files", () => this.#removeFiles());
    if (!this.#deps.isFull()) void this.#run("records", () => this.#dropRecords());
    void this.#run("restating", () => this.#rewriteOldRecords());
    void this.#run("fallbacks", () => this.#releaseFallbacks());
    void this.#run("copies", () => this.#makeCopies());
    const replicas = this.#replicas;
    if (replicas === null) return;
    for (const group of planSpace(this.#measure()).checkpoints) replicas.requestCheckpoint(group);
  }

  async idle(): Promise<void> {
    while (this.#jobs.size + this.#groupWork.size > 0)
      await Promise.all([
        ...Array.from(this.#jobs.values(), ({ done }) => done),
        ...this.#groupWork.values(),
      ]);
  }

  close(): void {
    this.#isClosed = true;
  }

  get #baseBytes(): number {
    return Math.max(this.#deps.limits.baseBytesMin, 2 * (this.#replicas?.checkpointLogBytes ?? 0));
  }

  get #isShortOfSpace(): boolean {
    return this.#deps.space.spareBytes < 0 || this.#deps.isFull();
  }

  /** Runs `work` now, or once more after the job of this kind that is under way. Resolves when both have ended. */
  #run(kind: JobKind, work: () => Promise<void>): Promise<void> {
    const running = this.#jobs.get(kind);
    if (running !== undefined) {
      running.next = work;
      return running.done;
    }
    const job = { done: Promise.resolve(), next: work as typeof work | null };
    this.#jobs.set(kind, job);
    job.done = (async () => {
      for (let next = job.next; next !== null; next = job.next) {
        job.next = null;
        const mayRun = performance.now() >= (this.#failedAtMs.get(kind) ?? -Infinity) + RETRY_MS.maintenance;
        if (mayRun) await next().catch((error: unknown) => this.#failed(kind, error));
      }
      this.#jobs.delete(kind);
    })();
    return job.done;
  }

  /** Runs `work` after all earlier work on the checkpoints of `group`. */
  #inTurn<Result>(group: GroupId, work: () => Promise<Result>): Promise<Result> {
    const result = (this.#groupWork.get(group) ?? Promise.resolve()).then(work);
    // The caller receives the failure through `result`. `ended` only keeps the tasks in order.
    const ended = Promise.allSettled([result]).then(() => {
      if (this.#groupWork.get(group) === ended) this.#groupWork.delete(group);
    });
    this.#groupWork.set(group, ended);
    return result;
  }

  #failed(kind: JobKind, error: unknown): void {
    // The next start cleans up what a closed store has left, and a full disk is reported as such.
    if (this.#isClosed || this.#deps.isFull()) return;
    this.#failedAtMs.set(kind, performance.now());
    this.#deps.log("warn", `log compaction failed: ${String(error)}`);
  }

  #measure(): StoreSpace {
    const { space, checkpointsKept } = this.#deps;
    const index = this.#deps.index();
    const groups = Array.from(index.groups, ([group, indexed]) => this.#spaceOf(group, indexed));
    const logBytes = index.bytesFrom(index.liveFrom());
    return {
      groups,
      logBytes,
      checkpointsKept,
      baseBytes: this.#baseBytes,
      spareBytes: space.spareBytes - DATABASE_BYTES + (index.totalBytes - logBytes),
      lastFreeBytes: this.#isShortOfSpace ? space.freeBytes : null,
    };
  }

  #spaceOf(group: GroupId, indexed: IndexedGroup): GroupSpace {
    const index = this.#deps.index();
    const { checkpoints, segments } = indexed;
    const files = checkpoints.map((each) => this.#named.fileOf(group, each));
    const newest = files.pop();
    if (newest?.copy === "made") files.push(newest);
    const newestFileBytes = newest?.bytes ?? 0;
    const fallbackFileBytes = files.reduce((sum, named) => sum + (named?.bytes ?? 0), 0);
    const firstNew = segmentAfter(segments, checkpoints.at(-1)?.base.index ?? 0);
    const logBytes = bytesOfSegments(segments, segmentAfter(segments, checkpoints[0]?.base.index ?? 0));
    const dataBytes = this.#replicas?.dataBytes(group) ?? null;
    return {
      group,
      dataBytes:
        dataBytes === null
          ? Math.max(newestFileBytes, fallbackFileBytes) + logBytes
          : dataBytes + (this.#estimates.get(group)?.excessBytes ?? 0),
      newestFileBytes,
      fallbackFileBytes: files.length > 0 && newest?.isDamaged === false ? fallbackFileBytes : null,
      isCopyOwed: newest?.copy === "owed",
      logBytes,
      newLogBytes: bytesOfSegments(segments, firstNew),
      ageBytes: index.bytesFrom(firstOf(indexed)),
      newAgeBytes: index.bytesFrom(segments[firstNew]?.at ?? Number.POSITIVE_INFINITY),
    };
  }

  #newestFile(group: GroupId): NamedFile | undefined {
    return this.#named.fileOf(group, this.#deps.index().groups.get(group)?.checkpoints.at(-1));
  }

  /** Runs `work` while nothing else moves the front of the log or marks where it is. */
  withFixedFront(work: () => Promise<void>): Promise<void> {
    this.#frontWork = this.#frontWork.then(work, work);
    return this.#frontWork;
  }

  async #removeFiles(): Promise<void> {
    const { files, lateSync } = this.#deps;
    const taken = this.#named.takeOutdated(this.#deps.index());
    for (const file of [...taken.files, ...taken.copies.map(copyOf)]) this.#outdated.add(file);
    if (this.#outdated.size === 0) return;
    await lateSync?.now();
    await Promise.all(Array.from(this.#outdated, (file) => files.remove(file)));
    this.#outdated.clear();
  }

  /**
   * Deletes the unneeded records at the front of the log, and compacts their range. LevelDB frees a removed record only when a
   * compaction meets its deletion marker, which seldom happens by itself with ascending keys.
   */
  async #dropRecords(): Promise<void> {
    const { database, queue, limits, reopen, space } = this.#deps;
    const index = this.#deps.index();
    const [first, from] = [index.firstSequence, index.liveFrom()];
    const bytes = index.totalBytes - index.bytesFrom(from);
    const lastBytes = this.#isShortOfSpace ? LAST_GARBAGE_BYTES : Infinity;
    const garbageBytesMax = Math.min(limits.compactBytesMin, lastBytes);
    const drops = from - first >= limits.dropRecordsMin || bytes >= Math.min(limits.dropBytesMin, lastBytes);
    if (!drops && !this.#mayHaveGarbage) return;
    this.#mayHaveGarbage = true;
    const end = drops ? from : first;
    const compacts =
      (drops && bytes >= garbageBytesMax) || (await database.bytesBefore(end)) >= garbageBytesMax;
    // Compaction is skipped if its flush would not fit on the disk. After a flush that finds no space, LevelDB takes no writes
    // and cannot be opened until there is space for it.
    if (compacts && (await database.bufferedBytes()) + MIB > space.freeBytes) return;
    if (drops) {
      // The flush keeps the deletion markers out of the table that holds the records. A table that holds both markers and records
      // would be rewritten whole, or in the deepest level not be compacted at all.
      if (compacts) await database.flush();
      await this.withFixedFront(async () => {
        await this.#deps.lateSync?.needOnlyFrom(from);
        await queue.remove(first, from);
        index.dropped(from);
      });
      this.counters.recordsDropped += from - first;
    }
    await database.removePayloads(end);
    if (compacts && !this.#isClosed) await database.compact(end);
    this.#mayHaveGarbage = false;
    if (compacts && (await database.hasLongHistory())) await reopen();
  }

  /** Rewrites the records that keep the front of the log from being dropped. */
  async #rewriteOldRecords(): Promise<void> {
    const { rewrite, limits, isFull } = this.#deps;
    const index = this.#deps.index();
    const space = this.#measure();
    const { logBytes } = space;
    const isMostlyGarbage =
      logBytes > CLEAN_FACTOR * index.liveBytes &&
      (this.#isShortOfSpace
        ? logBytes > LAST_GARBAGE_BYTES
        : this.#hasReplaced && logBytes > limits.cleanBytesMin);
    if (this.#hasReplaced) this.#rewrittenBytes = 0;
    this.#hasReplaced = false;
    const ageBytesMax = this.#replicas === null ? Infinity : planSpace(space).ageBytesMax;
    const isTooLong = logBytes > ageBytesMax;
    if (!(isMostlyGarbage || isTooLong) || this.#rewrittenBytes > 0) return;
    const groups = new Map(space.groups.map((each) => [each.group, each]));
    let rewrittenBytes = 0;
    for (const holder of index.holdersBefore(index.sequenceBehind(Math.min(ageBytesMax, logBytes) / 2))) {
      if (this.#isClosed || isFull()) return;
      if (holder.type === "node") {
        rewrittenBytes += await rewrite(holder);
        continue;
      }
      const own = groups.get(holder.group);
      if (!isMostlyGarbage && own !== undefined && !isWorthRewriting(own)) continue;
      const bytes = await this.#inTurn(holder.group, () => this.#rewriteGroup(holder));
      rewrittenBytes += bytes;
      // The records of a group cannot be rewritten while it has a write in flight, so a busy group needs a checkpoint instead.
      if (bytes === 0 && (own?.ageBytes ?? 0) > ageBytesMax) this.#replicas?.requestCheckpoint(holder.group);
    }
    this.#rewrittenBytes = rewrittenBytes;
  }

  /**
   * Rewrites the records of one group at the end of the log. If one is damaged, it requests a checkpoint and deletes the fallback
   * instead, which makes the record obsolete.
   */
  async #rewriteGroup(holder: Exclude<Holder, { type: "node" }>): Promise<number> {
    try {
      return await this.#deps.rewrite(holder);
    } catch (error) {
      if (this.#isClosed || this.#deps.isFull()) return 0;
      this.#failed("restating", error);
      this.#replicas?.requestCheckpoint(holder.group);
      await this.#release(holder.group);
      return 0;
    }
  }

  async #releaseFallbacks(): Promise<void> {
    if (this.#replicas === null) return;
    for (const group of planSpace(this.#measure()).releases)
      await this.#inTurn(group, () => this.#release(group));
  }

  async #makeCopies(): Promise<void> {
    if (this.#replicas === null) return;
    for (const named of [...this.#named.all()].filter(({ copy }) => copy === "owed")) {
      if (named.bytes + DATABASE_BYTES > this.#deps.space.spareBytes) continue;
      const space = this.#measure();
      const { releases, checkpoints, ageBytesMax } = planSpace(space);
      // While the log is too long, it uses the space that is meant for copies. The copies wait until the planned checkpoints and
      // deletions have shortened it.
      if (space.logBytes > ageBytesMax && releases.length + checkpoints.length > 0) return;
      // The next checkpoint makes the present one a fallback, so a group that needs a checkpoint needs no copy.
      if (!checkpoints.includes(named.group)) await this.#inTurn(named.group, () => this.#copy(named));
    }
  }

  /**
   * Deletes the group's fallback if a new checkpoint would not fit beside it. It never rejects, because a checkpoint that finds
   * no space reports its own error.
   */
  async #makeRoom(group: GroupId): Promise<void> {
    if (this.#replicas === null) return;
    await this.#inTurn(group, async () => {
      const space = this.#measure();
      const own = space.groups.find((each) => each.group === group);
      if (own?.fallbackFileBytes != null && !fitsBesideFallback(space, own)) await this.#release(group);
    }).catch((error: unknown) => this.#failed("fallbacks", error));
  }

  /** Gives up the oldest checkpoint of `group`, or the copy of its only one. Resolves when that file is removed. */
  async #release(group: GroupId): Promise<void> {
    const { files } = this.#deps;
    const index = this.#deps.index();
    const newest = this.#newestFile(group);
    const count = index.groups.get(group)?.checkpoints.length ?? 0;
    if (this.#isClosed || newest === undefined || (count === 1 && newest.copy !== "made")) return;
    if (!(await this.#isIntact(newest))) return;
    if (count > 1) index.keepNewest(group, count - 1);
    else await files.remove(copyOf(newest.file));
    if (count <= 2) newest.copy = "owed";
    await this.#run("files", () => this.#removeFiles());
    this.#rewrittenBytes = 0;
    this.cleanUp();
  }

  /** Returns whether a checkpoint is undamaged and still the newest of its group. */
  async #isIntact(named: NamedFile): Promise<boolean> {
    if (named.isDamaged) return false;
    const damage = await this.#deps.files.verify(named);
    if (named !== this.#newestFile(named.group)) return false;
    if (damage === null) return true;
    named.isDamaged = true;
    this.#deps.log(
      "warn",
      `the newest checkpoint of group ${named.group} is damaged; check the disk: ${damage}`,
    );
    this.#replicas?.requestCheckpoint(named.group);
    return false;
  }

  /** Copies a checkpoint that has lost its fallback, unless the next one is being written. */
  async #copy(named: NamedFile): Promise<void> {
    const { files } = this.#deps;
    const indexed = this.#deps.index().groups.get(named.group);
    if (this.#isClosed || indexed === undefined || named !== this.#newestFile(named.group)) return;
    if (named.copy !== "owed" || this.#writers.has(named.group)) return;
    if (!(await this.#isIntact(named))) return;
    await files.copy(named);
    if (named === this.#newestFile(named.group)) named.copy = "made";
    else await files.remove(copyOf(named.file));
  }
}

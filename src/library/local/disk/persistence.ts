/**
 * Makes a private store durable. The engine reports each change, and the changes of one call go to the log as one frame
 * before the call returns. Snapshots are written a step at a time by the writes that make them necessary.
 *
 * After a failed sync the disk's contents are unknown, so writes are refused until the store is opened again. A full disk
 * only refuses writes until there is space; `clear` and `close` need none, and deletions take theirs from a reserve.
 */
import type { Buffer } from "node:buffer";
import { clearTimeout, setTimeout } from "node:timers";
import { isNoSpace } from "../../../consensus/disk/store-error.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import { errorCode, isError } from "../../../foundation/base/system-error.ts";
import { Counter, Field } from "../engine/control.ts";
import type { Engine } from "../engine/engine.ts";
import type { Journal } from "../engine/journal.ts";
import type { Key } from "../engine/key.ts";
import type { Source } from "../engine/value-bytes.ts";
import type { DiskSettings } from "../options.ts";
import type { LogStats, Part } from "../store-types.ts";
import { CHANGE_HEADER_BYTES, Change, ChangeBuffer } from "./changes.ts";
import { FrameFile, syncDirectoryOf } from "./frame-file.ts";
import { FRAME_HEADER_BYTES } from "./frames.ts";
import { type Loaded, load } from "./loading.ts";
import { ReserveFile, reserveBytesFor } from "./reserve-file.ts";
import { SnapshotWriter } from "./snapshot-writer.ts";
import { StoreDirectory } from "./store-directory.ts";

/** Bytes of a running snapshot that are written for each byte by which the log exceeds its limit. */
const SNAPSHOT_PACE = 4;
const SNAPSHOT_LOG_BYTES = 16 * 1024 * 1024;
/** The bound on the directory and the limit of a log, as multiples of `maxBytes`. The bound holds two snapshots and their logs. */
const DIRECTORY_SHARE = 3;
const LOG_SHARE = 1 / 3;
/** The directory also stays within {@link DIRECTORY_SHARE} times the data plus this constant. */
const DIRECTORY_BASE_BYTES = 3 * SNAPSHOT_LOG_BYTES;
const BATCH_FRAME_BYTES = 64 * 1024 * 1024;

export class Persistence implements Journal {
  readonly #engine: Engine;
  readonly #directory: StoreDirectory;
  readonly #settings: DiskSettings;
  /** Changes that are in memory but not yet in the log. */
  readonly #pending = new ChangeBuffer();
  /** Bytes of the pending changes whose removals are in the log already. */
  #overtakenBytes = 0;
  readonly #reserve: ReserveFile;
  /** The reserve that the current call needs, including keys that it has yet to store. */
  #callReserveBytes = 0;
  /** True from the time that the disk is found full until a write other than a deletion succeeds. */
  #isDiskFull = false;
  readonly #counts = { appends: 0, appendedBytes: 0, syncs: 0, snapshots: 0 };
  #log: FrameFile;
  #snapshot: SnapshotWriter | null = null;
  /** The generation and size of the newest complete snapshot. */
  #base: number;
  #snapshotBytes: number;
  /** Bytes logged since the newest complete snapshot began, or since the last attempt failed. */
  #logBytes: number;
  /** The size of the previous snapshot and its logs, measured when the newest snapshot was completed or loaded. */
  #fallbackBytes: number;
  /** After a failed snapshot, only the growth of the log starts the next attempt. */
  #hasSnapshotFailed = false;
  #syncTimer: NodeJS.Timeout | null = null;
  #syncDueMs = Number.POSITIVE_INFINITY;
  #failure: CremaError | null = null;

  private constructor(engine: Engine, directory: StoreDirectory, settings: DiskSettings, loaded: Loaded) {
    this.#engine = engine;
    this.#directory = directory;
    this.#settings = settings;
    this.#reserve = new ReserveFile(directory.reservePath);
    this.#log = loaded.log;
    directory.logEnd.advanceNow(this.#log);
    this.#base = loaded.base;
    this.#snapshotBytes = loaded.snapshotBytes;
    this.#logBytes = loaded.logBytes;
    this.#fallbackBytes = this.#measureFallback();
  }

  /** Loads a directory into an empty engine, and logs the engine's changes from then on. */
  static async open(engine: Engine, settings: DiskSettings, part: Part | null): Promise<Persistence> {
    let directory: StoreDirectory | null = null;
    let loaded: Loaded | null = null;
    try {
      directory = await StoreDirectory.open(settings.directory, part);
      const opened = directory;
      loaded = withoutLimits(engine, () => load(engine, opened));
      const persistence = new Persistence(engine, directory, settings, loaded);
      engine.context.journal = persistence;
      engine.reclaimer.enforceLimits();
      ignoreDiskFull(() => persistence.beginWrites());
      return persistence;
    } catch (error) {
      loaded?.log.close();
      directory?.release();
      throw diskError(settings.directory, error, false);
    }
  }

  put(key: Key, type: number, value: Source, expiresAtMs: number): void {
    this.#pending.add(Change.PUT, key, type, value, 0, expiresAtMs);
  }

  append(key: Key, from: number, value: Source, expiresAtMs: number): void {
    this.#pending.add(Change.APPEND, key, 0, value, from, expiresAtMs);
  }

  expire(key: Key, expiresAtMs: number): void {
    this.#pending.add(Change.EXPIRE, key, 0, "", 0, expiresAtMs);
  }

  remove(key: Key): void {
    this.#pending.add(Change.REMOVE, key);
  }

  /** Empties the directory. The caller then empties the engine. */
  clear(): void {
    if (this.#failure !== null) throw this.#failure;
    try {
      this.#dropSnapshot();
      const previous = this.#log;
      this.#log = this.#directory.clear(previous);
      this.#directory.logEnd.advanceNow(this.#log);
      previous.close();
      this.#reserve.shrink(reserveBytesFor(0, 0));
    } catch (error) {
      throw this.#fail(error, true);
    }
    this.#resetPending();
    this.#isDiskFull = false;
    this.#base = this.#log.generation;
    this.#snapshotBytes = 0;
    this.#fallbackBytes = 0;
    this.#logBytes = 0;
  }

  interrupt(): void {
    this.#fail(new Error("an exception interrupted a write"));
  }

  /** Throws if the log has failed. */
  checkWritable(): void {
    if (this.#failure !== null) throw this.#failure;
  }

  /** Throws, before the call changes anything, if the log cannot accept changes. A batch passes the number and size of its keys. */
  beginWrites(keys = 0, keyBytes = 0): void {
    this.checkWritable();
    const reserveBytes = this.#reserveBytes(keys, keyBytes);
    this.#callReserveBytes = reserveBytes;
    const { length } = this.#reserve;
    try {
      if (length < reserveBytes) this.#retryOnFullDisk(() => this.#reserve.grow(reserveBytes), 0);
    } catch (error) {
      // A refused batch must not keep the last free space from smaller writes.
      this.#reserve.shrink(Math.max(length, this.#reserveBytes(0, 0)));
      throw diskError(this.#directory.path, error, false);
    }
    if (this.#pending.payloadBytes > 0) this.#flush(false);
  }

  /** Logs the changes of a batch so far if they are large, which bounds the size of a frame. */
  continueWrites(): void {
    if (this.#pending.payloadBytes > BATCH_FRAME_BYTES) this.endWrites();
  }

  /** Logs the changes of a call. If it throws, they are in memory and may or may not become durable. */
  endWrites(): void {
    if (this.#pending.payloadBytes === 0) return;
    this.#flush(true);
    this.#paceSnapshot();
  }

  /**
   * As `endWrites` for a call that has only removed keys. Removals overtake the changes that a full disk has left pending, which were
   * never acknowledged. They also stay pending behind those changes, so that the log ends in the same state as the memory.
   */
  endRemovals(): void {
    this.#callReserveBytes = 0;
    const pending = this.#pending;
    if (pending.payloadBytes === this.#overtakenBytes) return;
    const frame = pending.removalsFrame(this.#overtakenBytes);
    if (frame.length > FRAME_HEADER_BYTES) this.#append(frame, true, true);
    if (frame.length === pending.frame.length) this.#resetPending();
    else this.#overtakenBytes = pending.payloadBytes;
    if (!this.#isDiskFull) this.#paceSnapshot();
    else if (this.#engine.context.control.total(Field.ENTRIES) === 0) this.clear();
  }

  stats(): LogStats {
    return {
      state: this.#failure !== null ? "failed" : this.#isDiskFull ? "disk-full" : "ok",
      ...this.#counts,
      unsyncedBytes: this.#log.length - this.#log.syncedBytes,
      logBytes: this.#log.length,
      snapshotBytes: this.#snapshotBytes,
      reserveBytes: this.#reserve.length,
    };
  }

  #paceSnapshot(): void {
    // A store that is killed before each snapshot ends starts with a greater excess every time, so one does end.
    // After a large deletion, a second snapshot replaces the large fallback.
    for (let round = 0; round < 2; round++) {
      const excessBytes = this.#excessBytes();
      if (excessBytes <= 0) return;
      this.#inBackground(() => {
        if (this.#snapshot === null) this.#beginSnapshot();
        while (this.#snapshot !== null && this.#snapshot.file.length < SNAPSHOT_PACE * excessBytes)
          this.#stepSnapshot();
      });
      if (this.#snapshot !== null) return;
    }
  }

  /** Returns by how much the log exceeds its limit, or the directory its budget. A snapshot is due if that is above 0. */
  #excessBytes(): number {
    const logExcessBytes = this.#logBytes - this.#logBytesMax;
    // The fallback counts as no less than a snapshot, which leaves room for the next one.
    const bytes = Math.max(this.#fallbackBytes, this.#snapshotBytes) + this.#snapshotBytes + this.#logBytes;
    if (bytes <= DIRECTORY_BASE_BYTES || this.#hasSnapshotFailed) return logExcessBytes;
    const budgetBytes = this.#budgetBytes;
    // Two logs share the part of the budget that two snapshots leave free.
    const shareBytes = Math.max(SNAPSHOT_LOG_BYTES, budgetBytes / 2 - this.#snapshotBytes);
    return Math.max(logExcessBytes, this.#logBytes - shareBytes, bytes - budgetBytes);
  }

  /** The limit of the directory that follows from the data. `snapshotLogBytes` turns it off. */
  get #budgetBytes(): number {
    if (this.#settings.snapshotLogBytes !== undefined) return Number.POSITIVE_INFINITY;
    const { state } = this.#engine.stripeOf(0);
    const liveBytes = this.#engine.memoryBytes - state.counter(Counter.DEAD_BYTES);
    // A new snapshot must fit, however small the keys are.
    return (
      DIRECTORY_SHARE * Math.max(liveBytes, state.get(Field.ENTRIES) * CHANGE_HEADER_BYTES) +
      DIRECTORY_BASE_BYTES
    );
  }

  #measureFallback(): number {
    return this.#directory.measure() - this.#snapshotBytes - this.#logBytes;
  }

  /** Continues a running snapshot, by at least one step. Returns whether none is running any more. */
  continueSnapshot(hasTime: () => boolean): boolean {
    this.#inBackground(() => {
      do this.#stepSnapshot();
      while (this.#snapshot !== null && hasTime());
    });
    return this.#snapshot === null;
  }

  snapshot(): void {
    try {
      this.#dropSnapshot();
      this.#beginSnapshot();
      while (this.#snapshot !== null) this.#stepSnapshot();
    } catch (error) {
      this.#dropSnapshot();
      throw diskError(this.#directory.path, error, false);
    }
  }

  /** Releases everything, and then throws if acknowledged writes may not be durable. */
  close(): void {
    try {
      this.checkWritable();
      // Changes that a full disk has left pending were never acknowledged, so they may be lost.
      if (this.#pending.payloadBytes > 0) ignoreDiskFull(() => this.#flush(false));
      // Finish a running snapshot, or a short-lived program would begin one in every run.
      this.continueSnapshot(() => true);
      this.#syncAndMark();
    } finally {
      this.#cancelSyncTimer();
      try {
        this.#dropSnapshot();
        this.#log.close();
      } finally {
        this.#directory.release();
      }
    }
  }

  get #logBytesMax(): number {
    const { snapshotLogBytes } = this.#settings;
    if (snapshotLogBytes !== undefined) return snapshotLogBytes + this.#snapshotBytes;
    return Math.min(SNAPSHOT_LOG_BYTES + this.#snapshotBytes, LOG_SHARE * this.#maxBytes);
  }

  /** The store's `maxBytes`, or the snapshot's size if greater: a store without eviction may have loaded more than its limit. */
  get #maxBytes(): number {
    return Math.max(this.#engine.parts.settings.maxBytes, this.#snapshotBytes);
  }

  #reserveBytes(newKeys: number, newKeyBytes: number): number {
    const { state } = this.#engine.stripeOf(0);
    return reserveBytesFor(
      state.get(Field.ENTRIES) + newKeys,
      state.counter(Counter.KEY_BYTES) + newKeyBytes,
    );
  }

  /**
   * Runs `write`. On a full disk, deletes the unfinished snapshot and the fallback files, and retries. Unless `reserveBytes` is
   * 0, it then releases that much of the reserve before each further attempt.
   */
  #retryOnFullDisk(write: () => void, reserveBytes: number): void {
    for (let attempts = 0; ; attempts++) {
      try {
        write();
        return;
      } catch (error) {
        if (!isNoSpace(error)) throw error;
        if (attempts === 0) {
          this.#dropSnapshot();
          this.#directory.removeBefore(this.#base);
          continue;
        }
        this.#isDiskFull = true;
        if (reserveBytes === 0 || !this.#reserve.release(reserveBytes)) throw error;
      }
    }
  }

  #flush(isAmbiguous: boolean): void {
    this.#append(this.#pending.frame, isAmbiguous, false);
    this.#resetPending();
    this.#isDiskFull = false;
  }

  #resetPending(): void {
    this.#pending.reset();
    this.#overtakenBytes = 0;
  }

  #append(frame: Buffer, isAmbiguous: boolean, mayUseReserve: boolean): void {
    try {
      this.#retryOnFullDisk(() => this.#log.append(frame), mayUseReserve ? frame.length : 0);
    } catch (error) {
      if (!isNoSpace(error)) this.#fail(error);
      throw diskError(this.#directory.path, error, isAmbiguous);
    }
    this.#logBytes += frame.length;
    this.#counts.appends++;
    this.#counts.appendedBytes += frame.length;
    const { fsync } = this.#settings;
    // The timer cannot fire while the program writes in a loop.
    if (fsync.type === "always" || (fsync.type === "interval" && performance.now() >= this.#syncDueMs))
      this.#sync(isAmbiguous);
    else if (fsync.type === "interval" && this.#syncTimer === null) {
      this.#syncDueMs = performance.now() + fsync.intervalMs;
      this.#syncTimer = setTimeout(
        () => this.#inBackground(() => this.#syncAndMark()),
        fsync.intervalMs,
      ).unref();
    }
  }

  #sync(isAmbiguous = false): void {
    this.#cancelSyncTimer();
    if (this.#failure !== null) throw this.#failure;
    if (this.#log.syncedBytes === this.#log.length) return;
    try {
      this.#log.sync();
      this.#directory.logEnd.advance(this.#log);
      this.#counts.syncs++;
    } catch (error) {
      throw this.#fail(error, isAmbiguous);
    }
  }

  /** Syncs, and appends an empty frame, which lets recovery distinguish damage to any earlier frame from a torn write. */
  #syncAndMark(): void {
    this.#sync();
    // On a full disk, the frame would use up the reserve.
    if (this.#pending.payloadBytes > 0 || this.#isDiskFull) return;
    try {
      this.#log.append(this.#pending.frame);
    } catch (error) {
      // All changes are durable without the empty frame.
      if (!isNoSpace(error)) throw diskError(this.#directory.path, error, false);
    }
  }

  #cancelSyncTimer(): void {
    if (this.#syncTimer !== null) clearTimeout(this.#syncTimer);
    this.#syncTimer = null;
    this.#syncDueMs = Number.POSITIVE_INFINITY;
  }

  #beginSnapshot(): void {
    this.#sync();
    // The store and the log both grow while the snapshot is written.
    const neededBytes = this.#engine.memoryBytes * (1 + 2 / SNAPSHOT_PACE);
    const bytesMax = Math.min(DIRECTORY_SHARE * this.#maxBytes, this.#budgetBytes);
    if (neededBytes > Math.min(bytesMax - this.#directory.measure(), this.#directory.freeBytes()))
      this.#directory.removeBefore(this.#base);
    const generation = this.#log.generation + 1;
    const log = FrameFile.create(this.#directory.pathOf("log", generation), generation, this.#log.length);
    try {
      log.publish();
    } catch (error) {
      log.discard();
      throw error;
    }
    const previous = this.#log;
    this.#log = log;
    try {
      previous.close();
      syncDirectoryOf(log.path);
      this.#directory.logEnd.advanceNow(log);
    } catch (error) {
      throw this.#fail(error);
    }
    const file = FrameFile.create(this.#directory.pathOf("snapshot", generation), generation, 0);
    this.#snapshot = new SnapshotWriter(this.#engine, file);
  }

  #stepSnapshot(): void {
    if (this.#snapshot === null || !this.#snapshot.step()) return;
    const { file } = this.#snapshot;
    // The snapshot may contain any change made so far, so the log must not lose one.
    this.#sync();
    file.publish();
    this.#snapshot = null;
    file.close();
    syncDirectoryOf(file.path);
    const fallback = this.#base;
    this.#base = file.generation;
    this.#snapshotBytes = file.length;
    this.#logBytes = this.#log.length;
    this.#counts.snapshots++;
    this.#directory.removeBefore(fallback);
    this.#fallbackBytes = this.#measureFallback();
    this.#hasSnapshotFailed = false;
    this.#reserve.shrink(Math.max(this.#callReserveBytes, this.#reserveBytes(0, 0)));
  }

  #dropSnapshot(): void {
    const snapshot = this.#snapshot;
    this.#snapshot = null;
    snapshot?.file.discard();
  }

  /** Runs a background snapshot or sync. A failure emits a warning; if the log has failed, the next write throws too. */
  #inBackground(work: () => void): void {
    try {
      work();
    } catch (error) {
      const { message, code } = diskError(this.#directory.path, error, false);
      process.emitWarning(`a snapshot or sync of an embedded store failed: ${message}`, { code });
      this.#logBytes = 0;
      this.#hasSnapshotFailed = true;
      this.#dropSnapshot();
    }
  }

  /** Refuses all further writes. Returns the error for the call that met the failure. */
  #fail(cause: unknown, ambiguous = false): CremaError {
    const message = `the log in ${this.#directory.path} failed, and writes are refused until the store is opened again: ${reasonOf(cause)}`;
    this.#failure ??= new CremaError("CREMA_STORE_UNWRITABLE", message, { cause });
    return new CremaError("CREMA_STORE_UNWRITABLE", message, { cause, ambiguous });
  }
}

/**
 * Runs `work` with limits and expiry turned off. The log records every eviction and expiry, so loading must cause none of its
 * own. The same keys can also need a little more memory than they did before, and a full store must still open.
 */
function withoutLimits(engine: Engine, work: () => Loaded): Loaded {
  const { context } = engine;
  const { pool, entriesMax, nowMs } = context;
  const { limit } = pool;
  pool.limit = context.control.owners.length;
  context.entriesMax = Number.POSITIVE_INFINITY;
  context.nowMs = () => Number.NEGATIVE_INFINITY;
  try {
    return work();
  } finally {
    pool.limit = limit;
    context.entriesMax = entriesMax;
    context.nowMs = nowMs;
  }
}

/** Runs `work` and ignores CREMA_DISK_FULL. A later write repeats the work and reports the error. */
function ignoreDiskFull(work: () => void): void {
  try {
    work();
  } catch (error) {
    if (errorCode(error) !== "CREMA_DISK_FULL") throw error;
  }
}

function diskError(directory: string, cause: unknown, ambiguous: boolean): CremaError {
  if (cause instanceof CremaError) return cause;
  if (!isNoSpace(cause))
    return new CremaError(
      "CREMA_STORE_UNWRITABLE",
      `cannot use the directory ${directory}: ${reasonOf(cause)}`,
      { cause, ambiguous },
    );
  const options = { cause, ambiguous, retryable: !ambiguous };
  return new CremaError(
    "CREMA_DISK_FULL",
    `the disk of the directory ${directory} is full: free some space`,
    options,
  );
}

function reasonOf(error: unknown): string {
  return isError(error) ? error.message : String(error);
}

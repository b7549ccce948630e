/**
 * Group commit: whatever is given in one turn of the event loop, and while a write is under way, is the next write, with one
 * sync. One write at a time, so that what a crash leaves is always a first part of the sequence, and so that a torn write is
 * the last one. What is removed is a write like others, and waits its turn.
 *
 * A full disk is waited for: the database is closed and opened again (after a failed write it takes no more), and the same records
 * are written again under the same keys. Nothing is confirmed meanwhile. So is a system that is short of descriptors or memory. Any other
 * failure is final.
 */

import { backoffMs } from "../../foundation/base/backoff.ts";
import type { Votes } from "../log-store/lasting-changes.ts";
import type { StoredRecord } from "../log-store/store-record.ts";
import { type LateSync, mayPass } from "./late-sync.ts";
import type { RecordDatabase } from "./level-database.ts";
import { isNoSpace } from "./store-error.ts";

/** What has to be durable before a record is confirmed, where it is synced late. */
export interface Lasting {
  /** The record itself, with all before it. */
  readonly record: boolean;
  readonly votes: Votes | null;
}

interface Queued extends StoredRecord {
  readonly lasting: Lasting;
  readonly done: (error: Error | null) => void;
}

/** Work on the database that is done in steps between the writes. */
interface Chore {
  /** Resolves with true after the last step. A step that has failed may be repeated. */
  readonly step: () => Promise<boolean>;
  readonly done: (error: Error | null) => void;
}

export interface RecordQueueParts {
  readonly database: RecordDatabase;
  /** Syncs what was confirmed before; null: everything is synced first. */
  readonly lateSync: LateSync | null;
  /** Whether the disk has space for `bytes` more. */
  readonly hasSpace: (bytes: number) => Promise<boolean>;
  /** The disk is full, or the system short of something for long (why), or is not any more (null). */
  readonly onFull: (reason: string | null) => void;
  /** Nothing will be written any more. */
  readonly onFailed: (error: Error) => void;
}

export interface QueueCounters {
  readonly writes: number;
  readonly records: number;
  readonly bytes: number;
  readonly syncs: number;
  /** What these syncs took together, as far as they have ended. */
  readonly syncMs: number;
}

/** How often a full disk is looked at again. */
const SPACE_POLL_MS = 250;
/**
 * Where there is space and writes fail all the same, the user is over a quota or the system short of descriptors. Each attempt opens the database anew, so pauses grow to this.
 */
const ATTEMPT_PAUSE_MS_MAX = 4_000;
/** A shortage that passes within so many attempts, some 2 s, is no reason to hand over. */
const QUIET_ATTEMPTS = 3;
/** LevelDB removes so many in one batch: writes wait for one of them at most. */
const REMOVED_AT_ONCE = 2_000;

export class RecordQueue {
  readonly #parts: RecordQueueParts;
  #waiting: Queued[] = [];
  readonly #chores: Chore[] = [];
  #scheduled = false;
  #writing = false;
  #failure: Error | null = null;
  #full = false;
  #closed = false;
  #wakeFromFull: (() => void) | null = null;
  /** Writes that failed for want of something since one did not. */
  #attempts = 0;
  #onIdle: (() => void)[] = [];
  readonly #counters = { writes: 0, records: 0, bytes: 0, syncs: 0, syncMs: 0 };

  constructor(parts: RecordQueueParts) {
    this.#parts = parts;
  }

  get failure(): Error | null {
    return this.#failure;
  }

  get counters(): QueueCounters {
    const { lateSync } = this.#parts;
    const { syncs, syncMs } = this.#counters;
    return {
      ...this.#counters,
      syncs: syncs + (lateSync?.syncs ?? 0),
      syncMs: syncMs + (lateSync?.syncMs ?? 0),
    };
  }

  /** Sequence numbers ascend. `done` is called in order: the record is as durable as the policy says, and whatever of it is `lasting` for good. */
  add(sequence: number, bytes: Uint8Array, lasting: Lasting, done: (error: Error | null) => void): void {
    if (this.#failure !== null || this.#closed) {
      done(this.#refusal());
      return;
    }
    this.#waiting.push({ sequence, bytes, lasting, done });
    this.#schedule();
  }

  /** Begins to write what waits now instead of at the end of the turn. */
  start(): void {
    if (this.#failure === null) void this.#drain();
  }

  /** Removes the records `from` .. `to - 1`, some at a time, between the writes. */
  remove(from: number, to: number): Promise<void> {
    const { database } = this.#parts;
    let next = from;
    return this.betweenWrites(async () => {
      const end = Math.min(next + REMOVED_AT_ONCE, to);
      await database.remove(next, end);
      // Were it not synced before the next write, that one could reach the disk with a hole before it, which looks like damage.
      if (this.#parts.lateSync === null) await database.sync();
      next = end;
      return end === to;
    });
  }

  /** Runs `step` between the writes until it resolves with true. Its failures count as those of a write. */
  betweenWrites(step: () => Promise<boolean>): Promise<void> {
    if (this.#failure !== null || this.#closed) return Promise.reject(this.#refusal());
    return new Promise((resolve, reject) => {
      const done = (error: Error | null): void => (error === null ? resolve() : reject(error));
      this.#chores.push({ step, done });
      this.#schedule();
    });
  }

  /** Takes nothing more. Idempotent. */
  fail(error: unknown): void {
    if (this.#failure !== null) return;
    this.#failure = errorOf(error);
    this.#parts.onFailed(this.#failure);
  }

  /** Resolves when nothing waits or is under way. Does not wait for a full disk. */
  idle(): Promise<void> {
    if (!this.#writing && !this.#hasWork) return Promise.resolve();
    return new Promise((resolve) => void this.#onIdle.push(resolve));
  }

  /** Takes nothing more. Resolves when what was taken is written, or is refused because the disk is full. */
  async close(): Promise<void> {
    this.#closed = true;
    this.#wakeFromFull?.();
    await this.idle();
    if (this.#failure === null) await this.#parts.lateSync?.close();
  }

  get #hasWork(): boolean {
    return this.#waiting.length > 0 || this.#chores.length > 0;
  }

  #schedule(): void {
    if (this.#scheduled || this.#writing) return;
    this.#scheduled = true;
    // At the end of the turn: what its other groups write belongs to the same sync.
    queueMicrotask(() => {
      this.#scheduled = false;
      void this.#drain();
    });
  }

  async #drain(): Promise<void> {
    if (this.#writing) return;
    this.#writing = true;
    while (this.#hasWork && this.#failure === null) {
      if (this.#waiting.length > 0) await this.#writeWaiting();
      if (this.#chores.length > 0 && this.#failure === null) await this.#stepChore();
    }
    this.#writing = false;
    for (const { done } of this.#waiting.splice(0)) done(this.#failure);
    for (const { done } of this.#chores.splice(0)) done(this.#refusal());
    for (const idle of this.#onIdle.splice(0)) idle();
  }

  async #writeWaiting(): Promise<void> {
    const batch = this.#waiting;
    this.#waiting = [];
    const bytes = batch.reduce((sum, record) => sum + record.bytes.length, 0);
    const error = await this.#persist(bytes, () => this.#write(batch));
    if (error === null) {
      this.#counters.writes++;
      this.#counters.records += batch.length;
      this.#counters.bytes += bytes;
    } else {
      this.fail(error);
    }
    for (const { done } of batch) done(error);
  }

  async #write(batch: readonly Queued[]): Promise<void> {
    const { database, lateSync } = this.#parts;
    const beganMs = performance.now();
    await database.write(batch, lateSync === null);
    if (lateSync === null) {
      this.#counters.syncs++;
      this.#counters.syncMs += performance.now() - beganMs;
      return;
    }
    lateSync.written((batch.at(-1) as Queued).sequence);
    if (lateSync.isOverdue || batch.some(({ lasting }) => lasting.record)) {
      await lateSync.now();
      return;
    }
    const votes = batch.flatMap(({ lasting }) => [...(lasting.votes ?? [])]);
    if (votes.length > 0) await lateSync.keepVotes(new Map(votes));
  }

  async #stepChore(): Promise<void> {
    const [chore] = this.#chores;
    if (chore === undefined) return;
    let isDone = false;
    const error = await this.#persist(0, async () => {
      isDone = await chore.step();
    });
    if (error !== null) this.fail(error);
    if (error === null && !isDone) return;
    this.#chores.shift();
    chore.done(error);
  }

  /**
   * Does `work`, again if there was no space, descriptor or memory for it. Whatever was confirmed before is untouched by that, and the same
   * records under the same numbers replace what an attempt has left.
   */
  async #persist(bytes: number, work: () => Promise<void>): Promise<Error | null> {
    for (;;) {
      try {
        await work();
        this.#attempts = 0;
        if (this.#full) this.#setFull(null);
        return null;
      } catch (error) {
        if (!mayPass(error)) return errorOf(error);
        const refused = await this.#waitUntilPossible(bytes, errorOf(error));
        if (refused !== null) return refused;
      }
    }
  }

  /** null: it may be possible now, and the database is open again. */
  async #waitUntilPossible(bytes: number, first: Error): Promise<Error | null> {
    const { database, lateSync, hasSpace } = this.#parts;
    this.#tellWhy(first);
    await database.close();
    await this.#pauseAfterAttempt();
    while (!this.#closed) {
      try {
        if (!(await hasSpace(bytes))) {
          await this.#pause(SPACE_POLL_MS);
          continue;
        }
        await database.open();
        await lateSync?.opened();
        return null;
      } catch (error) {
        if (!mayPass(error)) return errorOf(error);
        this.#tellWhy(error);
        // It may be open by now, and would be in its own way.
        await database.close();
        await this.#pauseAfterAttempt();
      }
    }
    return first;
  }

  #tellWhy(error: unknown): void {
    if (this.#full) return;
    if (isNoSpace(error)) this.#setFull("the disk is full");
    else if (this.#attempts >= QUIET_ATTEMPTS)
      this.#setFull(
        `the system has no file descriptors or memory left for the store (${errorOf(error).message})`,
      );
  }

  #pauseAfterAttempt(): Promise<void> {
    return this.#pause(backoffMs({ firstMs: SPACE_POLL_MS, maxMs: ATTEMPT_PAUSE_MS_MAX }, this.#attempts++));
  }

  /** Ends early when the queue is closed. */
  #pause(durationMs: number): Promise<void> {
    if (this.#closed) return Promise.resolve();
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, durationMs);
      this.#wakeFromFull = () => {
        clearTimeout(timer);
        resolve();
      };
    });
  }

  #refusal(): Error {
    return this.#failure ?? new Error("the store is closed");
  }

  #setFull(reason: string | null): void {
    this.#full = reason !== null;
    this.#parts.onFull(reason);
  }
}

function errorOf(error: unknown): Error {
  return error instanceof Error ? error : new Error(String(error));
}

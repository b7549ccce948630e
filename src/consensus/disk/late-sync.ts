/**
 * Syncs a log whose records are confirmed before they are synced: after an interval, or when somebody has to be sure of what is written.
 * Each sync ends with a mark of how far it reached, so that what a loss of power may cost is known afterwards. @see sync-mark.ts
 */
import type { Votes } from "../log-store/lasting-changes.ts";
import type { RecordDatabase } from "./level-database.ts";
import { isNoSpace, isShortage } from "./store-error.ts";
import type { Marked, SyncMark } from "./sync-mark.ts";

export interface LateSyncParts {
  readonly database: RecordDatabase;
  readonly mark: Pick<SyncMark, "write">;
  readonly keepVotes: (votes: Votes) => Promise<void>;
  /** Within how many milliseconds everything is synced; null: when the system likes. */
  readonly intervalMs: number | null;
  /** A sync that nobody waited for has failed, and it is of no use to try again. */
  readonly onFailed: (error: unknown) => void;
}

/** Where a sync could not begin, or its mark had no space, it is tried again after so long at least. */
const AGAIN_MS = 250;

/** Whether `error` is for want of space, descriptors or memory only, so that the same may succeed later. */
export function mayPass(error: unknown): boolean {
  return !(error instanceof FailedSync) && (isNoSpace(error) || isShortage(error));
}

export class LateSync {
  readonly #parts: LateSyncParts;
  /** What the mark should say as soon as a sync has reached it. */
  #wanted: Marked = { to: 0, from: 1 };
  #marked: Marked = { to: 0, from: 1 };
  /** How often the database was opened, and the last of these times that the mark knows of: LevelDB syncs all logs then. */
  #openings = 0;
  #markedOpening = 0;
  #running: Promise<void> | null = null;
  #failure: FailedSync | null = null;
  #timer: NodeJS.Timeout | null = null;
  #closed = false;
  #isOverdue = false;
  syncs = 0;
  /** What these took together, as far as they have ended. */
  syncMs = 0;

  constructor(parts: LateSyncParts) {
    this.#parts = parts;
  }

  /** What was written is not synced in time: nothing more may be confirmed before a sync, or a loss of power would cost more than it may. */
  get isOverdue(): boolean {
    return this.#isOverdue;
  }

  /** The database was opened, for the first time or again: a mark of the time before does not count. */
  async opened(written: Marked = this.#wanted): Promise<void> {
    this.#wanted = written;
    this.#openings++;
    await this.now();
  }

  /** Everything up to the record `to` is written. */
  written(to: number): void {
    this.#wanted = { ...this.#wanted, to };
    const { intervalMs } = this.#parts;
    if (intervalMs !== null) this.#syncIn(intervalMs);
  }

  /** Resolves when `votes` are durable: they do not wait for the log. */
  keepVotes(votes: Votes): Promise<void> {
    return this.#parts.keepVotes(votes);
  }

  /** Nothing before the record `from` is needed, as soon as everything is synced that is written now: so when it resolves. */
  async needOnlyFrom(from: number): Promise<void> {
    this.#wanted = { ...this.#wanted, from };
    await this.now();
  }

  /** Resolves when all that is written now is synced. After a sync that failed it rejects for ever: nobody knows what is on the disk. */
  async now(): Promise<void> {
    const wanted = this.#wanted;
    while (this.#markedOpening < this.#openings || !reaches(this.#marked, wanted)) {
      if (this.#failure !== null) throw this.#failure;
      this.#running ??= this.#sync();
      await this.#running;
    }
  }

  /** Syncs what is left, if `database` can still be asked. */
  async close(): Promise<void> {
    this.#closed = true;
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
    await this.now();
  }

  #syncIn(delayMs: number): void {
    if (this.#timer !== null || this.#closed) return;
    this.#timer = setTimeout(() => {
      this.#timer = null;
      this.now().catch((error: unknown) => {
        if (!mayPass(error)) return this.#parts.onFailed(error);
        this.#isOverdue = true;
        this.#syncIn(Math.max(delayMs, AGAIN_MS));
      });
    }, delayMs);
  }

  async #sync(): Promise<void> {
    const reached = this.#wanted;
    const opening = this.#openings;
    this.syncs++;
    const beganMs = performance.now();
    try {
      await this.#parts.database.sync().catch((error: unknown) => {
        // What could not be opened was not synced, so no page was lost by it.
        if (isShortage(error)) throw error;
        this.#failure = new FailedSync(error);
        throw this.#failure;
      });
      this.syncMs += performance.now() - beganMs;
      await this.#parts.mark.write(reached);
      this.#marked = reached;
      this.#markedOpening = opening;
      this.#isOverdue = false;
    } finally {
      this.#running = null;
    }
  }
}

/** Whatever it was that failed: it is of no use to try again. A system may tell once of a page that it lost, and then forget it. */
export class FailedSync extends Error {
  override readonly name = "FailedSync";

  constructor(cause: unknown) {
    super(`the log could not be synced: ${cause instanceof Error ? cause.message : String(cause)}`, {
      cause,
    });
  }
}

function reaches(marked: Marked, wanted: Marked): boolean {
  return marked.to >= wanted.to && marked.from >= wanted.from;
}

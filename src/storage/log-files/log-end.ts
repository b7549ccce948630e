/**
 * Detects a log that has lost its end. After a crash, a log may end in a torn write, which is safe to drop. A log that has lost
 * acknowledged records looks the same, so a mark outside the log stores how far the log was synced.
 *
 * The mark is written after the records that it covers. It may therefore be too low, but is never too high, and it is exact after a clean
 * stop. Nodes, the embedded store and read replicas all keep their mark with this class, each in its own file format.
 *
 * @see docs/decisions/0011-log-in-leveldb.md
 */
import type { Clock, Timer } from "../../foundation/ports/clock.ts";

/** The mark is written at most this often, so it lags by this much when the process is killed. */
const WRITE_EVERY_MS = 10;
const RETRY_MS = 1_000;

/** Stores a mark in the format of one kind of log. */
export interface MarkFile<Mark> {
  readonly path: string;
  /** The interval at which the mark is synced, and so its lag after a power failure. With null, only `close` asks for a sync. */
  readonly syncEveryMs: number | null;
  /** Replaces the stored mark. Calls never overlap. If this method is synchronous, all methods of {@link LogEnd} are too. */
  write(mark: Mark, sync: boolean): Promise<void> | void;
}

/** Returns the message for a log that ends before its mark: what was found, and the operator's two choices. */
export function lostEndMessage(finding: string, remedy: string, markPath: string): string {
  return `${finding}. ${remedy}, or delete ${markPath} to accept the loss`;
}

/** Decides when the mark of a log is written and synced. */
export class LogEnd<Mark> {
  readonly #file: MarkFile<Mark>;
  readonly #clock: Pick<Clock, "nowMs" | "setTimer">;
  readonly #warn: (message: string) => void;
  #mark: Mark | null = null;
  /** The state of the newest mark, assuming that the running write succeeds. */
  #state: "unwritten" | "written" | "synced" = "synced";
  #writeAtMs = Number.NEGATIVE_INFINITY;
  #syncedAtMs = Number.NEGATIVE_INFINITY;
  #timer: Timer | null = null;
  #writing: Promise<void> | null = null;
  #hasWarned = false;
  #isClosed = false;

  constructor(
    file: MarkFile<Mark>,
    clock: Pick<Clock, "nowMs" | "setTimer">,
    warn: (message: string) => void,
  ) {
    this.#file = file;
    this.#clock = clock;
    this.#warn = warn;
  }

  /** Notes that the log is synced up to `mark`. Marks that follow each other closely share one write. */
  advance(mark: Mark): void {
    if (this.#accept(mark)) this.#writeWhenDue();
  }

  /** Writes `mark` without delay, and starts no timer. If the write fails, the next mark or `close` replaces it. */
  advanceNow(mark: Mark): Promise<void> | void {
    if (this.#accept(mark)) return this.#write(false);
  }

  /** Writes and syncs the final mark, and ignores later ones. It may be called more than once. */
  close(): Promise<void> | void {
    this.#isClosed = true;
    this.#timer?.cancel();
    return this.#write(true);
  }

  #accept(mark: Mark): boolean {
    if (this.#isClosed) return false;
    this.#mark = mark;
    this.#state = "unwritten";
    return true;
  }

  /** Checks the time on every call, because a program that writes in a synchronous loop lets no timer run. */
  #writeWhenDue(): void {
    const { syncEveryMs } = this.#file;
    const nowMs = this.#clock.nowMs();
    if (this.#writing === null && nowMs >= this.#writeAtMs)
      void this.#write(syncEveryMs !== null && nowMs - this.#syncedAtMs >= syncEveryMs);
    if (this.#writing === null && this.#isStored(syncEveryMs !== null)) return;
    const delayMs = this.#writeAtMs > nowMs ? this.#writeAtMs - nowMs : WRITE_EVERY_MS;
    this.#timer ??= this.#clock.setTimer(Math.ceil(delayMs), () => {
      this.#timer = null;
      this.#writeWhenDue();
    });
  }

  #isStored(needsSync: boolean): boolean {
    return this.#state === "synced" || (this.#state === "written" && !needsSync);
  }

  #write(sync: boolean): Promise<void> | void {
    if (this.#writing !== null) return this.#writing.then(() => this.#write(sync));
    if (this.#mark === null || this.#isStored(sync)) return;
    const nowMs = this.#clock.nowMs();
    this.#state = sync ? "synced" : "written";
    this.#writeAtMs = nowMs + WRITE_EVERY_MS;
    if (sync) this.#syncedAtMs = nowMs;
    try {
      const written = this.#file.write(this.#mark, sync);
      if (written === undefined) return;
      this.#writing = written
        .catch((error: unknown) => this.#onFailure(error))
        .finally(() => {
          this.#writing = null;
        });
      return this.#writing;
    } catch (error) {
      this.#onFailure(error);
    }
  }

  /** A failed write only weakens the detection of later damage, so it causes one warning and does not stop the log. */
  #onFailure(error: unknown): void {
    this.#state = "unwritten";
    this.#writeAtMs = this.#clock.nowMs() + RETRY_MS;
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    this.#warn(
      `cannot write ${this.#file.path}; a loss of the log's end may go undetected: ${String(error)}`,
    );
  }
}

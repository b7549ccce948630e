/** Events and warnings of workers go through their parent, which logs once what several of them report. */
import type { EntryFields, Logger } from "../daemon/log.ts";

/** The window in which equal reports from a machine's workers count as one. */
const DUPLICATE_WINDOW_MS = 30_000;
const SUBJECTS_MAX = 1_000;

/** A worker's message to its parent. */
export interface SharedLine extends EntryFields {
  readonly type: "log";
  readonly level: "info" | "warn";
  readonly message: string;
  /** Equal for lines that report the same thing. */
  readonly subject: string;
}

/** Logs repetitions by other workers at the level `debug`. What one worker reports twice has happened twice. */
export class MachineLog {
  readonly #log: Pick<Logger, "debug" | "info" | "warn">;
  /** The recent reports by subject, oldest first. */
  readonly #recent = new Map<string, { readonly atMs: number; readonly workers: Set<number> }>();

  constructor(log: Pick<Logger, "debug" | "info" | "warn">) {
    this.#log = log;
  }

  write(worker: number, { level, message, event, nodes, subject }: SharedLine, nowMs: number): void {
    for (const [oldest, { atMs }] of this.#recent) {
      if (nowMs - atMs < DUPLICATE_WINDOW_MS && this.#recent.size < SUBJECTS_MAX) break;
      this.#recent.delete(oldest);
    }
    const workers = this.#recent.get(subject)?.workers;
    const isRepetition = workers !== undefined && !workers.has(worker);
    if (isRepetition) workers.add(worker);
    else {
      this.#recent.delete(subject);
      this.#recent.set(subject, { atMs: nowMs, workers: new Set([worker]) });
    }
    this.#log[isRepetition ? "debug" : level]({ worker, event, ...(nodes && { nodes }) }, message);
  }
}

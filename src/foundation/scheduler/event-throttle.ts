/** Limits how often an event is reported that could repeat with every packet. */
// @public

/** Subjects remembered. Beyond that the one that was silent longest is forgotten. */
const SUBJECTS_MAX = 64;

/** At most one event per subject and interval. */
export class EventThrottle {
  readonly #intervalMs: number;
  readonly #lastMs = new Map<string, number>();

  constructor(intervalMs: number) {
    this.#intervalMs = intervalMs;
  }

  /** Whether an event about `subject` may be reported now. If so, it counts as reported. */
  allow(nowMs: number, subject = ""): boolean {
    const lastMs = this.#lastMs.get(subject);
    if (lastMs !== undefined && nowMs - lastMs < this.#intervalMs) return false;
    this.#lastMs.delete(subject);
    this.#lastMs.set(subject, nowMs);
    if (this.#lastMs.size > SUBJECTS_MAX) {
      for (const first of this.#lastMs.keys()) {
        this.#lastMs.delete(first);
        break;
      }
    }
    return true;
  }
}

/** Asks for the heads of all shards once a second, and passes them to all cursors of a process. It is idle while there is no cursor. */
import type { Clock, Timer } from "../../foundation/ports/clock.ts";
import type { HeadSource, LogHeads } from "./log-heads.ts";

/** Cursors compare their positions with the heads at this interval. */
export const CHECK_MS = 500;
const CHECKS_PER_ROUND = 2;

/** A cursor whose progress is compared with confirmed heads. @see LogCursor */
export interface CheckedCursor {
  /** Takes the result of a round that was requested at `askedAtMs`. @see HeadSource.ask */
  expect(heads: LogHeads, askedAtMs: number): void;
  check(): void;
}

export class ProgressChecks {
  readonly #clock: Clock;
  readonly #heads: HeadSource;
  readonly #cursors = new Set<CheckedCursor>();
  #timer: Timer | null = null;
  #checks = 0;
  #isRoundDue = false;

  constructor(clock: Clock, heads: HeadSource) {
    this.#clock = clock;
    this.#heads = heads;
  }

  add(cursor: CheckedCursor): void {
    this.#cursors.add(cursor);
    this.#timer ??= this.#clock.setTimer(CHECK_MS, () => this.#check());
  }

  delete(cursor: CheckedCursor): void {
    this.#cursors.delete(cursor);
    if (this.#cursors.size > 0) return;
    this.#timer?.cancel();
    this.#timer = null;
  }

  /** Requests a round at the end of this turn. */
  askSoon(): void {
    if (this.#isRoundDue) return;
    this.#isRoundDue = true;
    this.#clock.defer(() => {
      this.#isRoundDue = false;
      if (this.#cursors.size > 0) void this.#ask();
    });
  }

  /** Rounds may overlap, so that one which waits for an unreachable node does not delay the next. */
  #check(): void {
    this.#timer = this.#clock.setTimer(CHECK_MS, () => this.#check());
    if (++this.#checks % CHECKS_PER_ROUND === 0) void this.#ask();
    for (const cursor of [...this.#cursors]) if (this.#cursors.has(cursor)) cursor.check();
  }

  async #ask(): Promise<void> {
    const askedAtMs = this.#clock.nowMs();
    const cursors = [...this.#cursors];
    const result = await this.#heads.ask();
    for (const cursor of cursors) if (this.#cursors.has(cursor)) cursor.expect(result, askedAtMs);
  }
}

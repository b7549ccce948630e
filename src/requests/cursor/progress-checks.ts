/** Asks for the heads of all shards once a second, and passes them to all cursors of a process. It is idle while there is no cursor. */
import { SINCE, type VersionGate } from "../../foundation/base/cluster-version.ts";
import type { Clock, Timer } from "../../foundation/ports/clock.ts";
import type { RequestApi } from "../contracts/request-api.ts";
import { ReadHeads } from "./legacy/read-heads.ts";
import type { HeadSource, LogHeads } from "./log-heads.ts";

/** Cursors compare their positions with the heads at this interval. */
export const CHECK_MS = 500;
const CHECKS_PER_ROUND = 2;

/** A cursor whose progress is compared with confirmed heads. @see LogCursor */
export interface CheckedCursor {
  /** Takes the result of a round that was requested at `askedAtMs`. @see HeadSource.ask */
  expect(heads: LogHeads | null, askedAtMs: number): void;
  check(): void;
}

export interface ProgressChecksDeps {
  readonly clock: Clock;
  readonly version: VersionGate;
  readonly heads: HeadSource;
  router(): Pick<RequestApi, "read" | "shardMap">;
}

export class ProgressChecks {
  readonly #deps: ProgressChecksDeps;
  readonly #oldHeads: HeadSource;
  readonly #cursors = new Set<CheckedCursor>();
  #timer: Timer | null = null;
  #checks = 0;
  #isRoundDue = false;

  constructor(deps: ProgressChecksDeps) {
    this.#deps = deps;
    this.#oldHeads = new ReadHeads(deps.router);
  }

  add(cursor: CheckedCursor): void {
    this.#cursors.add(cursor);
    this.#timer ??= this.#deps.clock.setTimer(CHECK_MS, () => this.#check());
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
    this.#deps.clock.defer(() => {
      this.#isRoundDue = false;
      if (this.#cursors.size > 0) void this.#ask();
    });
  }

  /** Rounds may overlap, so that one which waits for an unreachable node does not delay the next. */
  #check(): void {
    this.#timer = this.#deps.clock.setTimer(CHECK_MS, () => this.#check());
    if (++this.#checks % CHECKS_PER_ROUND === 0) void this.#ask();
    for (const cursor of [...this.#cursors]) if (this.#cursors.has(cursor)) cursor.check();
  }

  async #ask(): Promise<void> {
    const { clock, version, heads } = this.#deps;
    const askedAtMs = clock.nowMs();
    const cursors = [...this.#cursors];
    const result = await (version.allows(SINCE.logHeads) ? heads : this.#oldHeads).ask();
    for (const cursor of cursors) if (this.#cursors.has(cursor)) cursor.expect(result, askedAtMs);
  }
}

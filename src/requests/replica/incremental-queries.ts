/**
 * Schedules the reads of one node that go through very many members. A few pieces run in each turn of the event loop, so other requests
 * are served in between.
 *
 * One read runs to its end before the next begins, and only much shorter reads run beside it. If all advanced together, they would all hold
 * their partial results, and all miss their deadlines. A read that waits holds only its frozen view, which keeps its place among the writes.
 * @see docs/decisions/0081-overload.md
 */

import type { Clock, Timer } from "../../foundation/ports/clock.ts";
import type { TurnNotes } from "../../foundation/scheduler/turn-watch.ts";
import type { AttemptSink } from "../../requests/contracts/attempt.ts";
import type { IncrementalQuery } from "../../storage/shard/execution/incremental-query.ts";

/** A piece takes about a millisecond. */
const PIECES_PER_TURN = 4;
const RUNNING_MAX = 4;
export const WAITING_READS_MAX = 4_096;
/** A read may start out of turn if its effort is at most this share of that of each running one. */
const OVERTAKING_SHARE = 1 / 4;
/** A read that has waited for this share of its time is refused. It needs the rest to run, and to deliver its reply. */
const WAITING_SHARE = 3 / 4;
/** The timeout that is assumed for a requester that has not sent its own. */
const ASSUMED_TIMEOUT_MS = 5_000;
/** After a requester has given up, the newest reads start first for this long, because the oldest are about to be given up too. */
const NEWEST_FIRST_MS = 2_000;
/** The interval at which the queue is checked while no read can start. */
const BLOCKED_CHECK_MS = 10;

interface LongRead {
  readonly answer: IncrementalQuery;
  readonly sink: AttemptSink;
  readonly sinceMs: number;
  isOvertaking: boolean;
}

export class IncrementalQueries {
  /** Returns whether the node has memory for another large reply. */
  hasReplyRoom: () => boolean = () => true;
  readonly counters = { refused: 0, cancelled: 0 };
  readonly #clock: Clock;
  readonly #turns: TurnNotes;
  /** The running reads, in the order of their next pieces. */
  readonly #running = new Set<LongRead>();
  /** The reads that have not started, oldest first. */
  readonly #waiting = new Set<LongRead>();
  #newestFirstUntilMs = Number.NEGATIVE_INFINITY;
  #isAwaited = false;
  #blockedCheck: Timer | null = null;

  constructor(clock: Clock, turns: TurnNotes) {
    this.#clock = clock;
    this.#turns = turns;
  }

  add(answer: IncrementalQuery, sink: AttemptSink): void {
    const read = { answer, sink, sinceMs: this.#clock.nowMs(), isOvertaking: false };
    if (this.#waiting.size >= WAITING_READS_MAX) {
      this.#drop(read, "refused");
      return;
    }
    this.#waiting.add(read);
    sink.accepted?.();
    this.#awaitTurn();
  }

  /** Ends all reads without a reply, because the node closes. */
  close(): void {
    for (const { answer } of [...this.#running, ...this.#waiting]) answer.close();
    this.#running.clear();
    this.#waiting.clear();
    this.#blockedCheck?.cancel();
  }

  #awaitTurn(): void {
    if (this.#isAwaited || this.#running.size + this.#waiting.size === 0) return;
    this.#isAwaited = true;
    this.#blockedCheck?.cancel();
    this.#clock.defer(() => {
      this.#dropLate();
      this.#startWaiting();
      this.#isAwaited = false;
      if (this.#running.size > 0) this.#runPieces();
      else if (this.#waiting.size > 0)
        this.#blockedCheck = this.#clock.setTimer(BLOCKED_CHECK_MS, () => this.#awaitTurn());
    });
  }

  /** Cancels the reads that nobody waits for, and refuses those that could no longer finish in time. */
  #dropLate(): void {
    const nowMs = this.#clock.nowMs();
    for (const read of [...this.#running, ...this.#waiting]) {
      const { sink, sinceMs } = read;
      const { deadlineMs } = sink;
      const isOverdue = deadlineMs !== undefined && nowMs >= deadlineMs;
      const timeoutMs = deadlineMs === undefined ? ASSUMED_TIMEOUT_MS : deadlineMs - sinceMs;
      if (sink.isGone === true || sink.isAbandoned?.() === true || isOverdue) {
        this.#newestFirstUntilMs = nowMs + NEWEST_FIRST_MS;
        this.#drop(read, "cancelled");
      } else if (nowMs - sinceMs > WAITING_SHARE * timeoutMs && this.#waiting.has(read)) {
        this.#drop(read, "refused");
      }
    }
  }

  #drop(read: LongRead, outcome: "refused" | "cancelled"): void {
    this.counters[outcome]++;
    this.#running.delete(read);
    this.#waiting.delete(read);
    read.answer.close();
    read.sink.dropped("busy");
  }

  #startWaiting(): void {
    if (this.#waiting.size === 0 || !this.hasReplyRoom()) return;
    const running = [...this.#running];
    const waiting = [...this.#waiting];
    if (this.#clock.nowMs() < this.#newestFirstUntilMs) waiting.reverse();
    let isTurnTaken = running.some(({ isOvertaking }) => !isOvertaking);
    let effortMin = Math.min(...running.map(({ answer }) => answer.effort));
    for (const read of waiting) {
      if (this.#running.size >= RUNNING_MAX) return;
      const { effort } = read.answer;
      if ((isTurnTaken && effort > OVERTAKING_SHARE * effortMin) || read.sink.isCongested === true) continue;
      read.isOvertaking = isTurnTaken;
      isTurnTaken = true;
      effortMin = Math.min(effortMin, effort);
      this.#waiting.delete(read);
      this.#running.add(read);
    }
  }

  #runPieces(): void {
    for (let left = PIECES_PER_TURN; left > 0; left--) {
      const [next] = this.#running;
      if (next === undefined) break;
      this.#running.delete(next);
      this.#turns.begins("query", "of many members");
      const reply = next.answer.next();
      if (reply === undefined) this.#running.add(next);
      else next.sink.answered(reply, next.answer.index);
    }
    this.#awaitTurn();
  }
}

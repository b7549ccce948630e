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
import { type Waiter, WaitingLine } from "../../foundation/scheduler/waiting-line.ts";
import type { AttemptSink } from "../../requests/contracts/attempt.ts";
import type { IncrementalQuery } from "../../storage/shard/execution/incremental-query.ts";

/** A piece takes about a millisecond. */
const PIECES_PER_TURN = 4;
/** The reads get as much time as other work has taken since their last turn, up to this many pieces. Long writes would otherwise starve them. */
const PIECES_PER_TURN_MAX = 32;
const RUNNING_MAX = 4;
export const WAITING_READS_MAX = 4_096;
/** A read may start out of turn if its effort is at most this share of that of each running one. */
const OVERTAKING_SHARE = 1 / 4;
/** The timeout that is assumed for a requester that has not sent its own. */
const ASSUMED_TIMEOUT_MS = 5_000;
/** The interval at which the queue is checked while no read can start. */
const BLOCKED_CHECK_MS = 10;

interface LongRead extends Waiter {
  readonly answer: IncrementalQuery;
  readonly sink: AttemptSink;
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
  readonly #line: WaitingLine<LongRead>;
  #hasReplyRoom = true;
  #isAwaited = false;
  #blockedCheck: Timer | null = null;

  constructor(clock: Clock, turns: TurnNotes) {
    this.#clock = clock;
    this.#turns = turns;
    this.#line = new WaitingLine(clock);
  }

  add(answer: IncrementalQuery, sink: AttemptSink): void {
    const clock = this.#clock;
    const sinceMs = clock.nowMs();
    const read: LongRead = {
      ...{ answer, sink, sinceMs, isOvertaking: false },
      get timeoutMs() {
        return sink.deadlineMs === undefined ? ASSUMED_TIMEOUT_MS : sink.deadlineMs - sinceMs;
      },
      get hasLeft() {
        const isOverdue = sink.deadlineMs !== undefined && clock.nowMs() >= sink.deadlineMs;
        return isOverdue || sink.isGone === true || sink.isAbandoned?.() === true;
      },
      fits: () => this.#fits(read),
      start: () => void this.#running.add(read),
      drop: (outcome) => {
        this.counters[outcome]++;
        this.#running.delete(read);
        answer.close();
        sink.dropped("busy");
      },
    };
    if (this.#line.waiters.size >= WAITING_READS_MAX) {
      read.drop?.("refused");
      return;
    }
    this.#line.waiters.add(read);
    sink.accepted?.();
    this.#awaitTurn();
  }

  /** Ends all reads without a reply, because the node closes. */
  close(): void {
    for (const { answer } of [...this.#running, ...this.#line.waiters]) answer.close();
    this.#running.clear();
    this.#line.waiters.clear();
    this.#blockedCheck?.cancel();
  }

  #awaitTurn(): void {
    const line = this.#line;
    if (this.#isAwaited || this.#running.size + line.waiters.size === 0) return;
    this.#isAwaited = true;
    this.#blockedCheck?.cancel();
    const yieldedMs = this.#clock.nowMs();
    this.#clock.defer(() => {
      const waitedMs = this.#clock.nowMs() - yieldedMs;
      for (const read of this.#running) line.cancels(read, this.#clock.nowMs());
      this.#hasReplyRoom = line.waiters.size > 0 && this.hasReplyRoom();
      line.advance();
      this.#isAwaited = false;
      if (this.#running.size > 0)
        this.#runPieces(Math.min(PIECES_PER_TURN_MAX, Math.max(PIECES_PER_TURN, waitedMs)));
      else if (line.waiters.size > 0)
        this.#blockedCheck = this.#clock.setTimer(BLOCKED_CHECK_MS, () => this.#awaitTurn());
    });
  }

  #fits(read: LongRead): boolean {
    if (!this.#hasReplyRoom || this.#running.size >= RUNNING_MAX) return false;
    let isShort = true;
    read.isOvertaking = false;
    for (const { answer, isOvertaking } of this.#running) {
      read.isOvertaking ||= !isOvertaking;
      isShort &&= read.answer.effort <= OVERTAKING_SHARE * answer.effort;
    }
    return (isShort || !read.isOvertaking) && read.sink.isCongested !== true;
  }

  #runPieces(count: number): void {
    for (let left = count; left >= 1; left--) {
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

/**
 * Backpressure for responses to one peer. They wait as references to the shard's values, not as bytes of a frame, so a
 * hundred reads of one megabyte cost a hundred references and the link's buffer stays short.
 *
 * A read is refused as busy if too much is queued or it has waited too long: its caller is about to time out, and
 * sending it would delay the others. The response to a write always waits, because the write has been applied.
 */
import { BoundedQueue } from "../../foundation/base/bounded-queue.ts";
import type { ShardId } from "../../foundation/base/ids.ts";
import type { HeldReply, TransitBudget } from "../../foundation/scheduler/transit-budget.ts";
import { type Reply, replyMemoryBytes } from "../../storage/shard/reply.ts";
import type { AttemptFailure } from "../contracts/attempt.ts";

/** An answer of so much waits for its turn; a smaller one goes ahead. */
export const LARGE_ANSWER_BYTES_MIN = 64 * 1024;
/** A link on which more waits gets no large answer. */
const LINK_BYTES_MAX = 1024 * 1024;
/** Answers to reads that wait for one peer. */
const WAITING_BYTES_MAX = 256 * 1024 * 1024;
/** No long read starts for a peer while the results of this many wait for it. */
const WAITING_RESULTS_MAX = 2;
/** Somewhat less than the time that a request has by default. */
const WAIT_MS_MAX = 4_000;
/** As many as one node may ask for. */
const ANSWERS_MAX = 100_000;

export interface Answer {
  /** Under which the peer knows its request. */
  readonly number: number;
  readonly shard: ShardId;
  /** What is answered, unless there is a failure. */
  readonly value: Reply;
  /** Of the log: how far the replica was that answered. */
  readonly index: number;
  readonly failure: AttemptFailure | null;
  /** Of the value. */
  readonly bytes: number;
  /** Nothing was changed for it: it may be asked for again. */
  readonly isRead: boolean;
  /** Whether a long list may travel in parts. */
  readonly isDivisible: boolean;
  /** It is a part of a list, and others follow. */
  readonly hasMore: boolean;
  /** Whether it is the result of a long read, which shares no memory with the store. */
  readonly isAccepted?: boolean;
}

interface Waiting {
  answer: Answer;
  readonly sinceMs: number;
}

/** Where answers go. */
export interface ResponseLink {
  /** Bytes that wait to be sent. */
  readonly bufferedBytes: number;
  /** Whether the process has memory for a frame of `bytes`. If not, the queue is drained when it has. Left out: it always has. */
  admits?(bytes: number): boolean;
  /** False when the link takes nothing now. */
  write(answer: Answer): boolean;
}

export class ResponseQueue {
  readonly #link: ResponseLink;
  /** Oldest first. */
  readonly #waiting = new BoundedQueue<Waiting>(ANSWERS_MAX);
  #bytes = 0;
  /** The results of long reads that count as replies in transit, by their last parts. */
  readonly #held = new Map<Waiting, HeldReply<null>>();

  constructor(link: ResponseLink) {
    this.#link = link;
  }

  get size(): number {
    return this.#waiting.size;
  }

  /** Writes `answer` now, if nothing is before it, or later; or tells that there is too much of them. */
  add(answer: Answer, nowMs: number): void {
    const isNext = this.size === 0 && this.#link.bufferedBytes < LINK_BYTES_MAX;
    if (isNext && this.#link.admits?.(answer.bytes) !== false && this.#link.write(answer)) return;
    let waits = answer;
    if (answer.isRead && this.#bytes + answer.bytes > WAITING_BYTES_MAX) {
      waits = refusalOf(answer);
      if (this.#link.write(waits)) return;
    }
    if (this.#waiting.push({ answer: waits, sinceMs: nowMs })) this.#bytes += waits.bytes;
  }

  get isCongested(): boolean {
    return this.#held.size >= WAITING_RESULTS_MAX;
  }

  /** Counts the read whose parts were added last against `transit`, for as long as they wait. It is refused if the budget runs out. */
  countIn(transit: TransitBudget, { number, value }: Answer): void {
    const last = this.size === 0 ? undefined : this.#waiting.at(this.size - 1);
    if (last?.answer.number !== number) return;
    this.#held.set(
      last,
      transit.holdReply(null, last, replyMemoryBytes(value), () => this.#refuse(last)),
    );
  }

  /** Releases what counts as in transit, because the link has closed. */
  close(): void {
    for (const waiting of this.#held.keys()) this.#release(waiting);
  }

  #refuse(last: Waiting): void {
    for (let at = 0; at < this.size; at++) {
      const waiting = this.#waiting.at(at);
      if (waiting?.answer.number !== last.answer.number) continue;
      this.#bytes -= waiting.answer.bytes;
      waiting.answer = refusalOf(waiting.answer);
    }
    this.#release(last);
  }

  #release(waiting: Waiting): void {
    this.#held.get(waiting)?.release();
    this.#held.delete(waiting);
  }

  /** The link has sent what it had. */
  drained(nowMs: number): void {
    while (this.#link.bufferedBytes < LINK_BYTES_MAX) {
      const next = this.#waiting.at(0);
      if (next === undefined) return;
      const { answer, sinceMs } = next;
      const isLate = answer.isRead && nowMs - sinceMs > WAIT_MS_MAX;
      if (!isLate && this.#link.admits?.(answer.bytes) === false) return;
      this.#waiting.shift();
      this.#release(next);
      this.#bytes -= answer.bytes;
      // A link that takes nothing though nothing waits is closed, and its end answers them all.
      this.#link.write(isLate ? refusalOf(answer) : answer);
    }
  }
}

function refusalOf(answer: Answer): Answer {
  return { ...answer, value: null, failure: "busy", bytes: 0, hasMore: false };
}

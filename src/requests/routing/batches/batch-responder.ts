/**
 * Sends the outcomes of a forwarded batch back to its origin. Consecutive small replies share one frame. Any other outcome is sent as the
 * response to a single request, under that request's number.
 */

import { hasReference } from "../../../storage/shard/long-strings/references.ts";
import { type Reply, replyBytes } from "../../../storage/shard/reply.ts";
import type { AttemptFailure, AttemptSink, BatchSink } from "../../contracts/attempt.ts";

/** The maximum size of the replies in one frame. A larger reply is subject to the backpressure of single responses. */
const FRAME_BYTES_MAX = 32 * 1024;

export interface BatchResponses {
  /** Sends the replies to the requests from number `first` on, all of log index `index`. Returns false if the link is full. */
  sendReplies(first: number, replies: readonly Reply[], index: number): boolean;
  /** Returns the sink that responds to request `number` alone. */
  single(number: number): AttemptSink;
}

export class BatchResponder implements BatchSink {
  readonly #responses: BatchResponses;
  readonly #end: number;
  /** The number of the request whose outcome comes next. */
  #next: number;
  /** Unsent replies to the requests before `#next`. */
  #replies: Reply[] = [];
  #bytes = 0;
  #index = 0;

  constructor(responses: BatchResponses, first: number, count: number) {
    this.#responses = responses;
    this.#next = first;
    this.#end = first + count;
  }

  answered(reply: Reply, index: number): void {
    const bytes = replyBytes(reply);
    if (bytes > FRAME_BYTES_MAX || hasReference(reply)) {
      this.split().answered(reply, index);
      return;
    }
    if (index !== this.#index || this.#bytes + bytes > FRAME_BYTES_MAX) this.#flush();
    this.#index = index;
    this.#bytes += bytes;
    this.#replies.push(reply);
    if (++this.#next === this.#end) this.#flush();
  }

  dropped(why: AttemptFailure): void {
    this.split().dropped(why);
  }

  split(): AttemptSink {
    this.#flush();
    return this.#responses.single(this.#next++);
  }

  #flush(): void {
    const replies = this.#replies;
    if (replies.length === 0) return;
    const first = this.#next - replies.length;
    if (!this.#responses.sendReplies(first, replies, this.#index))
      for (const [at, reply] of replies.entries())
        this.#responses.single(first + at).answered(reply, this.#index);
    if (this.#next !== this.#end) this.#replies = [];
    this.#bytes = 0;
  }
}

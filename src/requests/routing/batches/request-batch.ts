/**
 * A batch is the unit that a lane queues and sends: consecutive requests of one kind to one shard.
 *
 * The small writes or linearizable reads of one turn are encoded into a shared buffer, which travels as one frame and is proposed as one
 * piece. Any other request is a batch of its own without a buffer. Each request has its own sequence number, deadline and outcome, so a
 * failure affects only that request, and the log is the same however the requests are grouped.
 * @see docs/decisions/0001-request-lanes.md
 */

import type { ShardId } from "../../../foundation/base/ids.ts";
import type { ByteWriter } from "../../../foundation/encoding/byte-writer.ts";
import type { ShardCommands } from "../../../storage/shard/execution/command-table.ts";
import type { LogOp } from "../../../storage/shard/log-op.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import type { AttemptFailure, AttemptSink, BatchSink } from "../../contracts/attempt.ts";
import { WrittenKeys } from "../../replica/leases/written-keys.ts";
import type { PendingRequest, RequestKind } from "../pending-request.ts";

export const BATCH_REQUESTS_MAX = 256;

export class RequestBatch implements BatchSink {
  readonly shard: ShardId;
  readonly kind: RequestKind;
  /** The encoded session commands or queries. It is null for a single request that is encoded for each attempt. */
  readonly writer: ByteWriter | null;
  /** The requests in order, including those that have finished. */
  readonly requests: PendingRequest[];
  /** The offset in the buffer at which each request ends. */
  readonly ends: number[];
  count = 1;
  unanswered = 1;
  /** Whether an attempt has been made for any of the requests. */
  wasSent = false;
  /** The index of a log entry in which one of its writes has succeeded; 0 if none has. */
  appliedIndex = 0;
  /** Whether a request has finished while an attempt was in flight. That attempt may still read the buffer, which must not be reused. */
  isBufferPinned = false;
  /** The neighbours in the lane's `BatchQueue`. */
  previous: RequestBatch | null = null;
  next: RequestBatch | null = null;
  /** All requests before this position have finished. */
  #oldestAt = 0;
  /** The position of the request that gets the next outcome through the {@link BatchSink} methods. */
  #outcomeAt = 0;
  /** The keys of the first `count` writes. They are collected only when a leased read needs them. */
  #written: { readonly keys: WrittenKeys; count: number } | null = null;

  /** `writer` contains the encoding of `first`, which ends at `end`. */
  constructor(first: PendingRequest, writer: ByteWriter | null = null, end = 0) {
    this.shard = first.shard;
    this.kind = first.kind;
    this.writer = writer;
    this.requests = [first];
    this.ends = [end];
    first.batch = this;
  }

  get bytes(): Uint8Array {
    return (this.writer as ByteWriter).view((this.requests[0] as PendingRequest).offset);
  }

  /** The oldest unanswered request. There must be one. */
  get oldest(): PendingRequest {
    while ((this.requests[this.#oldestAt] as PendingRequest).finished) this.#oldestAt++;
    return this.requests[this.#oldestAt] as PendingRequest;
  }

  /** Adds a request whose encoding has been appended to the buffer, and ends at `end`. */
  add(request: PendingRequest, end: number): void {
    request.batch = this;
    request.offset = this.ends[this.count++ - 1] as number;
    this.requests.push(request);
    this.ends.push(end);
    this.unanswered++;
  }

  /** Removes the leading reads that the local replica has answered, so that the rest can still be sent as one frame. */
  removeAnswered(): void {
    const answered = this.requests.indexOf(this.oldest);
    this.requests.splice(0, answered);
    this.ends.splice(0, answered);
    this.count -= answered;
    this.#oldestAt = 0;
  }

  /** Whether one of the requests may change one of `keys`, or any key if that is null. */
  mayWrite(keys: readonly string[] | null, commands: ShardCommands): boolean {
    if (this.kind !== "write") return false;
    this.#written ??= { keys: new WrittenKeys(), count: 0 };
    const written = this.#written;
    while (written.count < this.count) {
      const { session, sequence, command } = this.requests[written.count++] as PendingRequest;
      written.keys.add(
        { session, sequence, lowWater: 0, command: command as LogOp },
        written.count,
        commands,
      );
    }
    return written.keys.lastWriteOf(keys) !== 0;
  }

  answered(reply: Reply, index: number): void {
    (this.requests[this.#outcomeAt++] as PendingRequest).answered(reply, index);
  }

  dropped(why: AttemptFailure): void {
    this.split().dropped(why);
  }

  split(): AttemptSink {
    return this.requests[this.#outcomeAt++] as PendingRequest;
  }
}

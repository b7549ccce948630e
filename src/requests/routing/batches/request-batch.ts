/**
 * A batch is the unit that a lane queues and sends: consecutive requests of one kind to one shard.
 *
 * The small writes, linearizable reads or local reads of one turn are encoded into a shared buffer, which travels as one frame and is proposed as one
 * piece. Such a request is only a position in its batch. It becomes a `PendingRequest` when it fails, times out or has to be sent again.
 * Any other request is a batch of its own without a buffer. Each request has its own sequence number, deadline and outcome, so a failure
 * affects only that request, and the log is the same however the requests are grouped.
 * @see docs/decisions/0001-request-lanes.md
 */

import type { ShardId } from "../../../foundation/base/ids.ts";
import { ByteWriter } from "../../../foundation/encoding/byte-writer.ts";
import type { ShardCommands } from "../../../storage/shard/execution/command-table.ts";
import type { LogOp } from "../../../storage/shard/log-op.ts";
import type { Query } from "../../../storage/shard/query.ts";
import { ErrorReply, type Reply } from "../../../storage/shard/reply.ts";
import type { ReplySink } from "../../../storage/shard/shard-api.ts";
import { decodeSessionOp } from "../../../storage/shard-codec/log-op-codec.ts";
import { readQuery } from "../../../storage/shard-codec/query-codec.ts";
import type { AttemptFailure, AttemptSink, BatchSink } from "../../contracts/attempt.ts";
import { WrittenKeys } from "../../replica/leases/written-keys.ts";
import { PendingRequest, type RequestKind, type RequestOwner } from "../pending-request.ts";
import { NO_ROUND } from "../round-fences.ts";

export const BATCH_REQUESTS_MAX = 256;
const INITIAL_BYTES = 1_024;

/** Takes the outcome of an attempt whose request has already finished. */
const IGNORED: AttemptSink = Object.freeze({ answered() {}, dropped() {} });

export interface BatchOwner extends RequestOwner {
  readonly shard: ShardId;
  /** Handles a successful reply like `onReply`, for a request that has no `PendingRequest` object. */
  onPlainReply(batch: RequestBatch, position: number, reply: Reply, index: number): void;
}

/** The encoded requests of a batch, and their bookkeeping by position. Later batches reuse it, so the arrays may be longer than the batch. */
export class BatchBuffer {
  readonly writer = new ByteWriter(INITIAL_BYTES, "pooled");
  /** The offset at which each request ends. */
  readonly ends: number[] = [];
  readonly sequences: number[] = [];
  readonly timeoutsMs: number[] = [];
  /** A sink is null once its request has finished or has become an object. */
  readonly sinks: (ReplySink | null)[] = [];
  /** The operations or queries that were passed as objects, or have been decoded. A script's order has fields that are not encoded. */
  readonly decoded: (LogOp | Query | null)[] = [];
}

const NO_BUFFER = new BatchBuffer();

export class RequestBatch implements BatchSink {
  readonly shard: ShardId;
  readonly kind: RequestKind;
  /** The storage of the requests. It must not be used after the last request has finished. */
  readonly buffer: BatchBuffer;
  /** The encoded session commands or queries. It is null for a single request that is encoded for each attempt. */
  readonly writer: ByteWriter | null;
  /** The session in which the writes were encoded, and 0 for reads. */
  readonly session: number;
  /** The number of requests, including those that have finished. */
  size = 0;
  unanswered = 0;
  /** The position at which the frame begins. The local replica has answered the reads before it. */
  firstSent = 0;
  /** The number on the link of the request at {@link firstSent}, if the batch was forwarded. */
  firstNumber = 0;
  /** The monotonic time from which the timeouts run. A single request gets one only while its lane is paced. */
  sealedMs = 0;
  /** Whether an attempt has been made for any of the requests. */
  wasSent = false;
  /** The index of a log entry in which a write of this batch has succeeded, or 0 if none has. */
  appliedIndex = 0;
  /** Whether a request has finished while an attempt was in flight. That attempt may still read the buffer, which must not be reused. */
  isBufferPinned = false;
  /** The neighbours in the lane's `BatchQueue`. */
  previous: RequestBatch | null = null;
  next: RequestBatch | null = null;
  readonly #owner: BatchOwner;
  /** The requests that are objects, by position. */
  #objects: (PendingRequest | undefined)[] | null = null;
  /** The round in which the whole buffer was sent. A request that is no object has had no other attempt. */
  #sentRound = NO_ROUND;
  /** All requests before this position have finished. */
  #oldestAt = 0;
  /** The position of the request that gets the next outcome through the {@link BatchSink} methods. */
  #outcomeAt = 0;
  /** The keys of the first `count` writes. They are collected only when a leased read needs them. */
  #written: { readonly keys: WrittenKeys; count: number } | null = null;

  constructor(owner: BatchOwner, kind: RequestKind, buffer: BatchBuffer | null, session: number) {
    this.#owner = owner;
    this.shard = owner.shard;
    this.kind = kind;
    this.buffer = buffer ?? NO_BUFFER;
    this.writer = buffer === null ? null : buffer.writer;
    this.session = session;
  }

  /** Returns a batch without a buffer that holds only `request`. */
  static of(owner: BatchOwner, request: PendingRequest): RequestBatch {
    const batch = new RequestBatch(owner, request.kind, null, 0);
    batch.#objects = [request];
    batch.size = 1;
    batch.unanswered = 1;
    request.batch = batch;
    return batch;
  }

  /** The number of requests in {@link bytes}. */
  get count(): number {
    return this.size - this.firstSent;
  }

  get bytes(): Uint8Array {
    return this.buffer.writer.view(this.startOf(this.firstSent));
  }

  get ends(): readonly number[] {
    return this.buffer.ends.slice(0, this.size);
  }

  /** The position of the oldest unanswered request. There must be one. */
  get oldestAt(): number {
    const { sinks } = this.buffer;
    while (sinks[this.#oldestAt] == null && this.#objects?.[this.#oldestAt]?.finished !== false)
      this.#oldestAt++;
    return this.#oldestAt;
  }

  get oldest(): PendingRequest {
    return this.requestAt(this.oldestAt) as PendingRequest;
  }

  /** Adds a request whose encoding has been appended to the buffer, and ends at `end`. */
  add(
    sink: ReplySink,
    end: number,
    sequence: number,
    timeoutMs: number,
    decoded: LogOp | Query | null,
  ): void {
    const { buffer } = this;
    const position = this.size++;
    buffer.sinks[position] = sink;
    buffer.ends[position] = end;
    buffer.sequences[position] = sequence;
    buffer.timeoutsMs[position] = timeoutMs;
    buffer.decoded[position] = decoded;
    this.unanswered++;
  }

  /** Returns the offset at which a request begins. With `size`, that is the end of the last one. */
  startOf(position: number): number {
    return position === 0 ? 0 : (this.buffer.ends[position - 1] as number);
  }

  /** Returns the sink of an unanswered request. */
  sinkAt(position: number): ReplySink {
    return this.buffer.sinks[position] ?? (this.requestAt(position) as PendingRequest).sink;
  }

  /** Returns the query of an unanswered read in the buffer. */
  queryAt(position: number): Query {
    const { writer, decoded } = this.buffer;
    decoded[position] ??= readQuery(writer.reader(this.startOf(position)));
    return decoded[position] as Query;
  }

  /** Returns the operation of a write, and null for a read. */
  commandAt(position: number): LogOp | null {
    if (this.writer === null) return (this.requestAt(position) as PendingRequest).command;
    if (this.kind !== "write") return null;
    const known = this.buffer.decoded[position] as LogOp | null;
    return known ?? decodeSessionOp(this.writer.reader(this.startOf(position))).command;
  }

  /** Returns the request as an object, which it then stays. Returns null if it has finished without becoming one. */
  requestAt(position: number): PendingRequest | null {
    const { sinks, sequences, timeoutsMs, decoded } = this.buffer;
    const sink = this.unanswered === 0 ? null : sinks[position];
    if (sink == null) return this.#objects?.[position] ?? null;
    const deadlineMs = this.sealedMs + (timeoutsMs[position] as number);
    const command = this.kind === "write" ? (decoded[position] as LogOp | null) : null;
    const query = this.kind === "write" ? null : (decoded[position] as Query | null);
    const request = new PendingRequest(this.#owner, this.kind, this.shard, command, query, deadlineMs, sink);
    request.batch = this;
    request.offset = this.startOf(position);
    request.session = this.session;
    request.sequence = sequences[position] as number;
    if (this.#sentRound !== NO_ROUND) request.beginAttempt(this.#sentRound);
    this.release(position);
    this.#objects ??= [];
    this.#objects[position] = request;
    return request;
  }

  /** Returns the unanswered requests as objects. With `dueByMs`, it returns only those whose deadline has passed by then. */
  requests(dueByMs = Number.POSITIVE_INFINITY): PendingRequest[] {
    const found: PendingRequest[] = [];
    for (let at = this.#oldestAt; at < this.size; at++) {
      const deadlineMs =
        this.#objects?.[at]?.deadlineMs ?? this.sealedMs + (this.buffer.timeoutsMs[at] as number);
      const request = deadlineMs <= dueByMs ? this.requestAt(at) : null;
      if (request?.finished === false) found.push(request);
    }
    return found;
  }

  /** Removes the references of a request from the buffer, and returns its sink. */
  release(position: number): ReplySink {
    const { sinks, decoded } = this.buffer;
    const sink = sinks[position] as ReplySink;
    sinks[position] = null;
    decoded[position] = null;
    return sink;
  }

  /** Leaves the leading reads that the local replica has answered out of the frame, so that the rest can still be sent as one. */
  removeAnswered(): void {
    this.firstSent = this.oldestAt;
    this.#outcomeAt = this.firstSent;
  }

  /** Records that the buffer has been sent in `round`. */
  beginAttempt(round: number): void {
    this.wasSent = true;
    this.#sentRound = round;
    if (this.#objects !== null) for (const request of this.#objects) request?.beginAttempt(round);
  }

  /** Whether an unanswered write has this number, and one attempt that may have been applied, which is in flight. */
  awaitsOnlyAttempt(position: number, session: number, sequence: number): boolean {
    const request = this.#objects?.[position];
    if (request === undefined)
      return (
        this.#sentRound !== NO_ROUND &&
        this.session === session &&
        this.buffer.sequences[position] === sequence
      );
    if (request.session !== session || request.sequence !== sequence) return false;
    return request.inFlight === 1 && request.uncertain === 1;
  }

  /** Whether one of the requests may change one of `keys`, or any key if that is null. */
  mayWrite(keys: readonly string[] | null, commands: ShardCommands): boolean {
    if (this.kind !== "write") return false;
    this.#written ??= { keys: new WrittenKeys(), count: 0 };
    const written = this.#written;
    while (written.count < this.size) {
      const command = this.commandAt(written.count++) as LogOp;
      written.keys.add({ session: 0, sequence: 0, lowWater: 0, command }, written.count, commands);
    }
    return written.keys.lastWriteOf(keys) !== 0;
  }

  /** Passes on the reply to a request, unless it has finished. `endsAttempt` is false if the local replica has answered an unsent read. */
  answerAt(position: number, reply: Reply, index: number, endsAttempt = true): void {
    if (this.unanswered !== 0 && this.buffer.sinks[position] != null && !(reply instanceof ErrorReply)) {
      this.#owner.onPlainReply(this, position, reply, index);
      return;
    }
    const request = this.requestAt(position);
    if (request === null) return;
    if (endsAttempt) request.answered(reply, index);
    else this.#owner.onReply(request, reply, index);
  }

  answered(reply: Reply, index: number): void {
    this.answerAt(this.#outcomeAt++, reply, index);
  }

  dropped(why: AttemptFailure): void {
    this.split().dropped(why);
  }

  split(): AttemptSink {
    return this.requestAt(this.#outcomeAt++) ?? IGNORED;
  }
}

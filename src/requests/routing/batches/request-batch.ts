/**
 * Small writes, or linearizable reads, of one turn to one shard. Each is encoded once, into the batch, which then travels and is proposed as
 * one piece. Every write keeps a sequence number of its own, so the log is the same as without batches.
 *
 * A batch gets one attempt and handles only plain replies. For anything else (a refusal, a new leader, a deadline) its lane dissolves it
 * into ordinary pending requests, which inherit the sequence numbers and the attempt in flight.
 * @see docs/decisions/0001-request-lanes.md
 */

import { type NodeId, type ShardId, shardId } from "../../../foundation/base/ids.ts";
import type { Channel } from "../../../network/transport/channel.ts";
import { ByteReader } from "../../../network/wire/byte-reader.ts";
import { ByteWriter } from "../../../network/wire/byte-writer.ts";
import { decodeSessionOp } from "../../../network/wire/log-op-codec.ts";
import { readQueries, readQuery } from "../../../network/wire/query-codec.ts";
import { WrittenKeys } from "../../../storage/replica/leases/written-keys.ts";
import type { Replicas } from "../../../storage/replica/shard-service.ts";
import type { ShardCommands } from "../../../storage/shard/execution/command-table.ts";
import type { Query } from "../../../storage/shard/query.ts";
import { ErrorReply, isMisplaced, isShardSplit, type Reply } from "../../../storage/shard/reply.ts";
import type { ReplySink } from "../../../storage/shard/shard-api.ts";
import type { AttemptFailure, AttemptSink, BatchSink } from "../../contracts/attempt.ts";
import { PendingRequest, type RequestOwner } from "../pending-request.ts";

export type BatchKind = "write" | "read";

export const BATCH_REQUESTS_MAX = 256;
/** A batch of this size takes no further request. */
const BATCH_BYTES_AIM = 24 * 1024;
const INITIAL_BYTES = 1_024;

export interface BatchOwner {
  /** A request of `batch` has its reply; `sequence` is 0 for a read. The owner calls `sink`. */
  onBatchedReply(batch: RequestBatch, sequence: number, sink: ReplySink, reply: Reply, index: number): void;
  /** Dissolves all batches of the lane. */
  dissolve(): void;
}

/** The ways to a leader, on this node or on another. */
export interface BatchRoutes {
  readonly self: NodeId;
  readonly shards: Replicas;
  readonly forwarding: { sendBatch(channel: Channel, batch: RequestBatch): boolean };
  channel(node: NodeId): Channel | null;
}

export class RequestBatch implements BatchSink {
  shard: ShardId = shardId(0);
  kind: BatchKind = "write";
  /** The session of its writes. */
  session = 0;
  count = 0;
  /** Requests without an outcome. */
  unanswered = 0;
  /** Session commands or queries, one after the other. */
  readonly writer = new ByteWriter(INITIAL_BYTES);
  /** Where each of them ends. Only the first `count` elements are valid. */
  readonly ends: number[] = [];
  /** Timeouts count from this moment, at which the batch was sealed. */
  sealedMs = 0;
  /** The round of its lane in which it was sent. */
  round = 0;
  /** The number of its first request on the link; the others follow. */
  firstNumber = 0;
  /** Only {@link RequestList} sets these. */
  list: object | null = null;
  before: object | null = null;
  after: object | null = null;
  #owner: BatchOwner;
  #isSent = false;
  /** null once the request has an outcome. */
  readonly #sinks: (ReplySink | null)[] = [];
  /** Of reads that were not written from a client's bytes, until they are answered. It spares decoding them on this node. */
  readonly #queries: (Query | null)[] = [];
  readonly #sequences: number[] = [];
  readonly #timeoutsMs: number[] = [];
  #timeoutMsMin = Number.POSITIVE_INFINITY;
  /** The requests that have taken its place; null until it is dissolved. */
  #requests: (PendingRequest | null)[] | null = null;
  /** No request before this position can get an outcome through the {@link BatchSink} methods any more. */
  #next = 0;
  /** The keys of the first `count` writes; null until a leased read needs them. */
  #written: { readonly keys: WrittenKeys; count: number } | null = null;

  constructor(owner: BatchOwner) {
    this.#owner = owner;
  }

  /** Prepares a new batch, or one that was answered completely and never dissolved. */
  open(owner: BatchOwner, shard: ShardId, kind: BatchKind, session: number): void {
    this.shard = shard;
    this.#owner = owner;
    this.kind = kind;
    this.session = session;
    this.count = 0;
    this.#isSent = false;
    this.#written = null;
    this.#next = 0;
    this.#timeoutMsMin = Number.POSITIVE_INFINITY;
    this.writer.reset();
  }

  get isFull(): boolean {
    return this.count === BATCH_REQUESTS_MAX || this.writer.length >= BATCH_BYTES_AIM;
  }

  get isSent(): boolean {
    return this.#isSent;
  }

  get isDissolved(): boolean {
    return this.#requests !== null;
  }

  get bytes(): Uint8Array {
    return this.writer.view();
  }

  /** The earliest deadline of its requests. */
  get deadlineMs(): number {
    return this.sealedMs + this.#timeoutMsMin;
  }

  /** Makes a request of what was written since the last one. */
  commit(sequence: number, timeoutMs: number, sink: ReplySink, query: Query | null): void {
    const position = this.count++;
    this.#queries[position] = query;
    this.unanswered++;
    this.ends[position] = this.writer.length;
    this.#sinks[position] = sink;
    this.#sequences[position] = sequence;
    this.#timeoutsMs[position] = timeoutMs;
    if (timeoutMs < this.#timeoutMsMin) this.#timeoutMsMin = timeoutMs;
  }

  /** Discards what was written since the last request. */
  rollBack(): void {
    this.writer.reset(this.count === 0 ? 0 : this.ends[this.count - 1]);
  }

  /** The read at `position`. */
  queryAt(position: number): Query {
    return (
      this.#queries[position] ??
      readQuery(this.writer.reader(position === 0 ? 0 : (this.ends[position - 1] as number)))
    );
  }

  /** As {@link queryAt}, for a read that will be needed again. */
  keepQueryAt(position: number): Query {
    const query = this.queryAt(position);
    this.#queries[position] = query;
    return query;
  }

  /** Whether one of its requests may change one of `keys`, or any key if that is null. */
  mayWrite(keys: readonly string[] | null, commands: ShardCommands): boolean {
    if (this.kind !== "write") return false;
    this.#written ??= { keys: new WrittenKeys(), count: 0 };
    const written = this.#written;
    while (written.count < this.count) {
      const start = written.count === 0 ? 0 : (this.ends[written.count - 1] as number);
      written.keys.add(decodeSessionOp(this.writer.reader(start)), ++written.count, commands);
    }
    return written.keys.lastWriteOf(keys) !== 0;
  }

  /** Removes the reads that the local replica has answered, which are the first ones, so that the rest can be sent. */
  removeAnswered(): void {
    const answered = this.count - this.unanswered;
    if (answered === 0) return;
    const offset = this.ends[answered - 1] as number;
    const rest = new Uint8Array(this.writer.view(offset));
    this.writer.reset();
    this.writer.raw(rest);
    for (let at = answered; at < this.count; at++)
      this.ends[at - answered] = (this.ends[at] as number) - offset;
    this.#sinks.copyWithin(0, answered, this.count).fill(null, this.unanswered, this.count);
    this.#queries.copyWithin(0, answered, this.count).fill(null, this.unanswered, this.count);
    this.#timeoutsMs.copyWithin(0, answered, this.count);
    this.count = this.unanswered;
  }

  /** Makes its one attempt. False, with no effect, if the link to `target` cannot take it now. */
  send({ self, shards, forwarding, channel }: BatchRoutes, target: NodeId): boolean {
    const { shard } = this;
    if (target !== self) {
      const link = channel(target);
      this.#isSent = link !== null && forwarding.sendBatch(link, this);
      return this.#isSent;
    }
    this.#isSent = true;
    if (this.kind === "write") shards.proposeBatch(shard, this, this);
    else shards.readBatch(shard, readQueries(new ByteReader(this.bytes), this.count), this);
    return true;
  }

  answered(reply: Reply, index: number): void {
    this.answerAt(this.#takeNext(), reply, index);
  }

  dropped(why: AttemptFailure): void {
    this.dropAt(this.#takeNext(), why);
  }

  split(): AttemptSink {
    const position = this.#takeNext();
    return {
      answered: (reply, index) => this.answerAt(position, reply, index),
      dropped: (why) => this.dropAt(position, why),
    };
  }

  answerAt(position: number, reply: Reply, index: number): void {
    if (this.#requests !== null || concernsSession(reply)) {
      this.#takeRequest(position).answered(reply, index);
      return;
    }
    const sink = this.#sinks[position] as ReplySink;
    this.#sinks[position] = null;
    this.#queries[position] = null;
    this.unanswered--;
    this.#owner.onBatchedReply(this, this.#sequences[position] as number, sink, reply, index);
  }

  dropAt(position: number, why: AttemptFailure, by?: NodeId): void {
    this.#takeRequest(position).dropped(why, by);
  }

  /** Returns a pending request for each request without an outcome, in order. Later outcomes of the attempt go to these. */
  dissolve(lane: RequestOwner): readonly PendingRequest[] {
    const reader = new ByteReader(this.bytes);
    this.#requests = [];
    for (let position = 0; position < this.count; position++) {
      const command = this.kind === "write" ? decodeSessionOp(reader).command : null;
      const query = this.kind === "read" ? readQuery(reader) : null;
      const sink = this.#sinks[position] ?? null;
      const deadlineMs = this.sealedMs + (this.#timeoutsMs[position] as number);
      const request =
        sink === null
          ? null
          : new PendingRequest(lane, this.kind, this.shard, command, query, deadlineMs, sink);
      this.#requests.push(request);
      if (request === null) continue;
      request.session = this.session;
      request.sequence = this.#sequences[position] as number;
      if (this.#isSent) request.beginAttempt(this.round);
    }
    return this.#requests.filter((request) => request !== null);
  }

  #takeNext(): number {
    while (this.#sinks[this.#next] === null) this.#next++;
    return this.#next++;
  }

  #takeRequest(position: number): PendingRequest {
    if (this.#requests === null) this.#owner.dissolve();
    this.#sinks[position] = null;
    return this.#requests?.[position] as PendingRequest;
  }
}

/** Whether the reply is meant for the lane instead of the caller. */
function concernsSession(reply: Reply): boolean {
  return (
    reply instanceof ErrorReply &&
    (reply.code === "session-expired" ||
      reply.code === "denied" ||
      reply.code === "already-acknowledged" ||
      isMisplaced(reply) ||
      isShardSplit(reply))
  );
}

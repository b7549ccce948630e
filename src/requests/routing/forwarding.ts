/**
 * Requests between nodes: one hop from the node that was asked to the shard's leader, and the answer back on the same
 * connection. A node that does not lead says so, with the best hint it has; it never passes a request on, so a
 * request cannot wander.
 */

import type { LeaderTable } from "../../fleet/cluster/leader-table.ts";
import { groupOfShard, type NodeId, type ShardId } from "../../foundation/base/ids.ts";
import { COMMAND_BYTES_MAX } from "../../foundation/base/limits.ts";
import { listFor } from "../../foundation/base/short-list.ts";
import { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import type { ByteWriter } from "../../foundation/encoding/byte-writer.ts";
import { readShardId } from "../../foundation/encoding/id-codec.ts";
import { WireError } from "../../foundation/encoding/wire-error.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import type { TransitBudget } from "../../foundation/scheduler/transit-budget.ts";
import type { Channel } from "../../network/transport/channel.ts";
import { FRAME_REQUESTS, FRAME_RESPONSES } from "../../network/transport/format/frame-types.ts";
import type { LogOp } from "../../storage/shard/log-op.ts";
import { isLongPoll } from "../../storage/shard/queries/long-polls.ts";
import { type Reply, replyBytes } from "../../storage/shard/reply.ts";
import { decodeReply, encodeReply } from "../../storage/shard/reply-codec.ts";
import { readLayoutVersion } from "../../storage/shard/split/split-state.ts";
import { decodeSessionOp } from "../../storage/shard-codec/log-op-codec.ts";
import { decodeQuery, readQueries } from "../../storage/shard-codec/query-codec.ts";
import type { AttemptFailure, AttemptSink, BatchSink, EncodedCommands } from "../contracts/attempt.ts";
import type { ServedSpan, Tracer } from "../contracts/tracing.ts";
import { commandBytes } from "../replica/request-limits.ts";
import type { Replicas } from "../replica/shard-service.ts";
import { ACCEPTED, AcceptedReads, TIME_LEFT } from "./accepted-reads.ts";
import { BatchResponder } from "./batches/batch-responder.ts";
import { BATCH_REQUESTS_MAX, RequestBatch } from "./batches/request-batch.ts";
import { OutstandingRequests } from "./outstanding-requests.ts";
import { CONFIRMATIONS, type PendingRequest, type RequestKind } from "./pending-request.ts";
import { partsOf } from "./response-parts.ts";
import { type Answer, LARGE_ANSWER_BYTES_MIN, ResponseQueue } from "./response-queue.ts";
import { NO_ROUND, RoundFences } from "./round-fences.ts";

const KINDS = Object.keys(CONFIRMATIONS) as readonly RequestKind[];
/** Added to the kind of a request that says to which trace it belongs. */
const TRACED = 0x80;
/** Flag in the kind byte: the round number follows. */
const IN_ROUND = 0x40;
/** Flag in the kind byte: a count and that many requests follow, numbered consecutively. */
const BATCH = 0x20;
/** Flag in the kind byte: an earlier attempt may have applied this write, so its lane retries it after any refusal. */
const RESENT = 0x10;
/** In place of a kind: the writes of a session up to a sequence are overdue. */
const OVERDUE = 0x0e;
/** Of W3C's `traceparent`. */
const TRACE_BYTES_MAX = 64;
/** A write that carries so much is not sent where more waits than this: the small ones of everybody else wait behind it. */
const LARGE_REQUEST_BYTES_MIN = 64 * 1024;
const LARGE_REQUESTS_BYTES_MAX = 4 * 1024 * 1024;
/** Response status bytes. */
const REPLIED = 0;
/** Some items of a list, and not the last ones. */
const PART = 0x40;
/** The replies to consecutive requests of a batch: their log index, a count, and the replies. */
const REPLIES = 0x41;
/** Flag in the status byte: the newest layout version of the responder follows. */
const HAS_LAYOUT = 0x80;
const FAILURES: readonly AttemptFailure[] = [
  "not-leader",
  "busy",
  "unknown",
  "too-large",
  "disk-full",
  "capacity",
  "quarantined",
  "out-of-order",
  "paced",
  "unprotected",
];

/** Writes what a request asks, behind the header that is written here. */
export interface RequestEncoder {
  /** The round in which a lane sends. Absent or {@link NO_ROUND}: the receiver does not keep requests in order. */
  readonly round?: number;
  encode(request: PendingRequest, to: ByteWriter): void;
}

/** Where received requests go: the replicas, or a filter in front of them. */
export type RequestTarget = Pick<Replicas, "propose" | "proposeBatch" | "read" | "readBatch">;

/** A batch stands for each of its requests. */
type Sent = PendingRequest | RequestBatch;

export class Forwarding {
  readonly #shards: Replicas;
  readonly #leaders: LeaderTable;
  readonly #clock: Pick<Clock, "nowMs" | "defer">;
  readonly #outstanding = new Map<Channel, OutstandingRequests<Sent>>();
  /** Of links that could not take all answers at once. */
  readonly #lines = new Map<Channel, ResponseQueue>();
  readonly fences = new RoundFences();
  readonly acceptedReads: AcceptedReads;
  /** The budget in which long lists count while they wait for a link. A client has none. */
  transit: TransitBudget | null = null;
  readonly counters = { sent: 0, served: 0, redirected: 0 };
  /** Draws traces of what is served here; null: nobody does. */
  tracer: Tracer | null = null;
  /** A responder has shards with the layout `version`. Called before its reply is delivered. */
  onLayout: (version: number) => void = () => {};

  constructor(shards: Replicas, leaders: LeaderTable, clock: Pick<Clock, "nowMs" | "defer">) {
    this.#shards = shards;
    this.#leaders = leaders;
    this.#clock = clock;
    this.acceptedReads = new AcceptedReads(clock);
  }

  /** Answers that wait until the links to those who asked have room. */
  get answersWaiting(): number {
    let waiting = 0;
    for (const line of this.#lines.values()) waiting += line.size;
    return waiting;
  }

  /** @see AttemptSink.isCongested */
  isCongested(channel: Channel): boolean {
    return this.#lines.get(channel)?.isCongested === true;
  }

  /** Sends `request` over `channel`; false when the channel cannot take it now. A small one is taken for longer than a large one. */
  send(channel: Channel, request: PendingRequest, encoder: RequestEncoder): boolean {
    // On a link with room both travel alike, and nobody has to know which it is.
    if (channel.bufferedBytes >= LARGE_REQUESTS_BYTES_MAX && isLarge(request)) return false;
    const writer = channel.beginFrame(FRAME_REQUESTS, "light");
    if (writer === null) return false;
    const outstanding = this.#outstandingOn(channel);
    const { round = NO_ROUND } = encoder;
    try {
      writer.varint(outstanding.nextNumber);
      const context = request.span?.context ?? null;
      const isResent = request.kind === "write" && request.uncertain > 0;
      const flags =
        (context === null ? 0 : TRACED) + (round === NO_ROUND ? 0 : IN_ROUND) + (isResent ? RESENT : 0);
      writer.u8(KINDS.indexOf(request.sentAs) + flags);
      if (context !== null) writer.latin1(context);
      if (round !== NO_ROUND) writer.varint(round);
      writer.varint(request.shard);
      encoder.encode(request, writer);
    } catch (error) {
      // What cannot be written must not stand in the way of all that follows.
      channel.cancelFrame();
      throw error;
    }
    outstanding.add(request);
    channel.endFrame();
    this.counters.sent++;
    return true;
  }

  /** As {@link send}, in one frame for all requests of `batch`. */
  sendBatch(channel: Channel, batch: RequestBatch, round: number): boolean {
    const { bytes } = batch;
    if (bytes.length >= LARGE_REQUEST_BYTES_MIN && channel.bufferedBytes >= LARGE_REQUESTS_BYTES_MAX)
      return false;
    const writer = channel.beginFrame(FRAME_REQUESTS, "light");
    if (writer === null) return false;
    const outstanding = this.#outstandingOn(channel);
    writer.varint(outstanding.nextNumber);
    writer.u8(KINDS.indexOf(batch.kind) + IN_ROUND + BATCH);
    writer.varint(round);
    writer.varint(batch.shard);
    writer.varint(batch.count);
    writer.lend(bytes);
    channel.endFrame();
    batch.firstNumber = outstanding.nextNumber;
    for (let left = batch.count; left > 0; left--) outstanding.add(batch);
    this.counters.sent += batch.count;
    return true;
  }

  /** The channel is gone: nobody will hear what became of what was sent over it. */
  channelClosed(channel: Channel): void {
    this.#lines.get(channel)?.close();
    this.#lines.delete(channel);
    const outstanding = this.#outstanding.get(channel);
    if (outstanding === undefined) return;
    this.#outstanding.delete(channel);
    for (const [number, sent] of outstanding.takeAll()) requestOf(sent, number)?.dropped("unknown");
  }

  /** A request from another node. Throws `WireError` on damage. */
  onRequestFrame(channel: Channel, body: Uint8Array, target: RequestTarget = this.#shards): void {
    const reader = new ByteReader(body);
    const number = reader.varint();
    const tag = reader.u8();
    if (tag === TIME_LEFT) {
      this.acceptedReads.onTimeLeft(channel, number, reader.varint());
      return;
    }
    if (tag === OVERDUE) {
      this.#shards.markOverdue(readShardId(reader), number, reader.varint());
      return;
    }
    const kind = KINDS[tag % RESENT];
    if (kind === undefined) throw new WireError("unknown request kind", reader.offset);
    const context = tag >= TRACED ? reader.latin1(TRACE_BYTES_MAX) : null;
    const round = (tag & IN_ROUND) === 0 ? NO_ROUND : reader.varint();
    const shard = readShardId(reader);
    const origin: Origin = {
      forwarding: this,
      channel,
      shard,
      round,
      isRead: kind !== "write",
      isResent: (tag & RESENT) !== 0,
    };
    const isLocal = kind !== "write" && kind !== "read";
    const isFenced = !isLocal && this.fences.refuses(channel, shard, round);
    if ((tag & BATCH) !== 0) {
      if (isLocal && kind !== "local-read") throw new WireError(`a batch of kind ${kind}`, reader.offset);
      this.#serveBatch(target, origin, number, reader, isFenced, isLocal);
      return;
    }
    const floor = kind === "zone-read" ? reader.varint() : 0;
    const layoutVersion = kind === "zone-read" ? reader.varint() : 0;
    const payload = reader.raw(reader.remaining);
    const answer = new RemoteAnswer(origin, number);
    const query = kind === "write" || isFenced ? null : decodeQuery(payload);
    if (context !== null || (this.#beginsTraces(channel) && !isLongPoll(query)))
      answer.span = this.tracer?.served(kind, shard, context ?? "") ?? null;
    if (isFenced) {
      answer.dropped("out-of-order");
    } else if (query === null) {
      answer.isDivisible = checkedCommand(payload).type === "call";
      target.propose(shard, payload, answer);
    } else if (kind === "zone-read" && !servesZone(this.#shards, shard, layoutVersion)) {
      answer.dropped("not-leader");
    } else {
      answer.isDivisible = query.type === "call";
      target.read(shard, query, answer, CONFIRMATIONS[kind], floor);
    }
    this.counters.served++;
  }

  onResponseFrame(channel: Channel, body: Uint8Array): void {
    const reader = new ByteReader(body);
    const number = reader.varint();
    const flagged = reader.u8();
    const status = flagged & ~HAS_LAYOUT;
    if (flagged !== status) this.onLayout(readLayoutVersion(reader));
    const outstanding = this.#outstanding.get(channel);
    if (outstanding === undefined) return;
    if (status === PART) {
      // A refusal may have overtaken this part.
      if (outstanding.find(number) !== null) outstanding.arriving.add(number, decodeReply(reader));
      return;
    }
    if (status === ACCEPTED) {
      const sent = outstanding.find(number);
      if (sent !== null) this.acceptedReads.onAccepted(channel, number, requestOf(sent, number));
      return;
    }
    if (status === REPLIES) {
      const index = reader.varint();
      const end = number + reader.count(1, BATCH_REQUESTS_MAX);
      for (let next = number; next < end; next++) {
        const sent = outstanding.take(next);
        // The frame answers one batch, which usually has all its replies from the local follower already.
        if (sent instanceof RequestBatch && sent.unanswered === 0) continue;
        deliver(sent, next, decodeReply(reader), index);
      }
      return;
    }
    const sent = outstanding.take(number);
    if (sent === null) return;
    if (status === REPLIED) {
      const reply = outstanding.arriving.whole(number, decodeReply(reader));
      deliver(sent, number, reply, reader.varint());
      return;
    }
    outstanding.arriving.forget(number);
    const failure = FAILURES[status - 1];
    if (failure === undefined) throw new WireError("unknown response status", reader.offset);
    if (failure === "not-leader") this.#learnHint(sent.shard, channel.remote.node, reader);
    requestOf(sent, number)?.dropped(failure, channel.remote.node);
  }

  /** Sends one answer, a large one when its turn has come. */
  respond(channel: Channel, answer: Answer): void {
    if (answer.isAccepted === true) this.acceptedReads.forget(channel, answer.number);
    if (answer.bytes < LARGE_ANSWER_BYTES_MIN && this.#write(channel, answer)) return;
    let line = this.#lines.get(channel);
    if (line === undefined) {
      if (!channel.isOpen) return;
      line = new ResponseQueue({
        get bufferedBytes() {
          return channel.bufferedBytes;
        },
        write: (next) => this.#write(channel, next),
        admits: (bytes) => channel.admits(bytes),
      });
      this.#lines.set(channel, line);
    }
    for (const part of partsOf(answer)) line.add(part, this.#clock.nowMs());
    if (answer.isAccepted === true && this.transit !== null) line.countIn(this.transit, answer);
  }

  /** `channel` has sent what it had. */
  channelDrained(channel: Channel): void {
    if (this.#lines.size > 0) this.#lines.get(channel)?.drained(this.#clock.nowMs());
  }

  /** False when the channel is full. */
  #write(channel: Channel, { number, shard, value, index, failure, bytes, hasMore }: Answer): boolean {
    const writer = channel.beginFrame(FRAME_RESPONSES, bytes < LARGE_ANSWER_BYTES_MIN ? "ahead" : "usual");
    if (writer === null) return false;
    writer.varint(number);
    if (failure === null) {
      this.#writeStatus(writer, hasMore ? PART : REPLIED);
      encodeOrCancel(channel, writer, value);
      writer.varint(index);
    } else {
      // A failure carries the layout too, because no request succeeds on a shard that a merge has ended.
      this.#writeStatus(writer, 1 + FAILURES.indexOf(failure));
      if (failure === "not-leader") {
        this.counters.redirected++;
        const hint = this.#leaders.get(groupOfShard(shard));
        writer.varint(hint.term);
        writer.bool(hint.leader !== null);
        if (hint.leader !== null) writer.nodeId(hint.leader);
      }
    }
    channel.endFrame();
    return true;
  }

  #writeReplies(channel: Channel, first: number, replies: readonly Reply[], index: number): boolean {
    const writer = channel.beginFrame(FRAME_RESPONSES, "ahead");
    if (writer === null) return false;
    writer.varint(first);
    this.#writeStatus(writer, REPLIES);
    writer.varint(index);
    writer.varint(replies.length);
    for (const reply of replies) encodeOrCancel(channel, writer, reply);
    channel.endFrame();
    return true;
  }

  #writeStatus(writer: ByteWriter, status: number): void {
    const layout = this.#shards.newestLayout;
    writer.u8(layout > 0 ? status | HAS_LAYOUT : status);
    if (layout > 0) writer.varint(layout);
  }

  #outstandingOn(channel: Channel): OutstandingRequests<Sent> {
    return this.#outstanding.getOrInsertComputed(channel, () => new OutstandingRequests());
  }

  #serveBatch(
    target: RequestTarget,
    origin: Origin,
    first: number,
    reader: ByteReader,
    isFenced: boolean,
    isLocal: boolean,
  ): void {
    const { channel, shard } = origin;
    const count = reader.count(1, BATCH_REQUESTS_MAX);
    const single = (number: number): RemoteAnswer => {
      const answer = new RemoteAnswer(origin, number);
      // Senders of batches can assemble any list from parts.
      answer.isDivisible = true;
      return answer;
    };
    const traced = (at: number): RemoteAnswer => {
      const answer = single(first + at);
      answer.span =
        this.tracer?.served(isLocal ? "local-read" : origin.isRead ? "read" : "write", shard, "") ?? null;
      return answer;
    };
    const sink = this.#beginsTraces(channel)
      ? inOrder(Array.from({ length: count }, (_, at) => traced(at)))
      : new BatchResponder(
          {
            single,
            sendReplies: (from, replies, index) => this.#writeReplies(channel, from, replies, index),
          },
          first,
          count,
        );
    this.counters.served += count;
    if (isFenced) {
      for (let left = count; left > 0; left--) sink.dropped("out-of-order");
    } else if (origin.isRead) {
      const queries = readQueries(reader, count);
      reader.expectEnd();
      target.readBatch(shard, queries, sink, isLocal ? "local" : "linearizable");
    } else {
      target.proposeBatch(shard, checkedCommands(reader.raw(reader.remaining), count), sink);
    }
  }

  /** A request of a client that does not trace gets its span here. One that a member has forwarded is that member's to trace. */
  #beginsTraces(channel: Channel): boolean {
    return this.tracer !== null && channel.terms.purpose === "client";
  }

  #learnHint(shard: ShardId, from: NodeId, reader: ByteReader): void {
    const group = groupOfShard(shard);
    const term = reader.varint();
    const leader = reader.bool() ? reader.nodeId() : null;
    this.#leaders.refused(group, from, leader, term);
  }
}

/** Tells a leader that delayed writes would soon fail. A full link drops the notice, which the next sweep repeats. @see Admission.markOverdue */
export function sendOverdue(
  channel: Channel | null,
  shard: ShardId,
  session: number,
  sequence: number,
): void {
  if (channel === null) return;
  const writer = channel.beginFrame(FRAME_REQUESTS, "ahead");
  if (writer === null) return;
  writer.varint(session);
  writer.u8(OVERDUE);
  writer.varint(shard);
  writer.varint(sequence);
  channel.endFrame();
}

function positionIn(batch: RequestBatch, number: number): number {
  return batch.firstSent + number - batch.firstNumber;
}

function requestOf(sent: Sent, number: number): PendingRequest | null {
  return sent instanceof RequestBatch ? sent.requestAt(positionIn(sent, number)) : sent;
}

function deliver(sent: Sent | null, number: number, reply: Reply, index: number): void {
  if (sent instanceof RequestBatch) sent.answerAt(positionIn(sent, number), reply, index);
  else sent?.answered(reply, index);
}

/** Passes the outcomes of a batch to `sinks`, one each. */
function inOrder(sinks: readonly AttemptSink[]): BatchSink {
  let next = 0;
  const split = (): AttemptSink => sinks[next++] as AttemptSink;
  return {
    split,
    answered: (reply, index) => split().answered(reply, index),
    dropped: (why) => split().dropped(why),
  };
}

function isLarge({ command }: PendingRequest): boolean {
  return command !== null && commandBytes(command) >= LARGE_REQUEST_BYTES_MIN;
}

/** What enters the log is applied by every replica: bytes that none of them could read must not get there. */
function checkedCommand(payload: Uint8Array): LogOp {
  const reader = ByteReader.checking(payload);
  const { command } = decodeSessionOp(reader);
  reader.expectEnd();
  return command;
}

/** As {@link checkedCommand}, for `count` commands. */
function checkedCommands(bytes: Uint8Array, count: number): EncodedCommands {
  const reader = ByteReader.checking(bytes);
  const ends = listFor<number>(count);
  for (let at = 0; at < count; at++) {
    decodeSessionOp(reader, bytes);
    ends[at] = reader.offset;
  }
  reader.expectEnd();
  return { bytes, count, ends };
}

/** A frame that stayed open would make every later write to the channel fail. */
function encodeOrCancel(channel: Channel, writer: ByteWriter, reply: Reply): void {
  try {
    encodeReply(writer, reply);
  } catch (error) {
    channel.cancelFrame();
    throw error;
  }
}

/** Where a served request, or a batch of them, came from. */
interface Origin {
  readonly forwarding: Forwarding;
  readonly channel: Channel;
  readonly shard: ShardId;
  readonly round: number;
  readonly isRead: boolean;
  readonly isResent: boolean;
}

/** Carries the outcome of a served request back to the node that asked. Once told, it is the answer that is sent. */
class RemoteAnswer implements AttemptSink, Answer {
  readonly #forwarding: Forwarding;
  readonly #channel: Channel;
  readonly #round: number;
  readonly #isResent: boolean;
  readonly number: number;
  readonly shard: ShardId;
  readonly isRead: boolean;
  value: Reply = null;
  index = 0;
  failure: AttemptFailure | null = null;
  bytes = 0;
  isDivisible = false;
  readonly hasMore = false;
  isAccepted = false;
  deadlineMs: number | undefined = undefined;
  span: ServedSpan | null = null;

  constructor({ forwarding, channel, shard, round, isRead, isResent }: Origin, number: number) {
    this.#round = round;
    this.#isResent = isResent;
    this.#forwarding = forwarding;
    this.#channel = channel;
    this.number = number;
    this.shard = shard;
    this.isRead = isRead;
  }

  get isGone(): boolean {
    return !this.#channel.isOpen;
  }

  get isCongested(): boolean {
    return this.#forwarding.isCongested(this.#channel);
  }

  accepted(): void {
    this.isAccepted = true;
    this.#forwarding.acceptedReads.accept(this.#channel, this);
  }

  answered(reply: Reply, index: number): void {
    const bytes = replyBytes(reply);
    if (bytes > COMMAND_BYTES_MAX) {
      this.dropped("too-large");
      return;
    }
    this.value = reply;
    this.bytes = bytes;
    this.index = index;
    this.span?.ended(null);
    this.#forwarding.respond(this.#channel, this);
  }

  dropped(why: AttemptFailure): void {
    this.failure = why;
    const isRetried =
      this.#isResent ||
      why === "not-leader" ||
      why === "unknown" ||
      why === "out-of-order" ||
      why === "paced";
    if (!this.isRead && isRetried) this.#forwarding.fences.fence(this.#channel, this.shard, this.#round);
    this.span?.ended(why);
    this.#forwarding.respond(this.#channel, this);
  }
}

/** Whether this replica may answer a read that stays in its zone. One without a leader may be cut off from the writes. @see zone-reads.ts */
function servesZone(shards: Replicas, shard: ShardId, layoutVersion: number): boolean {
  const hasLayout = layoutVersion === 0 || shards.machine(shard)?.cache.layoutVersion === layoutVersion;
  return hasLayout && shards.group(shard)?.raft.leader != null;
}

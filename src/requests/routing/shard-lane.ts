/**
 * The requests of this node to one shard, as an ordered queue of batches. The lane sends each batch to the shard's leader. When an attempt
 * fails, it stalls, finds the leader, and sends everything unanswered again, oldest first.
 *
 * Three promises are kept here:
 *  - Order: what was asked first is decided first, also across a change of leaders, so a pipeline of SET and GET on one
 *    connection behaves as on a single server.
 *  - Own writes: a local read sees what callers of this node were told before. It waits a moment for the replica here or in this zone, or goes to the leader.
 *  - Once: a write keeps its session and sequence over all attempts, and the shard applies a sequence once. It goes on
 *    under another session only when no earlier attempt can have been applied.
 */

import { release } from "../../foundation/base/buffers/buffer-pool.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import type { NodeId, ShardId } from "../../foundation/base/ids.ts";
import { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import { ByteWriter, LENT_BYTES_MIN } from "../../foundation/encoding/byte-writer.ts";
import { AdaptiveWindow } from "../../foundation/scheduler/adaptive-window.ts";
import { LARGE_WRITE_BYTES_MIN } from "../../foundation/scheduler/transit-budget.ts";
import type { CacheMachine } from "../../storage/shard/cache-machine.ts";
import type { LogOp } from "../../storage/shard/log-op.ts";
import type { Query } from "../../storage/shard/query.ts";
import { ErrorReply, FAULTS, type Reply } from "../../storage/shard/reply.ts";
import { NO_SINK } from "../../storage/shard/shard-api.ts";
import { readQueries } from "../../storage/shard-codec/query-codec.ts";
import type { AttemptFailure } from "../contracts/attempt.ts";
import { quarantinedError } from "../contracts/quarantine.ts";
import { isKeyRead } from "../replica/batched-requests.ts";
import { keysReadBy } from "../replica/leases/written-keys.ts";
import { commandBytes, replySizeError } from "../replica/request-limits.ts";
import type { AppliedEntry } from "../replica/shard-machine.ts";
import type { Replicas } from "../replica/shard-service.ts";
import { unprotectedError } from "../replica/write-hold.ts";
import { takeAppliedReplies } from "./applied-replies.ts";
import { BatchQueue } from "./batches/batch-queue.ts";
import { type BatchLane, OpenBatches } from "./batches/open-batches.ts";
import { RequestBatch } from "./batches/request-batch.ts";
import { type RequestEncoder, sendOverdue } from "./forwarding.ts";
import type { LaneDeps } from "./lane-deps.ts";
import { hasOverdueWrite, LARGE_WRITES, LanePace } from "./lane-pace.ts";
import { LeaderSearch } from "./leader-search.ts";
import { LocalReads } from "./local-reads.ts";
import { PassingReads } from "./passing-reads.ts";
import {
  busyError,
  type CommandNumber,
  capacityError,
  deadlineError,
  deniedError,
  diskFullError,
  failsWithoutQuorum,
  isLocalRead,
  noQuorumError,
  PendingRequest,
  type RequestOwner,
  resentError,
  slowedError,
  THIS_NODE,
} from "./pending-request.ts";
import { ReplicaReads } from "./replica-reads/replica-reads.ts";
import { NO_ROUND } from "./round-fences.ts";
import { SenderSession } from "./sender-session.ts";
import { ZoneReads } from "./zone-reads.ts";

/** The request that opens the session of `lane`, which takes the reply itself. */
function sessionRequest(
  lane: RequestOwner & { readonly shard: ShardId; readonly routedBy: number },
  { self, boot }: Pick<LaneDeps, "self" | "boot">,
): PendingRequest {
  const routing = lane.routedBy === 0 ? {} : { layoutVersion: lane.routedBy };
  const command = { type: "open-session", node: self, boot, ...routing } as const;
  return new PendingRequest(lane, "write", lane.shard, command, null, Number.POSITIVE_INFINITY, NO_SINK);
}

const writer = new ByteWriter(4_096, "pooled");

/** An attempt of a request at the replica on this node. */
function attemptLocally(
  shards: Replicas,
  shard: ShardId,
  request: PendingRequest,
  encoder: RequestEncoder,
): void {
  if (request.query !== null) {
    shards.read(shard, request.query, request);
    return;
  }
  writer.reset();
  encoder.encode(request, writer);
  // A callback may send another request, and so reuse the writer, before the shard has copied this one.
  const isLarge = writer.length >= LENT_BYTES_MIN;
  const command = isLarge ? writer.take() : writer.copy();
  shards.propose(shard, command, request);
  if (isLarge) release(command);
}

/** On a node, smaller writes do not wait for the window of large ones, because the requests of other connections would wait behind them. */
const WAITING_BYTES_MIN = 64 * 1024;
/** A delayed write is not sent again within two round trips and this time of its deadline. Sweeps measure a round trip only roughly. */
const LAST_ATTEMPT_MS = 75;
/** A longer lane is not searched for the keys of its writes. */
const SEARCHED_BATCHES_MAX = 128;

export class ShardLane implements BatchLane, RequestEncoder {
  readonly shard: ShardId;
  readonly localReads: LocalReads;
  readonly replicaReads: ReplicaReads;
  readonly zoneReads: ZoneReads;
  /** The layout version that the shard has confirmed to this lane; 0: that of the founding. @see splits/handover.ts */
  routedBy = 0;
  /** The log index at which the latest linearizable read was answered. */
  lastReadIndex = 0;
  /** The highest such index. A read that was sent again can be answered at a lower one than a read before it. */
  highestReadIndex = 0;
  readonly #search: LeaderSearch;
  readonly #node: LaneDeps;
  readonly #session: SenderSession;
  #opening: PendingRequest | null = null;
  readonly #pending = new BatchQueue();
  readonly #batches: OpenBatches;
  /** Both are null unless the leader delays writes. */
  #pace: LanePace | null = null;
  #passing: PassingReads | null = null;
  readonly #largeWrites: AdaptiveWindow;
  /** Whether the lane has stalled because that window was full. */
  #isBackedUp = false;
  #stalled = false;
  /** Whether the lane has stalled only because the link or a window was full. The requests of this round are then still in flight. */
  #lacksRoom = false;
  /** Counts how often everything unanswered was sent from the beginning. */
  #round: number;
  /** Requests are being handed out. A synchronous refusal may make its caller add another, which must not overtake the rest. */
  #isSending = false;
  /** Some requests wait to be sent although the lane has not stalled. */
  #hasUnsent = false;
  /** Where the requests in flight went. */
  #target: NodeId | null = null;
  readonly #outsideRound: RequestEncoder = { encode: (request, to) => this.encode(request, to) };

  constructor(
    shard: ShardId,
    node: LaneDeps,
    firstRound = 0,
    largeWrites = new AdaptiveWindow(LARGE_WRITES),
  ) {
    this.#largeWrites = largeWrites;
    this.shard = shard;
    this.#round = firstRound;
    this.#session = new SenderSession();
    this.#search = new LeaderSearch(shard, node);
    this.#node = node;
    this.localReads = new LocalReads(node.shards);
    this.replicaReads = new ReplicaReads(shard, node, this.#pending, this);
    this.zoneReads = new ZoneReads(shard, node, {
      answered: (request, reply, index) => {
        this.localReads.floor.admits(index);
        this.highestReadIndex = Math.max(this.highestReadIndex, index);
        this.#finish(request, reply, null);
      },
      sendToLeader: (request) => this.#dispatch(batchOf(request)),
    });
    this.#batches = new OpenBatches(this, this.#session, node.batching);
  }

  /** Of this node in the shard; 0: none is open. */
  get session(): number {
    return this.#session.id;
  }

  /** Where small requests are gathered; null while they have to be added singly. */
  get openBatches(): OpenBatches | null {
    return !this.#stalled && this.#opening === null ? this.#batches : null;
  }

  /** Whether no replica here or in this zone can answer a local read. */
  get sendsLocalReadsToLeader(): boolean {
    return this.#node.shards.group(this.shard) === undefined && !this.zoneReads.isAvailable;
  }

  get round(): number {
    return this.#round;
  }

  /** Whether requests wait because too many bytes of large writes are unanswered. */
  get isBackedUp(): boolean {
    return this.#stalled && this.#lacksRoom && this.#isBackedUp;
  }

  /** Queues `request` as a batch of its own, behind the open batches. */
  add(request: PendingRequest): void {
    this.flush();
    if (request.kind === "read") this.replicaReads.forward();
    if (request.kind === "write" && this.#session.isFull && !request.isNumbered) {
      this.#node.counters.busy++;
      this.#node.finish(request, null, busyError(this.shard));
      return;
    }
    this.#pending.append(RequestBatch.of(this, request));
    if (request.kind === "write" && !this.#session.isOpen) {
      this.#openSession();
      return;
    }
    if (isLocalRead(request.kind) && this.localReads.awaitReplica(request)) return;
    if (
      (isLocalRead(request.kind) || (request.query !== null && this.readsInZone(request.query))) &&
      this.zoneReads.send(request, this.localReads.floor.index, this.routedBy)
    )
      return;
    this.#dispatch(batchOf(request));
    if (
      request.kind !== "write" &&
      this.#passing !== null &&
      this.#passing.waitingCount < SEARCHED_BATCHES_MAX
    )
      this.#passReads();
  }

  /**
   * Opens the session before there is anything to write, if that is possible now: the first write is spared a round. It also keeps its place
   * when the leader dies: with a session it reaches the next one as soon as that leads, without one later than others who ask about it.
   * Whether it is open.
   */
  prepare(): boolean {
    if (this.#session.isOpen) return true;
    if (this.#pending.size > 0) return false;
    if (this.#opening === null) this.#openSession();
    else if (this.#opening.inFlight === 0) this.#resume();
    return this.#session.isOpen;
  }

  /** Whether a linearizable read should go to a replica in this zone. Only the leader can order it behind an unanswered write. */
  readsInZone(query: Query): boolean {
    if (!this.zoneReads.takesLeased || !isKeyRead(query) || this.#pending.size > SEARCHED_BATCHES_MAX)
      return false;
    const isWrite = ({ kind }: RequestBatch): boolean => kind === "write";
    return !this.#batches.all.some(isWrite) && !this.#pending.some(isWrite);
  }

  /** Whether an unanswered write of this lane may change the reply that `cache` gives to `query`. */
  mayChange(query: Query, cache: CacheMachine): boolean {
    const unsealed = this.#batches.all;
    if (this.#pending.size === 0 && unsealed.length === 0) return false;
    if (this.#pending.size > SEARCHED_BATCHES_MAX) return true;
    const keys = keysReadBy(query, cache);
    const conflicts = (batch: RequestBatch): boolean => batch.mayWrite(keys, cache.commands);
    return unsealed.some(conflicts) || this.#pending.some(conflicts);
  }

  /** The number of a command that is sent later; null: no session is open. */
  reserve(): CommandNumber | null {
    if (!this.#session.isOpen) return null;
    return { session: this.#session.id, sequence: this.#session.take() };
  }

  /** Nothing was sent under `number`, and nothing will be. */
  giveBack({ session, sequence }: CommandNumber): void {
    this.#session.answered(session, sequence);
  }

  flush(): void {
    if (this.#batches.all.length !== 0) {
      const sealed = this.#seal();
      const writes = sealed[0]?.kind === "write" ? sealed[0] : null;
      // Sending one batch may make the lane send or fail the later ones too.
      for (const batch of sealed) if (!batch.wasSent) this.#dispatch(batch, batch.kind === "read", writes);
    }
    if (this.#hasUnsent) this.#sendUnsent();
  }

  sendToLeader(batch: RequestBatch): void {
    if (!batch.wasSent) this.#dispatch(batch);
  }

  /** Moves the open batches to the queue, and returns them. */
  #seal(): readonly RequestBatch[] {
    const sealed = this.#batches.seal();
    for (const batch of sealed) this.#pending.append(batch);
    return sealed;
  }

  /** Sends a queued batch behind the earlier ones, or leaves it to {@link #resume}. If the leader has changed, all batches go there in order. */
  #dispatch(batch: RequestBatch, triesReplica = false, writes: RequestBatch | null = null): void {
    if (this.#stalled || this.#opening !== null || batch.unanswered === 0) return;
    this.#hasUnsent ||= this.#isSending;
    if (this.#hasUnsent) return;
    const target = this.#search.route();
    if (target === null || (this.#target !== null && target !== this.#target && this.#pending.size > 1)) {
      this.#resume();
    } else if (triesReplica) {
      this.#target = target;
      if (this.replicaReads.take(batch, target, writes)) return;
      this.replicaReads.forward();
      this.sendToLeader(batch);
    } else {
      // A request that was added singly is the youngest one, so nothing is left to be overtaken.
      this.#isSending = batch.writer !== null;
      // If one local read of a batch is sent again, the others may still be in flight.
      this.#sendBatch(batch, target, batch.writer === null ? NO_ROUND : this.#round);
      this.#isSending = false;
      if (this.#hasUnsent) this.#sendUnsent();
    }
  }

  /** Sends the requests that were added while others were being sent. They continue the current round. */
  #sendUnsent(): void {
    if (!this.#hasUnsent || this.#isSending || this.#stalled || this.#opening !== null) return;
    this.#lacksRoom = true;
    this.#resume();
  }

  /**
   * Somebody new may lead. Everything unanswered goes there: what the old leader already applied is not applied again. That includes a session that is
   * being opened before anybody writes.
   */
  routeChanged(): void {
    if (this.#pending.size === 0 && this.#opening === null) return;
    const target = this.#search.route();
    if (target === null || (target === this.#target && (!this.#stalled || this.#pace !== null))) return;
    if (this.#search.mayHop()) this.#resume();
    else this.#stall();
  }

  /** Called every few milliseconds while requests are outstanding: those whose deadline has passed by `graceMs` are given up. */
  sweep(nowMs: number, graceMs = 0): void {
    for (const request of this.#pending.requests(nowMs - graceMs)) {
      if (request.finished) continue;
      if (request.isPersistent && request.uncertain > 0) request.outliveDeadline();
      else this.#finish(request, null, this.#lateError(request));
    }
    if (this.isBackedUp) this.#refuseHopeless(nowMs);
    if (!this.#stalled && this.#pace?.isOver(nowMs) === true) this.#endPace();
    this.#search.onSweep();
    this.replicaReads.sweep(nowMs);
    this.zoneReads.sweep(nowMs);
    for (const request of this.localReads.takeLate()) this.#dispatch(batchOf(request));
    const leader = this.#target;
    const { first } = this.#pending;
    if (this.#stalled) this.#tryAgain(nowMs);
    else if (first !== null && leader !== null && this.#pace === null && !this.replicaReads.holdsOldest)
      this.#search.onSilence(leader, first.commandAt(first.oldestAt), () => this.#askBeside(leader));
  }

  /**
   * Refuses the requests that still wait for room, and have less time left than two round trips of a large write. Otherwise a long
   * queue would send each request just in time to miss its deadline.
   */
  #refuseHopeless(nowMs: number): void {
    for (const request of this.#pending.requests(nowMs + 2 * this.#largeWrites.roundTripMs)) {
      if (request.finished || batchOf(request).wasSent) continue;
      this.#node.counters.busy++;
      this.#finish(request, null, busyError(this.shard));
    }
  }

  /** One that was never sent because others filled the link, or that was paced, has not missed a leader. */
  #lateError(request: PendingRequest): CremaError {
    if (request.uncertain > 0 || !(this.#lacksRoom || this.#pace !== null)) return deadlineError(request);
    return this.#pace === null ? busyError(this.shard) : slowedError(this.shard);
  }

  /** Sends the reads that need not wait for the delayed writes. They travel outside the round, which the leader has fenced. */
  #passReads(): void {
    const target = this.#target;
    if (target === null || !this.#stalled || this.#isSending || this.#search.route() !== target) return;
    this.replicaReads.clear();
    this.#isSending = true;
    this.#passing?.pass((read) => this.#send(read, target, this.#outsideRound));
    this.#isSending = false;
    this.#sendUnsent();
  }

  /** Serves a sweep of a lane whose writes are delayed, and returns whether it should send. */
  #sweepPaced(pace: LanePace, nowMs: number): boolean {
    this.#passReads();
    const isOverdue = hasOverdueWrite(this.#pending, nowMs);
    if (!pace.maySend(this.#pending, nowMs)) return false;
    // An attempt that is in flight at its deadline would end as an ambiguous timeout.
    for (const request of this.#pending.requests(nowMs + 2 * pace.roundTripMs + LAST_ATTEMPT_MS))
      if (request.kind === "write" && request.uncertain === 0)
        this.#finish(request, null, slowedError(this.shard));
    const { self, shards, channel } = this.#node;
    if (!isOverdue || this.#target === null) return this.#stalled;
    // Each batch may still need a number.
    const [session, sequence] = [this.#session.id, this.#session.next + this.#pending.size];
    if (this.#target === self) shards.markOverdue(this.shard, session, sequence);
    else sendOverdue(channel(this.#target), this.shard, session, sequence);
    return this.#stalled;
  }

  #endPace(): void {
    this.#pace = null;
    this.#passing = null;
  }

  /**
   * Answers writes from an entry that the local follower has applied. The entry must come from the leader to which the writes were sent,
   * because an older entry could belong to a history in which this session id meant another sender.
   */
  onApplied(entry: AppliedEntry, term: number): void {
    if (this.#target === null || this.#target === this.#node.self || !this.#session.isOpen) return;
    const raft = this.#node.shards.group(this.shard)?.raft;
    if (raft?.term === term && raft.leader === this.#target)
      takeAppliedReplies(this.#pending, this.#session.id, entry);
  }

  onReply(request: PendingRequest, reply: Reply, index: number): void {
    if (request.finished) return;
    this.#search.onReply();
    this.replicaReads.noteReply(index);
    if (request === this.#opening) {
      this.#opened(reply);
    } else if (reply instanceof ErrorReply && reply.code === "session-expired") {
      this.#sessionForgotten(request);
    } else if (reply instanceof ErrorReply && reply.code === "denied") {
      this.#finish(request, null, deniedError(reply.text, request));
    } else if (reply instanceof ErrorReply && reply.code === "already-acknowledged") {
      this.#finish(request, null, resentError());
    } else if (isLocalRead(request.kind) && !this.localReads.admits(request, index)) {
      this.#askLeader(request);
    } else {
      this.#noteIndex(batchOf(request), index, !(reply instanceof ErrorReply));
      this.#finish(request, reply, null);
    }
  }

  onPlainReply(batch: RequestBatch, position: number, reply: Reply, index: number): void {
    if (batch.kind === "local-read" && !this.localReads.floor.admits(index)) {
      batch.requestAt(position)?.answered(reply, index);
      return;
    }
    const { buffer, session } = batch;
    const sink = batch.release(position);
    this.#search.onReply();
    this.replicaReads.noteReply(index);
    this.#noteIndex(batch, index, true);
    if (session !== 0) this.#session.answered(session, buffer.sequences[position] as number);
    const isLast = --batch.unanswered === 0;
    if (isLast) this.#remove(batch);
    this.#node.reply(sink, reply);
    if (isLast && !batch.isBufferPinned) this.#batches.recycle(buffer);
  }

  /** Records the log index of a reply that its caller is about to get. */
  #noteIndex(batch: RequestBatch, index: number, hasSucceeded: boolean): void {
    if (batch.kind === "write") this.localReads.floor.acknowledged(index);
    else if (batch.kind === "read") this.lastReadIndex = index;
    if (batch.kind !== "write" && index > this.highestReadIndex) this.highestReadIndex = index;
    if (batch.kind === "write" && hasSucceeded) batch.appliedIndex = index;
  }

  /** The replica that answered lacks what callers of this node were told. A leader with a majority behind it does not. */
  #askLeader(request: PendingRequest): void {
    this.#node.counters.retries++;
    if (request.inFlight > 0) {
      // Another replica may yet answer, and that must not be taken for such a leader.
      this.#stall();
      return;
    }
    request.confirmedFrom = this.localReads.floor.moment;
    this.#dispatch(batchOf(request));
  }

  onAttemptFailed(request: PendingRequest, failure: AttemptFailure, by = this.#node.self): void {
    if (request.finished) return;
    this.#pace?.window.forget(request);
    const why = failure === "not-leader" ? (request.refusal ?? failure) : failure;
    if (why === "too-large" && request !== this.#opening) {
      this.#finish(request, null, replySizeError(request.kind === "write"));
      return;
    }
    if (request.inFlight > 0) {
      if (by === this.#target && failure !== "unknown") request.refusal = failure;
      return;
    }
    if (why === "quarantined" && this.#pending.size > 0) {
      const refused = request === this.#opening ? this.unanswered() : [request];
      for (const each of refused)
        this.#finish(each, null, quarantinedError(this.shard, each.kind === "write" && each.uncertain > 0));
      return;
    }
    if (request === this.#opening && this.#pending.size === 0) {
      // Nobody waits for it: the first write will ask again.
      request.finished = true;
      this.#opening = null;
      return;
    }
    if (why === "busy" && (request.uncertain === 0 || request.isAbandoned()) && request !== this.#opening) {
      this.#node.counters.busy++;
      this.#finish(request, null, busyError(this.shard));
      return;
    }
    if (why === "disk-full" && request.uncertain === 0) {
      this.#refused(request);
      return;
    }
    // An attempt before this one may have been applied: that must be found out, room or not.
    if (why === "capacity" && request.uncertain === 0 && request !== this.#opening) {
      this.#finish(request, null, capacityError(this.shard));
      return;
    }
    if (why === "unprotected" && request.uncertain === 0) {
      this.#finish(request, null, unprotectedError());
      return;
    }
    if (why === "paced") {
      this.#pace ??= new LanePace();
      this.#passing ??= new PassingReads(this.#pending, this.#node.commands);
      this.#pace.refused();
    }
    this.#node.counters.retries++;
    this.#stall();
  }

  /** The leader takes no writes. Without a session all those that wait for one are refused. */
  #refused(request: PendingRequest): void {
    const error = diskFullError(this.shard);
    if (request !== this.#opening) {
      this.#finish(request, null, error);
      return;
    }
    request.finished = true;
    this.#opening = null;
    for (const waiting of this.unanswered())
      if (waiting.kind === "write" && waiting.session === 0) this.#finish(waiting, null, error);
    this.#resume();
  }

  /** Nobody to send to, and nobody can be elected: whoever asked is better told now than at the deadline. */
  #tryAgain(nowMs: number): void {
    const loss = this.#search.route() === null ? this.#node.quorumLoss(this.shard) : null;
    if (loss !== null) this.#refuseWithoutQuorum(noQuorumError(this.shard, loss));
    else if (this.#pace === null || this.#sweepPaced(this.#pace, nowMs)) this.#resume();
  }

  #refuseWithoutQuorum(error: CremaError): void {
    if (this.#opening !== null) this.#opening.finished = true;
    this.#opening = null;
    // Each is judged when its turn comes: what those before it are told may make somebody send it.
    for (const request of this.unanswered())
      if (failsWithoutQuorum(request, this.#node.shards.canReadLocally(this.shard)))
        this.#finish(request, null, error);
    if (this.#pending.size > 0) this.#resume();
  }

  /** Fails everything with what `errorFor` says. */
  close(errorFor: (request: PendingRequest) => CremaError): void {
    for (const request of this.unanswered()) this.#finish(request, null, errorFor(request));
  }

  /** Ends `request` with `error`, or else as if the shard had answered `reply`. */
  withdraw(request: PendingRequest, reply: Reply, error: CremaError | null = null): void {
    this.#finish(request, reply, error);
  }

  #stall(): void {
    this.#stalled = true;
    this.#lacksRoom = false;
  }

  #stallForRoom(): void {
    this.#stalled = true;
    this.#lacksRoom = true;
  }

  /**
   * Sends everything unanswered again, in order, to the leader, or the rest of it, if only the link was full; or asks one replica after the
   * other who leads.
   */
  #resume(): void {
    this.replicaReads.clear();
    this.#hasUnsent = false;
    const target = this.#search.route();
    if (target !== this.#target) this.#endPace();
    if (target === null) {
      this.#stall();
      this.#probe();
      return;
    }
    if (!this.#lacksRoom || target !== this.#target) this.#round++;
    this.#stalled = false;
    this.#lacksRoom = false;
    this.#isBackedUp = false;
    this.#target = target;
    if (this.#opening !== null) {
      if (!this.#send(this.#opening, target)) this.#stall();
      return;
    }
    const round = this.#round;
    const wasSending = this.#isSending;
    this.#isSending = true;
    for (const batch of this.#pending.batches()) {
      if (this.#stalled) break;
      this.#sendBatch(batch, target, round);
    }
    this.#isSending = wasSending;
    this.#sendUnsent();
  }

  /**
   * No leader is known: the oldest request goes to some replica, whose refusal tells who leads. Without a majority nobody
   * does, and a write sent to a replica that does not answer would be uncertain for nothing.
   */
  #probe(): void {
    const isLost = this.#node.quorumLoss(this.shard) !== null;
    const request = isLost
      ? LocalReads.oldestUnsent(this.#pending)
      : (this.#opening ?? this.#pending.first?.oldest ?? null);
    if (request === null || request.inFlight > 0) return;
    // No majority can confirm anything: some replica may be new enough by itself.
    if (isLost) request.confirmedFrom = 0;
    const target = this.#search.nextReplica(null);
    // The replica may have fenced this round when it refused an earlier probe.
    this.#round++;
    if (target !== undefined) this.#send(request, target);
  }

  /** The oldest request goes to another replica as well: it tells who leads, or does so itself. Where the others went stays what it is. */
  #askBeside(leader: NodeId): void {
    const request = this.#opening ?? this.#pending.first?.oldest ?? null;
    const asked = this.#search.nextReplica(leader);
    // A request that the leader has refused is judged when its last attempt ends. On slow links further attempts would prevent that.
    if (request === null || asked === undefined || request.refusal !== null) return;
    // Outside the round, which the replica fences with its first refusal. The oldest request overtakes nothing.
    this.#send(request, asked, this.#outsideRound);
    this.#target = leader;
  }

  /** As {@link #attemptBatch}, but stalls if `batch` has large writes and their window is full. */
  #sendBatch(batch: RequestBatch, target: NodeId, skippedRound: number): void {
    const largeBytes = batch.unanswered === 0 ? 0 : this.#newLargeBytes(batch);
    const waitingBytesMin = this.#node.isClient === true ? LARGE_WRITE_BYTES_MIN : WAITING_BYTES_MIN;
    if (this.#largeWrites.isFull && largeBytes >= batch.size * waitingBytesMin) {
      this.#stallForRoom();
      this.#isBackedUp = true;
      return;
    }
    this.#attemptBatch(batch, target, skippedRound);
    if (largeBytes > 0 && batch.wasSent && batch.unanswered > 0) this.#largeWrites.add(batch, largeBytes);
  }

  /**
   * Sends the unanswered requests of `batch`, except those that are in flight in `skippedRound`, and stalls if the link is full. The first
   * attempt sends the buffer as it is. A retry sends each request in its own frame, which says whether that request may have been applied.
   */
  #attemptBatch(batch: RequestBatch, target: NodeId, skippedRound: number): void {
    if (this.#pace === null && batch.writer !== null && !batch.wasSent && batch.unanswered === batch.count) {
      if (!this.#sendBuffer(batch, target)) this.#stallForRoom();
      return;
    }
    for (const request of batch.requests()) {
      if (this.#stalled) return;
      if (request.finished || (request.inFlight > 0 && request.round === skippedRound)) continue;
      if (request.acceptedBy === target || request.acceptedBy === THIS_NODE) continue;
      const isHeldBack = request.kind === "write" && this.#pace?.window.isFull === true;
      if (isHeldBack || !this.#send(request, target)) this.#stallForRoom();
    }
  }

  /** Returns the bytes of `batch` if it has large writes that were never sent, and otherwise 0. */
  #newLargeBytes(batch: RequestBatch): number {
    if (batch.kind !== "write" || batch.wasSent) return 0;
    const bytes = batch.writer?.length ?? commandBytes(batch.oldest.command as LogOp);
    return bytes >= batch.size * LARGE_WRITE_BYTES_MIN ? bytes : 0;
  }

  /** Makes one attempt for all requests of `batch`. Returns false, with no effect, if the link cannot take it now. */
  #sendBuffer(batch: RequestBatch, target: NodeId): boolean {
    const { self, shards, forwarding } = this.#node;
    if (target !== self) {
      const channel = this.#node.channel(target);
      if (channel === null || !forwarding.sendBatch(channel, batch, this.#round)) return false;
    }
    this.#target = target;
    batch.beginAttempt(this.#round);
    if (target !== self) return true;
    if (batch.kind === "write") shards.proposeBatch(this.shard, batch, batch);
    else shards.readBatch(this.shard, readQueries(new ByteReader(batch.bytes), batch.count), batch);
    return true;
  }

  /** One attempt. False when the way is closed now. */
  #send(request: PendingRequest, target: NodeId, encoder: RequestEncoder = this): boolean {
    if (request.kind === "write" && request !== this.#opening && request.session === 0) this.#number(request);
    if (target === this.#node.self) {
      this.#begin(request, target);
      attemptLocally(this.#node.shards, this.shard, request, this);
      return true;
    }
    const channel = this.#node.channel(target);
    if (channel === null || !this.#node.forwarding.send(channel, request, encoder)) return false;
    this.#begin(request, target);
    return true;
  }

  #begin(request: PendingRequest, target: NodeId): void {
    this.#target = target;
    if (request.batch !== null) batchOf(request).wasSent = true;
    if (request.kind === "write") this.#pace?.window.add(request, 1);
    request.beginAttempt(this.#round);
    request.span?.sent(target, target !== this.#node.self);
  }

  #number(request: PendingRequest): void {
    request.session = this.#session.id;
    request.sequence = this.#session.take();
  }

  encode(request: PendingRequest, to: ByteWriter): void {
    request.encode(to, this.#session.lowWater);
  }

  /** Opening twice by a retry leaves an idle session behind, which does no harm. */
  #openSession(): void {
    if (this.#opening !== null) return;
    this.#opening = sessionRequest(this, this.#node);
    this.#resume();
  }

  #opened(reply: Reply): void {
    if (typeof reply !== "number")
      throw new CremaError("CREMA_INTERNAL", "the reply to open-session is not a session id");
    if (this.#opening !== null) this.#opening.finished = true;
    this.#opening = null;
    this.#node.counters.sessionsOpened++;
    this.#session.open(reply);
    this.#resume();
  }

  #sessionForgotten(request: PendingRequest): void {
    if (request.session === this.#session.id) this.#session.close();
    if (request.uncertain > 1) {
      this.#finish(request, null, deadlineError(request));
      return;
    }
    if (request.isNumbered) {
      this.#finish(request, FAULTS["session-expired"], null);
      return;
    }
    request.uncertain = 0;
    request.session = 0;
    request.sequence = 0;
    if (!this.#session.isOpen) this.#openSession();
    else this.#resume();
  }

  #finish(request: PendingRequest, reply: Reply, error: CremaError | null): void {
    if (request.finished) return;
    const batch = request.batch as RequestBatch;
    const isLast = --batch.unanswered === 0;
    if (request.inFlight > 0) batch.isBufferPinned = true;
    this.#pace?.window.answered(request);
    if (request.session !== 0) this.#session.answered(request.session, request.sequence);
    if (isLast) this.#remove(batch);
    this.#node.finish(request, reply, error);
    if (isLast && batch.writer !== null && !batch.isBufferPinned) this.#batches.recycle(batch.buffer);
  }

  /** Removes a finished batch. If the lane is then empty, the next request begins a new round. */
  #remove(batch: RequestBatch): void {
    this.#pending.remove(batch);
    this.#largeWrites.answered(batch);
    this.replicaReads.advance();
    if (this.#pending.size > 0) return;
    this.#round++;
    this.#endPace();
    this.#stalled = false;
    this.#hasUnsent = false;
    this.#target = null;
    if (this.#opening !== null) this.#opening.finished = true;
    this.#opening = null;
  }

  /** Returns all unanswered requests in order. This seals the open batches, which still leave with the flush of this turn. */
  unanswered(): readonly PendingRequest[] {
    if (this.#batches.all.length !== 0) {
      this.#seal();
      this.#hasUnsent = true;
    }
    return this.#pending.requests();
  }
}

/** Returns the batch of a queued request. `PendingRequest` declares only the buffer, which avoids an import cycle. */
function batchOf(request: PendingRequest): RequestBatch {
  return request.batch as RequestBatch;
}

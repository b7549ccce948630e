/**
 * The batches of linearizable reads of one lane that the replica on this node answers. A batch is confirmed by the writes of its own turn,
 * by a lease, or by one other voter, instead of a trip to the leader and a heartbeat round. If anything is unusual, it is forwarded to the
 * leader like any other batch.
 *
 * Invariants, which keep the order of the lane:
 * - A batch is answered only after all earlier requests of the lane, from a state that is at least as new as their replies.
 * - No read is sent to the leader while an earlier one waits here.
 * @see docs/decisions/0001-request-lanes.md
 */

import type { ReadSink } from "../../../consensus/host/state-machine.ts";
import type { Raft } from "../../../consensus/raft/raft.ts";
import { logIndex, type NodeId, type ShardId } from "../../../foundation/base/ids.ts";
import type { CacheMachine } from "../../../storage/shard/cache-machine.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import type { StringsRead } from "../../../storage/shard/shard-api.ts";
import { acceptingPacked } from "../../contracts/request-api.ts";
import {
  answerConfirmed,
  cacheAt,
  confirmRead,
  copyConfirmed,
  UNCONFIRMED,
} from "../../replica/confirmed-reads.ts";
import type { BatchQueue } from "../batches/batch-queue.ts";
import type { RequestBatch } from "../batches/request-batch.ts";
import type { LaneDeps } from "../lane-deps.ts";
import { type ConfirmationResponse, requestConfirmation } from "./confirmation-frames.ts";

/** The number of lane sweeps for which the oldest batch may wait: in general, and for a replica that is behind. */
const SWEEPS_MAX = 8;
const SWEEPS_BEHIND_MAX = 2;
/** After a batch has waited too long, reads go to the leader for this long. */
const PAUSE_MS = 1_000;
/** Reads of collections may take milliseconds each. After this time the rest of a batch waits for another round of the turn. */
const SLICE_MS = 2;

/** The ticket of a batch that a lease has confirmed. */
const LEASED = 0;
/** The ticket of a batch that waits for writes. No response of a voter covers it. */
const BEHIND_WRITES = Number.POSITIVE_INFINITY;

interface WaitingBatch {
  readonly batch: RequestBatch;
  readonly ticket: number;
  /** The writes whose log entry confirms the batch, if its ticket is {@link BEHIND_WRITES}. */
  readonly writes: RequestBatch | null;
  /** The end of the local log when the reads arrived. On a leader, no later entry can have been visible to them. */
  readonly lastIndex: number;
  /** The replica must have applied this entry. */
  index: number;
  /** The leader's term and machine time. */
  term: number;
  nowMs: number;
  /** Whether the batch is the oldest of the lane, and `index` is final. */
  isDue: boolean;
  sweepsLeft: number;
}

export interface ReplicaReadOwner {
  /** Sends `batch` to the leader, unless the lane has already sent it. */
  sendToLeader(batch: RequestBatch): void;
}

export class ReplicaReads implements ReadSink {
  readonly #shard: ShardId;
  readonly #node: LaneDeps;
  readonly #pending: BatchQueue;
  readonly #lane: ReplicaReadOwner;
  /** The waiting batches, oldest first. */
  #waiting: WaitingBatch[] = [];
  #lastTicket = 0;
  /** The highest index of a reply in the lane while batches have been waiting. */
  #repliedIndex = 0;
  #pausedUntilMs = 0;

  constructor(shard: ShardId, node: LaneDeps, pending: BatchQueue, lane: ReplicaReadOwner) {
    this.#shard = shard;
    this.#node = node;
    this.#pending = pending;
    this.#lane = lane;
  }

  /** Whether the oldest request of the lane waits here. The leader has not received it then, and its silence means nothing. */
  get holdsOldest(): boolean {
    const oldest = this.#waiting[0];
    return oldest !== undefined && this.#pending.first === oldest.batch;
  }

  /**
   * Takes a sealed batch of reads and arranges its confirmation. Returns false, with no effect, if it has to be sent to `leader`.
   *
   * `writes` must precede it in the lane, and must have been unsent when its last read arrived. Every write that had ended by then has a
   * lower index than they get, and their entry has a later stamp. The state after that entry is therefore current for the reads.
   */
  take(batch: RequestBatch, leader: NodeId, writes: RequestBatch | null): boolean {
    const { self, shards } = this.#node;
    const raft = shards.group(this.#shard)?.raft;
    if (raft?.leader !== leader) return false;
    if (this.#pausedUntilMs !== 0 && this.#node.batching.nowMs() < this.#pausedUntilMs) return false;
    this.#pausedUntilMs = 0;
    if (raft.isQuorumWith(self)) return false;
    const reportsUses = leader !== self && shards.reportsLocalReads();
    // A request for confirmation reports every used key to the leader. Without leases, eviction and idle times rely on that.
    if (writes !== null && (shards.usesLeases || !reportsUses) && raft.configuration.voters.includes(self)) {
      this.#add(batch, raft, BEHIND_WRITES, writes, UNCONFIRMED, 0);
      return true;
    }
    if (shards.usesLeases && this.#takeLeased(batch)) return true;
    const ticket = this.#lastTicket + 1;
    let isRequested = false;
    for (const voter of raft.configuration.voters) {
      if ((leader !== self && voter !== leader) || !raft.isQuorumWith(voter)) continue;
      const channel = this.#node.channel(voter);
      if (channel !== null && requestConfirmation(channel, batch, ticket, raft.term, reportsUses))
        isRequested = true;
    }
    if (!isRequested) return false;
    this.#lastTicket = ticket;
    this.#add(batch, raft, ticket, null, UNCONFIRMED, 0);
    return true;
  }

  #takeLeased(batch: RequestBatch): boolean {
    const replica = this.#node.shards.leased(this.#shard);
    const cache = replica?.open();
    if (replica === undefined || cache === undefined) return false;
    let index = 0;
    for (let position = 0; position < batch.size; position++) {
      const query = batch.queryAt(position);
      if (replica.needsExactTime(query, cache)) return false;
      index = Math.max(index, replica.indexFor(query, cache));
    }
    this.#add(batch, replica.group.raft, LEASED, null, index, replica.nowMs);
    return true;
  }

  #add(
    batch: RequestBatch,
    { lastIndex, term }: Raft,
    ticket: number,
    writes: RequestBatch | null,
    index: number,
    nowMs: number,
  ): void {
    if (this.#waiting.length === 0) this.#repliedIndex = 0;
    this.#waiting.push({
      batch,
      ticket,
      writes,
      lastIndex,
      index,
      term,
      nowMs,
      isDue: false,
      sweepsLeft: SWEEPS_MAX,
    });
    this.advance();
  }

  /** Handles a voter's response. A confirmation also holds for older batches, whose own may have been lost. */
  onResponse(from: NodeId, response: ConfirmationResponse): void {
    const { ticket } = response;
    if (!this.#waiting.some((each) => each.ticket <= ticket && each.index === UNCONFIRMED)) return;
    const group = this.#node.shards.group(this.#shard);
    const isLeader = group?.isLeader === true;
    const { index, term, nowMs } = isLeader ? confirmRead(group, from, response.term) : response;
    if (index === UNCONFIRMED) {
      this.forward();
      return;
    }
    for (const each of this.#waiting) {
      if (each.ticket > ticket || each.index !== UNCONFIRMED) continue;
      each.index = index;
      if (isLeader && index > each.lastIndex) each.index = Math.max(group.raft.commit, each.lastIndex);
      each.term = term;
      each.nowMs = nowMs;
    }
    const due = this.#takeDue();
    if (due === null) return;
    // The replica has usually applied the index already, and a turn of its group would cost more than copying a value.
    const mayAnswer = due.writes === null && group?.machineClock.isHeld === false;
    const cache = mayAnswer ? cacheAt(group, due.index, due.term) : undefined;
    if (cache === undefined) this.#awaitReplica(due);
    else this.#answer(due, cache, false);
  }

  /** Records that a request of the lane has been answered at `index`. */
  noteReply(index: number): void {
    if (index > this.#repliedIndex) this.#repliedIndex = index;
  }

  /** Moves on to the oldest waiting batch. Must be called when a batch has left the lane, and never replies synchronously. */
  advance(): void {
    const due = this.#takeDue();
    if (due !== null) this.#awaitReplica(due);
  }

  /** Returns the oldest waiting batch if it has just become due, and otherwise null. */
  #takeDue(): WaitingBatch | null {
    while (this.#waiting[0]?.batch.unanswered === 0) this.#waiting.shift();
    if (this.#waiting.length === 0) return null;
    const oldest = this.#waiting[0] as WaitingBatch;
    if (oldest.isDue || this.#pending.first !== oldest.batch) return null;
    if (oldest.writes !== null) oldest.index = oldest.writes.appliedIndex;
    else if (oldest.index === UNCONFIRMED) return null;
    oldest.isDue = true;
    oldest.index = Math.max(oldest.index, this.#repliedIndex);
    oldest.sweepsLeft = SWEEPS_BEHIND_MAX;
    return oldest;
  }

  /** Called when the replica has applied an index that some batch has waited for. */
  granted(): void {
    const oldest = this.#waiting[0];
    if (oldest?.isDue !== true) return;
    const { index, term, writes } = oldest;
    const group = this.#node.shards.group(this.#shard);
    // Refused writes confirm nothing. In another term, their index may belong to another history.
    const isConfirmed = writes === null || (writes.appliedIndex !== UNCONFIRMED && group?.raft.term === term);
    const cache = isConfirmed ? cacheAt(group, index, term) : undefined;
    if (cache === undefined) this.forward();
    else this.#answer(oldest, cache, true);
  }

  /** Forwards the waiting batches, because the leadership has changed. */
  dropped(): void {
    this.forward();
  }

  /** Sends all waiting batches to the leader, in order. */
  forward(): void {
    if (this.#waiting.length === 0) return;
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const { batch } of waiting) {
      if (batch.wasSent || batch.unanswered === 0) continue;
      batch.removeAnswered();
      this.#lane.sendToLeader(batch);
    }
  }

  /** Forgets the waiting batches, because the lane is about to send everything to the leader. */
  clear(): void {
    this.#waiting = [];
  }

  sweep(nowMs: number): void {
    const oldest = this.#waiting[0];
    if (oldest === undefined || --oldest.sweepsLeft >= 0) return;
    this.#pausedUntilMs = nowMs + PAUSE_MS;
    this.forward();
  }

  #awaitReplica({ index }: WaitingBatch): void {
    const group = this.#node.shards.group(this.#shard);
    // Without a replica the next sweeps forward the batch.
    group?.readAfter(logIndex(index), this);
  }

  /**
   * Answers the reads of `oldest` from `cache`. A reply may make its caller add requests to the lane, and so forward the batch. Queries run
   * only in a turn of the group, which limits their time. Outside one, the batch waits at the first read that cannot be copied.
   */
  #answer(oldest: WaitingBatch, cache: CacheMachine, isInTurn: boolean): void {
    const { shards, batching, counters } = this.#node;
    const { batch, nowMs, ticket } = oldest;
    const source = (read: StringsRead): boolean => copyConfirmed(cache, read, nowMs);
    const reportsUses = (ticket === LEASED || ticket === BEHIND_WRITES) && shards.reportsLocalReads();
    let sliceEndMs = 0;
    while (this.#waiting[0] === oldest) {
      const position = batch.oldestAt;
      let reply: Reply | undefined = null;
      const sink = batch.sinkAt(position);
      if (sink.copyFrom?.(source) === true) shards.sample?.noteQuery(batch.queryAt(position));
      else if (!isInTurn) {
        this.#awaitReplica(oldest);
        return;
      } else {
        const query = batch.queryAt(position);
        if (query.type === "call") {
          const clockMs = batching.nowMs();
          sliceEndMs ||= clockMs + SLICE_MS;
          if (clockMs > sliceEndMs) {
            oldest.sweepsLeft = SWEEPS_BEHIND_MAX;
            this.#awaitReplica(oldest);
            return;
          }
        }
        shards.answers(query);
        reply = answerConfirmed(cache, sink.acceptsPacked === true ? acceptingPacked(query) : query, nowMs);
      }
      if (reply === undefined) {
        this.forward();
        return;
      }
      if (reportsUses) shards.onLocalRead?.(this.#shard, batch.queryAt(position));
      if (ticket === LEASED) counters.leasedReads++;
      else counters.replicaReads++;
      batch.answerAt(position, reply, cache.appliedIndex, false);
    }
  }
}

/**
 * Local reads of a node or client that has no replica of the shard, while the leader is in another zone. A replica in the own zone answers
 * them. If it cannot, or is slow, they go to the leader. With read leases, a client sends its linearizable reads the same way.
 *
 * Invariant: a reply is at least as new as the {@link ReadFloor} when the read began, and comes from the layout that the read was routed by.
 */
import { groupOfShard, type NodeId, type ShardId } from "../../foundation/base/ids.ts";
import type { ByteWriter } from "../../foundation/encoding/byte-writer.ts";
import type { Channel } from "../../network/transport/channel.ts";
import { ErrorReply, isMisplaced, isShardSplit, type Reply } from "../../storage/shard/reply.ts";
import { NO_SINK } from "../../storage/shard/shard-api.ts";
import type { LaneDeps } from "./lane-deps.ts";
import { PendingRequest, type RequestOwner } from "./pending-request.ts";

/** Reads go to the leader when the replica has not responded for this many sweeps of the lane. */
const SILENT_SWEEPS_MAX = 8;
/** A replica that has not responded gets no reads for this long. */
const PAUSE_MS = 2_000;

/** The callbacks by which the lane learns the outcome of a read in its zone. */
export interface ZoneReadOwner {
  answered(request: PendingRequest, reply: Reply, index: number): void;
  sendToLeader(request: PendingRequest): void;
}

export class ZoneReads implements RequestOwner {
  readonly #shard: ShardId;
  readonly #node: LaneDeps;
  readonly #owner: ZoneReadOwner;
  /** Maps each attempt in flight to the lane's request, oldest first. */
  readonly #attempts = new Map<PendingRequest, PendingRequest>();
  #asked: NodeId | null = null;
  #silent: { readonly replica: NodeId | null; readonly untilMs: number } | null = null;
  #silentSweeps = 0;

  constructor(shard: ShardId, node: LaneDeps, owner: ZoneReadOwner) {
    this.#shard = shard;
    this.#node = node;
    this.#owner = owner;
  }

  /** Whether a replica in this zone is nearer than the leader, and can be asked now. */
  get isAvailable(): boolean {
    return this.#channel() !== null;
  }

  /** Whether a replica in this zone may answer linearizable reads under its lease. */
  get takesLeased(): boolean {
    return this.#node.readsLeasedInZone?.() === true && this.isAvailable;
  }

  /** Sends a local read to a replica in this zone. Returns false, with no effect, if it has to go to the leader. */
  send(request: PendingRequest, floor: number, layoutVersion: number): boolean {
    const { shard, query, deadlineMs } = request;
    const channel = this.#channel();
    if (channel === null || query === null) return false;
    const kind = request.kind === "read" ? "leased-read" : "zone-read";
    const attempt = new PendingRequest(this, kind, shard, null, query, deadlineMs, NO_SINK);
    const encode = (_attempt: PendingRequest, to: ByteWriter): void => {
      if (kind === "zone-read") {
        to.varint(floor);
        to.varint(layoutVersion);
      }
      attempt.encode(to, 0);
    };
    if (!this.#node.forwarding.send(channel, attempt, { encode })) return false;
    this.#asked = channel.remote.node;
    this.#attempts.set(attempt, request);
    request.inFlight++;
    request.uncertain++;
    request.span?.sent(this.#asked, true);
    return true;
  }

  onReply(attempt: PendingRequest, reply: Reply, index: number): void {
    // Only the leader's refusal is final.
    const isRefusal = isMisplaced(reply) || isShardSplit(reply);
    const request = this.#end(attempt);
    if (request === null) return;
    if (isRefusal || reply instanceof ErrorReply) this.#owner.sendToLeader(request);
    else this.#owner.answered(request, reply, index);
  }

  onAttemptFailed(attempt: PendingRequest): void {
    const request = this.#end(attempt);
    if (request !== null) this.#owner.sendToLeader(request);
  }

  sweep(nowMs: number): void {
    if (this.#attempts.size === 0 || ++this.#silentSweeps < SILENT_SWEEPS_MAX) return;
    this.#silent = { replica: this.#asked, untilMs: nowMs + PAUSE_MS };
    for (const attempt of [...this.#attempts.keys()]) this.onAttemptFailed(attempt);
  }

  /** The link to the replica that should answer; null if there is none, or if the leader is as near. */
  #channel(): Channel | null {
    const node = this.#node;
    const replicas = node.zoneReplicas(this.#shard);
    if (replicas.length === 0 || node.shards.canReadLocally(this.#shard)) return null;
    const { leader } = node.leaders.get(groupOfShard(this.#shard));
    if (leader !== null && replicas.includes(leader)) return null;
    if (this.#silent !== null && node.batching.nowMs() >= this.#silent.untilMs) this.#silent = null;
    for (const replica of replicas) {
      const channel =
        replica === node.self || replica === this.#silent?.replica ? null : node.channel(replica);
      if (channel !== null) return channel;
    }
    return null;
  }

  /** Returns the request of `attempt`, unless that has been answered or has another attempt in flight. */
  #end(attempt: PendingRequest): PendingRequest | null {
    const request = this.#attempts.get(attempt);
    if (request === undefined) return null;
    this.#attempts.delete(attempt);
    attempt.finished = true;
    this.#silentSweeps = 0;
    request.inFlight--;
    request.uncertain--;
    return request.finished || request.inFlight > 0 ? null : request;
  }
}

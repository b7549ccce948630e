/**
 * Delivers grants to the lock tickets of this process on one shard. While any ticket waits, one `lock-news` query is open at the leader,
 * which answers as soon as an entry grants one. The query bypasses the request lane, where a late answer would mean a dead leader.
 */
import { RETRY_MS } from "../../../foundation/base/backoff.ts";
import { type BootNonce, groupOfShard, type NodeId, type ShardId } from "../../../foundation/base/ids.ts";
import type { ByteWriter } from "../../../foundation/encoding/byte-writer.ts";
import type { Clock, Timer } from "../../../foundation/ports/clock.ts";
import { ErrorReply, type Reply } from "../../../storage/shard/reply.ts";
import { NO_SINK } from "../../../storage/shard/shard-api.ts";
import { encodeQuery } from "../../../storage/shard-codec/query-codec.ts";
import type { RequestEncoder } from "../forwarding.ts";
import type { LaneDeps } from "../lane-deps.ts";
import { PendingRequest, type RequestOwner } from "../pending-request.ts";

/** The timeout of a query. A leader responds within 1.1 s. */
const QUERY_TIMEOUT_MS = 1_500;

export type LockGrantPollerDeps = Omit<LaneDeps, "batching" | "counters" | "finish" | "reply">;

export interface TicketListener {
  granted(token: number, isOffer: boolean): void;
  /** Called when the shard may have dropped the waiting ticket. */
  dropped(): void;
}

export interface PollerOwner {
  /** Called when the shard has granted a ticket that this process has given up. */
  onOrphan(id: number): void;
  /** Whether a merge has given the locks of the shard to its parent. */
  isMerged(): boolean;
}

export class LockGrantPoller implements RequestOwner, RequestEncoder {
  readonly #shard: ShardId;
  readonly #node: LockGrantPollerDeps;
  readonly #clock: Clock;
  readonly #locks: PollerOwner;
  readonly #listeners = new Map<number, TicketListener>();
  /** Tickets that the shard has queued. The first is the next probe. */
  readonly #queued = new Set<number>();
  #afterToken = 0;
  #openQuery: PendingRequest | null = null;
  #timer: Timer | null = null;
  #failures = 0;

  constructor(shard: ShardId, node: LockGrantPollerDeps, clock: Clock, locks: PollerOwner) {
    this.#shard = shard;
    this.#node = node;
    this.#clock = clock;
    this.#locks = locks;
  }

  get owner(): BootNonce {
    return this.#node.boot;
  }

  /** Registers a listener. Must be called before the ticket is first sent, because its grant may overtake the reply. */
  add(id: number, listener: TicketListener): void {
    this.#listeners.set(id, listener);
  }

  /** Starts polling for a ticket that the shard has reported as queued. */
  expect(id: number): void {
    this.#queued.add(id);
    this.#poll();
  }

  /** Removes a ticket, and returns whether it had a listener. */
  delete(id: number): boolean {
    if (this.#queued.delete(id) && this.#queued.size === 0) this.#stopPolling();
    return this.#listeners.delete(id);
  }

  /** Repeats the query at once, because the shard's leader may have changed. */
  routeChanged(): void {
    if (this.#queued.size > 0) this.#pollAgainIn(0);
  }

  /** Stops polling. Responses that are still in flight will be ignored. */
  close(): void {
    this.#listeners.clear();
    this.#queued.clear();
    this.#stopPolling();
  }

  encode({ query }: PendingRequest, to: ByteWriter): void {
    if (query !== null) encodeQuery(to, query);
  }

  /** Delivers the grants in `reply`. Grants are committed, so the response to a superseded query is valid too. */
  onReply(request: PendingRequest, reply: Reply): void {
    const news = reply as readonly (readonly [id: number, token: number, isOffer: number])[];
    if (reply instanceof ErrorReply) this.onAttemptFailed(request);
    if (this.#listeners.size === 0 || reply instanceof ErrorReply) return;
    for (const [id, token, isOffer] of news) {
      if (token === 0) continue;
      this.#afterToken = Math.max(this.#afterToken, token);
      this.#queued.delete(id);
      const listener = this.#listeners.get(id);
      if (listener === undefined) this.#locks.onOrphan(id);
      else listener.granted(token, isOffer === 1);
    }
    if (request === this.#openQuery) {
      this.#failures = 0;
      this.#stopPolling();
      if (news.some(([id, token]) => token === 0 && this.#queued.has(id))) this.dropAll();
      else if (news.length === 0) this.#rotateProbe();
    }
    if (this.#queued.size === 0) this.#stopPolling();
    else this.#poll();
  }

  onAttemptFailed(request: PendingRequest): void {
    if (request !== this.#openQuery) return;
    this.#failures++;
    if (this.#locks.isMerged()) this.dropAll();
    else this.#pollAgainIn(RETRY_MS.request);
  }

  /** Notifies all waiting tickets that they must be sent again. The shard drops all waiters of an owner together. */
  dropAll(): void {
    const ids = [...this.#queued];
    this.#queued.clear();
    this.#stopPolling();
    for (const id of ids) this.#listeners.get(id)?.dropped();
  }

  /** Probes the next ticket. Replies can arrive out of order, so the first ticket may have survived a drop that others have not. */
  #rotateProbe(): void {
    const [first] = this.#queued;
    if (first !== undefined && this.#queued.delete(first)) this.#queued.add(first);
  }

  #poll(): void {
    const [probe] = this.#queued;
    if (this.#openQuery !== null || probe === undefined) return;
    const { self, shards, forwarding } = this.#node;
    const query = { type: "lock-news", owner: this.owner, afterToken: this.#afterToken, probe } as const;
    const request = new PendingRequest(this, "read", this.#shard, null, query, Infinity, NO_SINK);
    this.#openQuery = request;
    request.inFlight++;
    request.uncertain++;
    this.#timer = this.#clock.setTimer(QUERY_TIMEOUT_MS, () => this.onAttemptFailed(request));
    const target = this.#target();
    if (target === self) {
      shards.read(this.#shard, query, request);
      return;
    }
    const channel = target === null ? null : this.#node.channel(target);
    if (channel === null || !forwarding.send(channel, request, this)) this.onAttemptFailed(request);
  }

  #pollAgainIn(delayMs: number): void {
    this.#timer?.cancel();
    this.#timer = this.#clock.setTimer(delayMs, () => {
      this.#stopPolling();
      this.#poll();
    });
  }

  #stopPolling(): void {
    this.#timer?.cancel();
    this.#timer = null;
    this.#openQuery = null;
  }

  /** Returns the leader. After a failure, every second query goes to another replica, whose refusal names the leader. */
  #target(): NodeId | null {
    const { self, shards, leaders, replicas } = this.#node;
    if (shards.group(this.#shard)?.isLeader === true) return self;
    const { leader } = leaders.get(groupOfShard(this.#shard));
    if (leader !== null && leader !== self && this.#failures % 2 === 0) return leader;
    const others = replicas(this.#shard).filter((node) => node !== self && node !== leader);
    return others[(this.#failures >> 1) % Math.max(1, others.length)] ?? (leader === self ? null : leader);
  }
}

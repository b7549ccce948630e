/** The lanes of one router, and what they share: batching, the count of outstanding requests, the clock for deadlines, splits and merges. */
import type { CremaError } from "../../foundation/base/errors.ts";
import type { ShardId } from "../../foundation/base/ids.ts";
import type { Timer } from "../../foundation/ports/clock.ts";
import { AdaptiveWindow } from "../../foundation/scheduler/adaptive-window.ts";
import type { Query } from "../../storage/shard/query.ts";
import { ErrorReply, isMisplaced, isShardSplit, type Reply, SHARD_SPLIT } from "../../storage/shard/reply.ts";
import type { RequestSpan } from "../contracts/tracing.ts";
import { Batcher } from "./batches/batcher.ts";
import type { OpenBatches } from "./batches/open-batches.ts";
import type { LaneDeps } from "./lane-deps.ts";
import { LARGE_WRITES } from "./lane-pace.ts";
import {
  deadlineError,
  isUndecided,
  misplacedError,
  PendingRequest,
  type RoutedRequest,
} from "./pending-request.ts";
import type { RouterDeps } from "./router-deps.ts";
import { ShardLane } from "./shard-lane.ts";
import { Handover, type HandoverDeps } from "./splits/handover.ts";
import type { RoutingLayout } from "./splits/routing-layout.ts";
import { attributeTimeout } from "./stalled-client-error.ts";

/** The interval at which deadlines are checked and stalled lanes tried again. */
export const SWEEP_MS = 25;
/**
 * A program that awaits reads in a loop never returns to the event loop while they are answered at once, and its node would receive no
 * writes. After this many reads in one turn, the next goes through the lane.
 */
const LEASED_READS_PER_TURN_MAX = 4_096;

export interface LanesDeps extends Pick<HandoverDeps, "clock" | "layout" | "transact"> {
  readonly node: RouterDeps;
  readonly counters: LaneDeps["counters"];
  spanOf(what: string, shard: ShardId): RequestSpan | null;
}

export class Lanes {
  readonly batcher: Batcher;
  readonly handover: Handover;
  readonly #deps: LanesDeps;
  readonly #layout: RoutingLayout;
  readonly #laneDeps: LaneDeps;
  readonly #lanes = new Map<ShardId, ShardLane>();
  /** The round in which a new lane begins. Peers may still fence the rounds of a lane that ended with a merge, and a split reuses its shard id. */
  #firstRound = 0;
  readonly #largeWrites = new AdaptiveWindow(LARGE_WRITES);
  /** The number of sweeps in which a lane has waited for that window. */
  #backedUpSweeps = 0;
  /** The number of requests in all lanes. */
  #inLanes = 0;
  #sweepTimer: Timer | null = null;
  /** The lateness of a client's sweep while it runs, and otherwise 0. */
  #sweepLateMs = 0;
  #leasedReads = 0;
  #closed = false;

  constructor(deps: LanesDeps) {
    const { node, clock, layout } = deps;
    this.#deps = deps;
    this.#layout = layout;
    this.batcher = new Batcher(clock, (work) => node.beforeSending(work));
    this.handover = new Handover({
      clock,
      layout,
      commands: node.commands,
      lane: (shard) => this.of(shard),
      lanes: () => this.all(),
      submit: (request) => this.#submit(this.of(request.shard), request),
      transact: deps.transact,
      onHeld: () => this.#armSweep(),
    });
    this.#laneDeps = {
      ...node,
      batching: this.batcher,
      finish: this.#finish.bind(this),
      reply: (sink, reply) => {
        this.#inLanes--;
        this.handover.onFinished();
        sink.reply(reply);
      },
      counters: deps.counters,
    };
  }

  /** The number of requests without a reply. */
  get outstanding(): number {
    return this.#inLanes + this.handover.size;
  }

  find(shard: ShardId): ShardLane | undefined {
    return this.#lanes.get(shard);
  }

  all(): IterableIterator<ShardLane> {
    return this.#lanes.values();
  }

  of(shard: ShardId): ShardLane {
    let lane = this.#lanes.get(shard);
    if (lane === undefined) {
      lane = new ShardLane(shard, this.#laneDeps, this.#firstRound, this.#largeWrites);
      if (this.#layout.hasArrived(shard)) lane.routedBy = this.#layout.version;
      this.#lanes.set(shard, lane);
    }
    return lane;
  }

  /** Returns the open batches of `shard`, or null if requests go singly now. Call {@link countBatched} for each added request. */
  batchesOf(shard: ShardId): OpenBatches | null {
    const lane = this.of(shard);
    return this.handover.admits(lane) ? lane.openBatches : null;
  }

  countBatched(): void {
    this.#inLanes++;
    this.#armSweep();
  }

  /**
   * Whether the replica on this node may answer a read under its lease, outside the lane, where it would wait for the writes of other callers.
   * `ordered` is its query if it must follow this node's writes of its keys. @see docs/decisions/0076-read-leases.md
   */
  admitsLeased(shard: ShardId, ordered: Query | null): boolean {
    const cache = this.#deps.node.shards.machine(shard)?.cache;
    // During a split or merge, the shard must first confirm the layout by which this node routes.
    if (cache === undefined || !this.handover.admits(this.of(shard))) return false;
    if (ordered === null) return true;
    // The reset is scheduled at half the limit, so most turns need no callback.
    if (++this.#leasedReads === LEASED_READS_PER_TURN_MAX / 2)
      this.#deps.clock.defer(() => {
        this.#leasedReads = 0;
      });
    return this.#leasedReads <= LEASED_READS_PER_TURN_MAX && !this.of(shard).mayChange(ordered, cache);
  }

  add(request: RoutedRequest): void {
    const lane = this.of(request.shard);
    if (!this.handover.holds(lane, request)) this.#submit(lane, request);
  }

  /**
   * Ends the requests to shards that a merge has ended. Those in flight get their chance of a reply first. What is left for such a shard,
   * the end of a transaction for example, was settled before the merge.
   */
  dropEnded(): void {
    for (const lane of this.#lanes.values()) {
      if (!this.#layout.isMerged(lane.shard)) continue;
      if (!this.#layout.hasEnded(lane.shard)) {
        if (lane.unanswered().length > 0) this.#deps.node.misplaced?.();
        continue;
      }
      for (const request of lane.unanswered()) {
        if (request.inFlight > 0) continue;
        if (!this.handover.awaits(request)) lane.withdraw(request, null);
        else if (request.uncertain === 0) lane.withdraw(request, SHARD_SPLIT);
        else lane.withdraw(request, null, deadlineError(request));
      }
      if (lane.unanswered().length > 0) continue;
      this.#firstRound = Math.max(this.#firstRound, lane.round + 1);
      this.#lanes.delete(lane.shard);
    }
  }

  /** Fails all waiting requests with the error from `errorFor`, which gets null for requests that were never sent. */
  failAll(errorFor: (request: PendingRequest | null) => CremaError): void {
    for (const lane of this.#lanes.values()) lane.close(errorFor);
    this.handover.close(errorFor(null));
  }

  close(): void {
    this.#closed = true;
    this.#sweepTimer?.cancel();
  }

  #submit(
    lane: ShardLane,
    { kind, shard, command, query, deadlineMs, sink, number, isOrdered }: RoutedRequest,
  ): void {
    const request = new PendingRequest(lane, kind, shard, command, query, deadlineMs, sink, number);
    request.isOrdered = isOrdered;
    request.span = this.#deps.spanOf((command ?? query)?.type ?? "", shard);
    this.countBatched();
    lane.add(request);
  }

  #finish(request: PendingRequest, reply: Reply, failure: CremaError | null): void {
    request.finished = true;
    const { node, counters } = this.#deps;
    const isRefused = reply instanceof ErrorReply && (isMisplaced(reply) || isShardSplit(reply));
    const error = isRefused ? misplacedError(request.shard) : failure;
    this.#inLanes--;
    request.span?.ended(error);
    this.handover.onFinished();
    if (this.handover.retries(request, reply)) {
      counters.retries++;
    } else if (error === null) {
      request.sink.reply(reply);
    } else {
      // The session was replaced while its shard confirmed the layout.
      if (isShardSplit(reply)) this.of(request.shard).routedBy = 0;
      if (isUndecided(error)) node.undecided(request.shard);
      if (isRefused) node.misplaced?.();
      request.sink.fail(attributeTimeout(error, this.#sweepLateMs));
    }
  }

  /** The lanes that wait for the window of large writes come last, and take turns at being the first of those. */
  #sweepLanes(nowMs: number): void {
    this.#largeWrites.sweep(nowMs);
    const graceMs = this.#deps.node.graceMs?.(nowMs) ?? 0;
    const backedUp: ShardLane[] = [];
    for (const lane of this.#lanes.values()) {
      if (lane.isBackedUp) backedUp.push(lane);
      else lane.sweep(nowMs, graceMs);
    }
    const { transit } = this.#deps.node;
    // A single write fills the window by its size alone.
    const isCrowded = this.#largeWrites.isFull && this.#largeWrites.count > 1;
    if (transit !== undefined && (backedUp.length > 0 || isCrowded)) transit.backedUpMs = nowMs;
    if (backedUp.length === 0) return;
    const first = this.#backedUpSweeps++ % backedUp.length;
    for (const lane of [...backedUp.slice(first), ...backedUp.slice(0, first)]) lane.sweep(nowMs, graceMs);
  }

  #armSweep(): void {
    if (this.#sweepTimer !== null || this.#closed) return;
    const { clock, node } = this.#deps;
    const dueMs = clock.nowMs() + SWEEP_MS;
    this.#sweepTimer = clock.setTimer(SWEEP_MS, () => {
      this.#sweepTimer = null;
      const nowMs = clock.nowMs();
      this.dropEnded();
      if (node.isClient) this.#sweepLateMs = nowMs - dueMs;
      this.#sweepLanes(nowMs);
      node.forwarding.acceptedReads.sweep();
      this.handover.sweep(nowMs, this.#sweepLateMs);
      this.#sweepLateMs = 0;
      if (this.outstanding > 0) this.#armSweep();
    });
  }
}

/**
 * What a node looks at ten times a second: keys that have expired or idled, moves that are settled, whether it is ready, whether all groups
 * have leaders, and whether another cluster has taken its place.
 */
import type { Address } from "../base/address.ts";
import type { Timer } from "../ports/clock.ts";
import { BlockedClientSweep } from "../replica/blocked-client-sweep.ts";
import type { Capacity } from "../replica/capacity/capacity.ts";
import type { ShardClocks } from "../replica/clocks/shard-clocks.ts";
import type { ExpirySweep } from "../replica/expiry-sweep.ts";
import { LockSweep } from "../replica/lock-sweep.ts";
import type { ShardService } from "../replica/shard-service.ts";
import { TagSweep } from "../replica/tag-sweep.ts";
import type { KnownLeaders } from "../routing/known-leaders.ts";
import type { Router } from "../routing/router.ts";
import { OrphanedTransactions } from "../routing/transactions/orphaned-transactions.ts";
import type { TurnWatch } from "../scheduler/turn-watch.ts";
import { isLiving } from "../swim/member.ts";
import type { ServingMember } from "./status/member-health.ts";
import { OutageWatch } from "./status/outage-watch.ts";
import { notReadyReason, ReadinessWatch } from "./status/readiness.ts";
import type { ShardMoves } from "./status/shard-moves.ts";

const SWEEP_MS = 100;

export interface SweepingNode extends ServingMember {
  readonly turns: TurnWatch;
  readonly capacity: Capacity;
  readonly moves: ShardMoves;
  readonly shardClocks: ShardClocks;
  readonly router: Router;
  readonly shards: ShardService;
  readonly leavesForGood: boolean;
  readonly onGiveUp: (address: Address) => void;
}

export class NodeSweep {
  readonly outages: OutageWatch;
  readonly #node: SweepingNode;
  readonly #expiry: ExpirySweep;
  readonly #known: KnownLeaders;
  readonly #readiness: ReadinessWatch;
  readonly #left: OrphanedTransactions;
  readonly #waits: BlockedClientSweep;
  readonly #locks: LockSweep;
  readonly #tags: TagSweep;
  #timer: Timer | null = null;

  constructor(node: SweepingNode, expiry: ExpirySweep, known: KnownLeaders) {
    this.#node = node;
    this.#expiry = expiry;
    this.#known = known;
    this.#left = new OrphanedTransactions(node.groups, node.router.writes, (other) => {
      const member = node.gossip.member(other);
      return member !== undefined && !isLiving(member);
    });
    this.#waits = new BlockedClientSweep(node.groups, node.shards);
    this.#locks = new LockSweep(node.groups, node.shards);
    this.#tags = new TagSweep(node.groups, node.router, node.clock);
    this.#readiness = new ReadinessWatch(node);
    this.outages = new OutageWatch(node);
  }

  start(): void {
    this.#timer = this.#node.clock.setTimer(SWEEP_MS, () => {
      this.start();
      this.#sweep();
    });
  }

  close(): void {
    this.#timer?.cancel();
  }

  /** Tells whoever listens whether the node is ready, if that has changed. */
  checkReadiness(): void {
    const { router, events } = this.#node;
    this.#known.recall();
    const ready = this.#readiness.change();
    if (this.#readiness.isReady) router.prepare();
    if (ready === true) events.emit({ type: "ready" });
    if (ready === false)
      events.emit({ type: "not-ready", reason: notReadyReason(this.#node) ?? "for a moment" });
  }

  #sweep(): void {
    const { turns, capacity, moves, otherClusters, leavesForGood, onGiveUp } = this.#node;
    turns.begins("sweep", "for expired and idle keys");
    this.#node.shardClocks.look();
    this.#expiry.look();
    capacity.sweep();
    this.#left.look();
    this.#waits.look();
    this.#locks.look();
    this.#tags.look();
    moves.look();
    this.checkReadiness();
    this.outages.look();
    const successor = otherClusters.sweep();
    if (successor !== null && !leavesForGood) onGiveUp(successor);
  }
}

import type { Responsiveness } from "../../fleet/cluster/responsiveness/responsiveness.ts";
import { NamesakeWatch } from "../../fleet/member/namesakes.ts";
import type { Timer } from "../../foundation/ports/clock.ts";
import type { Background } from "../../foundation/scheduler/background.ts";
import type { TransitBudget } from "../../foundation/scheduler/transit-budget.ts";
import type { TurnWatch } from "../../foundation/scheduler/turn-watch.ts";
import { isLiving } from "../../network/swim/member.ts";
import type { PubSub } from "../../requests/pubsub/pubsub.ts";
import { BlockedClientSweep } from "../../requests/replica/blocked-client-sweep.ts";
import type { Capacity } from "../../requests/replica/capacity/capacity.ts";
import type { ShardClocks } from "../../requests/replica/clocks/shard-clocks.ts";
import { ExpirySweep } from "../../requests/replica/expiry-sweep.ts";
import { LockSweep } from "../../requests/replica/lock-sweep.ts";
import { ShardMachine } from "../../requests/replica/shard-machine.ts";
import type { ShardService } from "../../requests/replica/shard-service.ts";
import { TagSweep } from "../../requests/replica/tag-sweep.ts";
import type { KnownLeaders } from "../../requests/routing/known-leaders.ts";
import type { Router } from "../../requests/routing/router.ts";
import { OrphanedTransactions } from "../../requests/routing/transactions/orphaned-transactions.ts";
import { RuleSweep } from "../placement-rules/rule-sweep.ts";
import type { AutoSplit } from "../reshard/auto-split.ts";
import type { SplitDriver } from "../reshard/split-driver.ts";
import type { MemberEvents } from "../status/events/member-events.ts";
import type { HealthReports } from "../status/health/health-reports.ts";
import type { ServingMember } from "../status/health/member-health.ts";
import { notReadyReason, outageReason, ReadinessWatch } from "../status/health/readiness.ts";
import type { StartGate } from "../status/health/start-gate.ts";
import type { OutageWatch } from "../status/outage-watch.ts";
import type { ShardMoves } from "../status/shard-moves.ts";
import type { NodeHooks } from "./assembly/base-layer.ts";
import type { OtherClusters } from "./joining/other-clusters.ts";

const SWEEP_MS = 100;

export interface SweepingNode extends ServingMember {
  readonly turns: TurnWatch;
  readonly capacity: Capacity;
  readonly health: HealthReports;
  readonly ownProblems: { poll(): void };
  readonly ownActivity: { poll(): void };
  readonly startGate: StartGate;
  readonly otherClusters: OtherClusters;
  readonly memberEvents: MemberEvents;
  readonly moves: ShardMoves;
  readonly shardClocks: ShardClocks;
  readonly messages: PubSub;
  readonly router: Router;
  readonly shards: ShardService;
  readonly background: Background;
  readonly knownLeaders: KnownLeaders;
  readonly outages: OutageWatch;
  readonly responsiveness: Responsiveness;
  readonly clockSkew: { poll(): void };
  readonly splits: SplitDriver;
  readonly autoSplit: AutoSplit;
  readonly oldClients: { look(): void };
  readonly orphanWatch: { poll(): void };
  readonly hooks: Pick<NodeHooks, "onGiveUp">;
  readonly transit: TransitBudget;
}

export class NodeSweep {
  readonly #node: SweepingNode;
  readonly #expiry: ExpirySweep;
  readonly #readiness: ReadinessWatch;
  readonly #left: OrphanedTransactions;
  readonly #waits: BlockedClientSweep;
  readonly #locks: LockSweep;
  readonly #tags: TagSweep;
  readonly #rules: RuleSweep;
  readonly #namesakes: NamesakeWatch;
  #timer: Timer | null = null;

  constructor(node: SweepingNode) {
    this.#node = node;
    this.#expiry = new ExpirySweep(node.groups, node.shards, node.background);
    this.#left = new OrphanedTransactions(node.groups, node.router.writes, (other) => {
      const member = node.gossip.member(other);
      return member !== undefined && !isLiving(member);
    });
    this.#waits = new BlockedClientSweep(node.groups, node.shards);
    this.#locks = new LockSweep(node.groups, node.shards);
    this.#tags = new TagSweep(node.groups, node.router, node.clock);
    this.#rules = new RuleSweep(node);
    this.#namesakes = new NamesakeWatch(node);
    this.#readiness = new ReadinessWatch(node);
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
    const { router, events, startGate } = this.#node;
    this.#node.knownLeaders.recall();
    const ready = this.#readiness.change();
    if (this.#readiness.isServing) router.prepare();
    if (startGate.reason !== null && outageReason(this.#node) === null) startGate.poll();
    if (ready === true) events.emit({ type: "ready" });
    if (ready === false)
      events.emit({ type: "not-ready", reason: notReadyReason(this.#node) ?? "for a moment" });
  }

  #sweep(): void {
    const { turns, capacity, moves, otherClusters, lifecycle, hooks } = this.#node;
    turns.begins("sweep", "for expired and idle keys");
    this.#node.responsiveness.tick(SWEEP_MS);
    this.#node.clockSkew.poll();
    this.#node.shardClocks.look();
    this.#expiry.look();
    capacity.sweep();
    this.#left.look();
    this.#sweepPins();
    this.#waits.look();
    this.#node.messages.logged?.sweep();
    this.#locks.look();
    this.#tags.look();
    this.#rules.look();
    this.#node.splits.reconcile();
    this.#node.autoSplit.reconcile();
    this.#node.oldClients.look();
    moves.look();
    this.#node.memberEvents.releaseDue();
    this.#node.health.poll();
    this.#node.ownProblems.poll();
    this.#node.ownActivity.poll();
    this.#namesakes.poll();
    this.checkReadiness();
    this.#node.outages.look();
    this.#node.orphanWatch.poll();
    const successor = otherClusters.sweep();
    if (successor !== null && !lifecycle.leavesForGood) hooks.onGiveUp(successor);
  }

  /** Overwritten strings that are kept for their readers count as replies in transit. They may also use memory that the data leaves free. */
  #sweepPins(): void {
    const { groups, transit, capacity } = this.#node;
    let freeBytes: number | undefined;
    for (const { machine } of groups.groups()) {
      if (!(machine instanceof ShardMachine) || machine.cache.pinned.size === 0) continue;
      freeBytes ??= Math.max(transit.freeReplyBytes, capacity.gate.freeBytes);
      freeBytes = machine.cache.pinned.sweep(freeBytes);
    }
  }
}

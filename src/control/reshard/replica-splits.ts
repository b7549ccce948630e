/** Has the replicas of this node divide their keys for the split that the cluster map announces, and proposes the splits of the shards that it leads. */

import { wasForced } from "../../consensus/raft/forced.ts";
import type { ClusterMap } from "../../fleet/cluster/cluster-map.ts";
import { ruleStateOf } from "../../fleet/cluster/settings/rule-state.ts";
import { isSplitting, settledHalvings } from "../../fleet/cluster/split-commands.ts";
import type { Member } from "../../fleet/member/member.ts";
import { type ShardId, shardOfGroup } from "../../foundation/base/ids.ts";
import type { Background } from "../../foundation/scheduler/background.ts";
import type { ShardService } from "../../requests/replica/shard-service.ts";
import type { ShardPlacement } from "../../storage/shard/placement/shard-placement.ts";
import type { ShardSplitter } from "../../storage/shard/split/shard-splitter.ts";
import { childOf, type SplitOrder } from "../../storage/shard/split/split-state.ts";
import { ChildSearch } from "./child-search.ts";
import type { ReplicaSplit } from "./split-reports.ts";

/** A transaction that has held keys for so long may have lost its coordinator. */
const SLOW_TRANSACTION_MS = 500;

export interface SplittingNode extends Member {
  readonly shards: ShardService;
  readonly background: Background;
  readonly capacity: {
    readonly gate: { readonly credit: { readonly isPaced: boolean } };
    readonly needsRelief: boolean;
  };
}

export class ReplicaSplits {
  readonly #node: SplittingNode;
  /** Shards with a step of their division queued. */
  readonly #dividing = new Set<ShardId>();
  /** Shards with a `split` operation in flight. */
  readonly #proposed = new Set<ShardId>();
  readonly #children: ChildSearch;

  constructor(node: SplittingNode) {
    this.#node = node;
    this.#children = new ChildSearch(node);
  }

  /** Whether a replica is dividing its keys or waits for its split. */
  get isBusy(): boolean {
    return this.#dividing.size + this.#proposed.size > 0;
  }

  /** Starts the next step of each replica that has to split. */
  reconcile(): void {
    const { map } = this.#node.control;
    if (map === null || (map.foundingShards === undefined && map.split === undefined)) return;
    for (const shard of this.#shards()) this.#advance(shard);
    this.#children.startSurvey();
  }

  report(): readonly Omit<ReplicaSplit, "isMergeReady">[] {
    const { shards, control } = this.#node;
    const isCopying = control.map?.split?.mergePhase === "copying";
    return this.#shards().flatMap((shard) => {
      const splitter = this.#splitterOf(shard);
      if (splitter === null) return [];
      const order = this.#orderFor(shard, splitter);
      const keys = order === null ? "whole" : splitter.isDividedFor(order.placement) ? "divided" : "dividing";
      const leads =
        shards.group(shard)?.isReadyLeader === true &&
        ((order === null && !isCopying) || !this.#isHeldUp(shard));
      return { shard, leads, shardCount: splitter.count, keys };
    });
  }

  /** Whether a slow transaction holds keys of `shard`. After a doubling or halving, all requests to the shard would wait for it. */
  #isHeldUp(shard: ShardId): boolean {
    const { shards, capacity } = this.#node;
    // While writers are paced, the end of a transaction may wait behind them in its lane, and they in turn wait for this split.
    if (capacity.gate.credit.isPaced) return false;
    const nowMs = shards.group(shard)?.machineClock.nowMs() ?? 0;
    return (shards.machine(shard)?.cache.transactions.heldSince(nowMs - SLOW_TRANSACTION_MS).length ?? 0) > 0;
  }

  #shards(): readonly ShardId[] {
    return [...this.#node.groups.groups()].flatMap(({ id }) => (id === 0 ? [] : shardOfGroup(id)));
  }

  #advance(shard: ShardId): void {
    const splitter = this.#splitterOf(shard);
    const order = splitter && this.#orderFor(shard, splitter);
    if (splitter === null || order === null) return;
    if (!splitter.isDividedFor(order.placement)) this.#divideSoon(shard);
    else if (
      order.placement.shardCount <= (this.#node.control.map?.shardCount ?? 0) &&
      splitter.state.pending === null
    )
      this.#propose(shard, order);
  }

  #divideSoon(shard: ShardId): void {
    if (this.#dividing.has(shard) || this.#splitterOf(shard)?.awaitsSnapshot === true) return;
    this.#dividing.add(shard);
    const { background, capacity } = this.#node;
    const isPressing = capacity.needsRelief || this.#splitterOf(shard)?.isOutrun === true;
    background.queueAs(isPressing ? "pressing" : "urgent", "dividing a shard", () => {
      this.#dividing.delete(shard);
      const splitter = this.#splitterOf(shard);
      const order = splitter && this.#orderFor(shard, splitter);
      if (order !== null) splitter?.divide(order.placement);
      this.#advance(shard);
    });
  }

  #propose(shard: ShardId, order: SplitOrder): void {
    const group = this.#node.shards.group(shard);
    if (group?.isReadyLeader !== true || this.#proposed.has(shard)) return;
    this.#proposed.add(shard);
    // The next call of `reconcile` repeats a proposal that was lost.
    const ended = (): void => void this.#proposed.delete(shard);
    const submit = (foundsChild: boolean): void =>
      this.#node.shards.reshard(
        group,
        { type: "split", ...order, foundsChild },
        { answered: ended, dropped: ended },
      );
    if (!order.foundsChild || !wasForced(group.raft.term)) {
      submit(order.foundsChild);
      return;
    }
    this.#children.find(childOf(order.placement), (child) => {
      const { split, shardCount } = this.#node.control.map ?? {};
      // A member that is down must not stop the ordinary splits of a shard that was once recovered.
      const isOrdinary = split?.isDoubling === true && order.placement.shardCount === shardCount;
      if (this.#node.shards.group(shard) !== group || (child === "unknown" && !isOrdinary)) ended();
      else submit(child !== "exists");
    });
  }

  /** Returns the next split of this replica, or null if none is due or the replica is too far behind to know. */
  #orderFor(shard: ShardId, splitter: ShardSplitter): SplitOrder | null {
    const { map } = this.#node.control;
    if (map === null || shard >= map.shardCount) return null;
    if (this.#node.shards.machine(shard)?.cache.merger.state.halvings !== settledHalvings(map)) return null;
    const own = splitter.count || (map.foundingShards ?? map.shardCount);
    const isBehind = map.foundingShards !== undefined && own < map.shardCount;
    if (!isBehind && map.split === undefined) return null;
    const isDue = isBehind
      ? map.split?.isDoubling === true
      : map.split?.isDoubling === false && isSplitting(map);
    const placement = placementIn(map, shard, isBehind ? map.shardCount : 2 * map.shardCount);
    if (isDue && 2 * own === placement.shardCount && shard < own) return { placement, foundsChild: true };
    if (!isBehind || this.#node.shards.group(shard)?.isReadyLeader !== true) return null;
    // Only a forced recovery makes a leader miss doublings. It repeats them one by one, unless it is a child that has restarted empty.
    return shard < own
      ? { placement: placementIn(map, shard, 2 * own), foundsChild: true }
      : { placement, foundsChild: false };
  }

  #splitterOf(shard: ShardId): ShardSplitter | null {
    const { shards } = this.#node;
    return shards.canReadLocally(shard) ? (shards.machine(shard)?.cache.splitter ?? null) : null;
  }
}

function placementIn(map: ClusterMap, shard: ShardId, shardCount: number): ShardPlacement {
  const { foundingShards = map.shardCount, keyHash } = map;
  return { shard, shardCount, foundingShards, keyHash, ...ruleStateOf(map.shared) };
}

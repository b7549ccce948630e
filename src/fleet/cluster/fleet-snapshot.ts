/**
 * The fleet at one moment, and the answers to two questions about it: does each group keep its quorum and its copies, and does the
 * data fit? A snapshot is pure. It has no clock, so no answer changes by waiting.
 * @see docs/decisions/0064-planner.md
 */
import { type GroupId, type NodeId, SYSTEM_GROUP, shardId } from "../../foundation/base/ids.ts";
import { EVICTING_GAIN_MIN, GAIN_MIN, type Resharding } from "../placement/planner.ts";
import { systemVoterTarget } from "../placement/system-voters.ts";
import {
  addUsage,
  FILL_MAX,
  fillOf,
  NO_USAGE,
  scaleUsage,
  USAGE_UNITS,
  type Usage,
} from "../placement/usage.ts";
import { type FleetUsage, fleetUsage, isFull } from "./capacity/fleet-usage.ts";
import type { FleetTrends } from "./capacity/member-usage.ts";
import { type ClusterMap, findMember } from "./cluster-map.ts";
import { type GroupReport, standbysOf } from "./group-report.ts";
import { holdersIn } from "./holders.ts";
import { machineCount, machineOf, machineOfNode, workersWith } from "./machine-members.ts";
import { hasQuorum } from "./quorum.ts";
import {
  mayReshard,
  type PlacementPlan,
  placementPlan,
  splitsForRoom,
} from "./rebalancing/placement-plan.ts";
import { shardLimitsOf } from "./settings/shard-mode.ts";
import { isSplitting } from "./split-commands.ts";

/** The observations from which a snapshot is made. */
export interface FleetFacts {
  readonly map: ClusterMap;
  /** The best report of each group. A group without a report from its leader has neither quorum nor copies. */
  readonly reports?: ReadonlyMap<GroupId, GroupReport>;
  /** Whether a member can be counted on now. Default: every member can. */
  readonly isUp?: (node: NodeId) => boolean;
  /** The sizes and limits. Default: every member has room for everything. */
  readonly usage?: FleetUsage | undefined;
  /** Overrides the trends that the leader of the system group has reported in `usage`. */
  readonly trends?: Partial<FleetTrends> | undefined;
}

/** The copies of shards that the cluster does not make, because no machine has the memory for them. */
export interface MissingCopies {
  /** The number of shards that lack at least one copy. */
  readonly shards: number;
  readonly copies: number;
  /** The accounted bytes that the copies need together. */
  readonly bytes: number;
  readonly keys: number;
}

/** A limit of one member that a change would exceed. */
export interface Shortage {
  readonly node: NodeId;
  readonly unit: keyof Usage;
  readonly needed: number;
  readonly limit: number;
}

/** Judges the fleet as it is, or after a change. */
export class FleetSnapshot {
  readonly map: ClusterMap;
  readonly #facts: FleetFacts;
  #machinesUp: number | null = null;
  #plan: PlacementPlan | null = null;
  #shardsByNode: ReadonlyMap<NodeId, ReadonlySet<number>> | null = null;

  constructor(facts: FleetFacts) {
    this.map = facts.map;
    this.#facts = facts;
  }

  /** Returns the voters and standbys of `group` that are up and not lagging. */
  copiesOf(group: GroupId): readonly NodeId[] {
    const report = this.#facts.reports?.get(group);
    if (report?.isLeader !== true) return [];
    return [...report.voters, ...standbysOf(report)].filter((node) => this.#isSound(report, node));
  }

  /** Whether `group` is not changing its voters, and has as many copies as the machines that are up allow. */
  hasAllCopies(group: GroupId): boolean {
    const { map } = this;
    const report = this.#facts.reports?.get(group);
    if (report?.isLeader !== true || report.votersOutgoing.length > 0) return false;
    const target =
      group === SYSTEM_GROUP
        ? systemVoterTarget(this.#machineCount)
        : Math.min(this.#machineCount, map.raisedFrom ?? map.replicationFactor);
    return this.copiesOf(group).length >= target;
  }

  /** Whether `group` could commit a write if the members `lost` failed now. */
  keepsQuorum(group: GroupId, lost: readonly NodeId[] = []): boolean {
    const report = this.#facts.reports?.get(group);
    return (
      report?.isLeader === true &&
      hasQuorum(report, (node) => !lost.includes(node) && this.#isSound(report, node))
    );
  }

  /** Whether `group` keeps its quorum after the loss of any one failure domain. By default, each member is a domain. */
  toleratesLoss(group: GroupId, domainOf: (node: NodeId) => unknown = (node) => node): boolean {
    const { voters = [], votersOutgoing = [] } = this.#facts.reports?.get(group) ?? {};
    const all = [...voters, ...votersOutgoing];
    const lostWith = (voter: NodeId): readonly NodeId[] =>
      all.filter((node) => domainOf(node) === domainOf(voter));
    return all.length > 0 && all.every((voter) => this.keepsQuorum(group, lostWith(voter)));
  }

  /** The sizes and limits that the members have reported. */
  get usage(): FleetUsage {
    return this.#facts.usage ?? fleetUsage(this.map, new Map());
  }

  /** Whether the cluster is full by design: its present policy evicts, and most data is on members at their limits. A full cache with the preset stays one when machines join. */
  get isCache(): boolean {
    return this.#facts.usage?.isCache === true;
  }

  /** The live members whose limits are unknown. The plan gives them no data. */
  get unreported(): readonly NodeId[] {
    return holdersIn(this.map).flatMap(({ nodeId, state }) =>
      state === "alive" && !this.#hasReported(nodeId) ? nodeId : [],
    );
  }

  /** The {@link unreported} members that are up, and so may be short of memory. */
  get silent(): readonly NodeId[] {
    return this.unreported.filter((node) => this.#isUp(node));
  }

  /** The placement that the leader of the system group works towards. */
  get plan(): PlacementPlan {
    this.#plan ??= placementPlan(this.map, this.#facts.usage, this.#trends);
    return this.#plan;
  }

  /** Plans the same machines for shards of other `sizes`, and for a `map` with other shards or another replication factor. */
  planWith(sizes: readonly Usage[], map = this.map): PlacementPlan {
    return placementPlan(map, { machines: this.usage.machines, shards: sizes }, this.#trends);
  }

  /** Whether a split is in progress, or about to begin because the data does not fit now or would not after the loss of a machine. */
  get isMakingRoom(): boolean {
    const { map } = this;
    if (isSplitting(map)) return true;
    if (!mayReshard(map) || (shardLimitsOf(map)?.shardsMax ?? 0) < 2 * map.shardCount) return false;
    return splitsForRoom(map, this.plan).some(({ waitMs }) => waitMs === 0);
  }

  /** The split that `--shards auto` would make to gain memory, or null if it would make none. */
  get suggestedSplit(): Resharding | null {
    return splitsForRoom(this.map, this.plan)[0] ?? null;
  }

  /** The copies for which there is no memory now. It is null if there are none, and while the limit of a live member is unknown. */
  get missingCopies(): MissingCopies | null {
    if (this.unreported.length > 0) return null;
    const { map, plan } = this;
    const isAlive = (node: NodeId): boolean => findMember(map, node)?.state === "alive";
    // The planner sees whole machines, so it may assign a copy that the share of one worker cannot hold.
    const blocked = plan.shards.flatMap((row, shard) => {
      const added = row.filter(isAlive).length - (map.shards[shard]?.wanted.filter(isAlive).length ?? 0);
      const isBlocked = (node: NodeId): boolean =>
        workersWith(map, node).length > 1 && !this.hasRoomFor(shard, [node], true);
      return added > 0 && !plan.overfilling.has(shard) && row.some(isBlocked)
        ? Array<number>(added).fill(shard)
        : [];
    });
    return this.describeCopies([...plan.fit.missing, ...blocked]);
  }

  /** Adds up one copy of each entry of `shards`. Returns null for an empty list. */
  describeCopies(shards: readonly number[]): MissingCopies | null {
    if (shards.length === 0) return null;
    const { bytes, entries } = this.sizeOf(shards);
    return {
      shards: new Set(shards).size,
      copies: shards.length,
      bytes: Math.ceil(bytes),
      keys: Math.ceil(entries),
    };
  }

  /** Returns the shards that `node` holds or is about to receive. A replica that moves away counts until it is gone. */
  shardsOn(node: NodeId): ReadonlySet<number> {
    return this.#holdings.get(node) ?? new Set();
  }

  /** Returns the total size of `shards`, by default with their present sizes. */
  sizeOf(shards: Iterable<number>, sizes = this.#facts.usage?.shards ?? []): Usage {
    return [...shards].reduce((sum, shard) => addUsage(sum, sizes[shard]), NO_USAGE);
  }

  /** Returns the share of its limit that the machine of `node` uses with its shards, and with `more`. */
  fillOf(node: NodeId, more = NO_USAGE): number {
    const held = new Set(workersWith(this.map, node).flatMap((worker) => [...this.shardsOn(worker)]));
    const { limit, reserved } = this.#facts.usage?.machines.get(machineOfNode(this.map, node)) ?? {};
    return fillOf(addUsage(this.sizeOf(held), reserved), limit, more);
  }

  /** Whether the other machines would need nearly all their memory to replace the members that are `down`. */
  needsAllRoomWithout(down: readonly NodeId[]): boolean {
    const { map, usage } = this.#facts;
    if (usage === undefined || !down.some((node) => this.shardsOn(node).size > 0)) return false;
    const others = holdersIn(map).filter(({ nodeId, state }) => state === "alive" && !down.includes(nodeId));
    const limit = [...new Set(others.map(machineOf))].reduce(
      (sum, machine) => addUsage(sum, usage.machines.get(machine)?.limit),
      NO_USAGE,
    );
    return fillOf(scaleUsage(this.sizeOf(map.shards.keys()), map.replicationFactor), limit) > FILL_MAX;
  }

  /** Whether all of `nodes` can take `shard` now, within the limits of their machines and the shares of their workers. */
  hasRoomFor(shard: number, nodes: readonly NodeId[], isRepair: boolean): boolean {
    const { map, usage } = this.#facts;
    if (usage === undefined) return true;
    return nodes.every((node) => {
      const workers = workersWith(map, node);
      if (workers.some((worker) => this.shardsOn(worker).has(shard))) return true;
      const holders = [...usage.members.values()].filter(({ shards }) => shards.has(shardId(shard)));
      // A shard whose holders have not reported is of unknown size, not empty.
      const isSilent = (holder: NodeId): boolean => this.#isUp(holder) && !this.#hasReported(holder);
      if (holders.length === 0 && map.shards[shard]?.wanted.some(isSilent) === true) return false;
      if (this.fillOf(node, usage.shards[shard]) > 1) return false;
      // A worker may exceed its share for a last copy, and for a shard that is at a limit already.
      const stays = (holder: NodeId): boolean => findMember(map, holder)?.state === "alive";
      if (isRepair && (this.isCache || holders.some(isFull) || !map.shards[shard]?.wanted.some(stays)))
        return true;
      // @see replica/capacity/worker-share.ts
      const parts = workers.map((worker) => [...this.shardsOn(worker), ...(worker === node ? [shard] : [])]);
      const count = new Set(parts.flat()).size;
      const limit = usage.machines.get(machineOfNode(map, node))?.limit;
      return parts.every((part) => fillOf(this.sizeOf(part), limit) <= part.length / count);
    });
  }

  /** Returns the fleet after `shard` has begun to move to `nodes`. Its plan stays the same. */
  withMove(shard: number, nodes: readonly NodeId[]): FleetSnapshot {
    const receivers = nodes.filter((node) => !this.shardsOn(node).has(shard));
    if (receivers.length === 0) return this;
    const holdings = new Map(this.#holdings);
    for (const node of receivers) holdings.set(node, new Set(holdings.get(node)).add(shard));
    const next = new FleetSnapshot(this.#facts);
    next.#plan = this.#plan;
    next.#shardsByNode = holdings;
    return next;
  }

  /**
   * Returns the limits that a merge, a restore or a new replication factor would exceed. `change` returns what a member holds without
   * the change and with it. A member that does not grow has no shortage, even if it is full.
   */
  shortages(
    change: (node: NodeId, held: readonly number[]) => { readonly before: Usage; readonly after: Usage },
    fillMax = 1,
  ): readonly Shortage[] {
    return this.map.members.flatMap(({ nodeId: node }) => {
      const { limit, shards } = this.#facts.usage?.members.get(node) ?? {};
      if (limit === undefined || shards === undefined) return [];
      const { before, after } = change(node, [...shards.keys()]);
      const exceeded = USAGE_UNITS.filter(
        (unit) => after[unit] > Math.max(before[unit], fillMax * limit[unit]),
      );
      return exceeded.map((unit) => ({ node, unit, needed: after[unit], limit: limit[unit] }));
    });
  }

  /**
   * Whether the machine of `node` holds clearly more of the shards than an even spread would give it, so that a split would free its
   * memory. `replicas` counts the shard replicas of `node`, including those that are moving away. The answer needs only the map. A
   * fleet that `evicts` splits at once only if that pays even without one of its machines.
   */
  exceedsEvenShare(node: NodeId, replicas: number, evicts: boolean): boolean {
    const { map } = this;
    const assignedTo = (nodes: readonly NodeId[], count = map.shardCount): number =>
      map.shards.slice(0, count).filter(({ wanted }) => nodes.some((each) => wanted.includes(each))).length;
    const movingAway = Math.max(0, replicas - assignedTo([node]));
    const workers = workersWith(map, node);
    // In a merge, the parents take over all data several seconds before their children leave the map.
    const parents = map.split?.mergePhase === undefined ? map.shardCount : map.shardCount / 2;
    const share = Math.max(
      (assignedTo(workers) + movingAway) / map.shardCount,
      assignedTo(workers, parents) / parents,
    );
    const [machines, gainMin] = evicts
      ? [this.#machineCount - 1, EVICTING_GAIN_MIN]
      : [this.#machineCount, GAIN_MIN];
    return share * machines >= gainMin * map.replicationFactor;
  }

  /** The number of machines that are up and may hold replicas. */
  get #machineCount(): number {
    this.#machinesUp ??= machineCount(
      holdersIn(this.map).filter(({ nodeId, state }) => state === "alive" && this.#isUp(nodeId)),
    );
    return this.#machinesUp;
  }

  get #trends(): Partial<FleetTrends> {
    return { ...this.#facts.usage?.trends, ...this.#facts.trends };
  }

  get #holdings(): ReadonlyMap<NodeId, ReadonlySet<number>> {
    if (this.#shardsByNode === null) {
      const { map, usage } = this.#facts;
      const byNode = new Map(
        map.members.map(({ nodeId }) => [nodeId, new Set<number>(usage?.members.get(nodeId)?.shards.keys())]),
      );
      for (const [shard, { wanted }] of map.shards.entries())
        for (const node of wanted) byNode.get(node)?.add(shard);
      this.#shardsByNode = byNode;
    }
    return this.#shardsByNode;
  }

  #hasReported(node: NodeId): boolean {
    return this.#facts.usage?.machines.has(machineOfNode(this.map, node)) ?? true;
  }

  #isSound({ lagging }: GroupReport, node: NodeId): boolean {
    return this.#isUp(node) && !lagging.includes(node);
  }

  #isUp(node: NodeId): boolean {
    return this.#facts.isUp?.(node) ?? true;
  }
}

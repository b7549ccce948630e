/**
 * Which nodes should hold each shard: a pure function of the members and the current plan, run by the system
 * group's leader. The shards' own leaders then carry the plan out by safe membership changes.
 *
 * Priorities: replicas on distinct nodes within their memory, then as many hosts and zones as possible, even loads by weight, and few
 * moves.
 */
import { type NodeId, SHARDS_MAX } from "../base/ids.ts";
import { REPLICATION_FACTOR_MAX } from "../base/limits.ts";
import { LimitedReplicas } from "./limited-replicas.ts";
import { evenOut } from "./load-balance.ts";
import { FILL_MAX, FULL, NodeFills } from "./node-fills.ts";
import { eligibleMembers, type PlacementMember, sortedMembers } from "./placement-member.ts";
import { preferredLeaders } from "./preferred-leaders.ts";
import { cappedByHost, type Quota, quotasOf } from "./quotas.ts";
import { nodeSeed, rendezvousScore } from "./rendezvous.ts";
import { ReplicaTable } from "./replica-table.ts";
import { Replicas } from "./replicas.ts";
import { withUnavailable } from "./unavailable-replicas.ts";
import { type FleetSizes, weightedByLimit } from "./usage.ts";
import { failureDomains } from "./zones.ts";

export interface PlanInput {
  /** 1 .. 4,096. */
  readonly shards: number;
  /** 1 .. 7. */
  readonly replicationFactor: number;
  /** In any order. */
  readonly members: readonly PlacementMember[];
  /** The current plan: nodes per shard, preferred leader first. May be shorter than `shards`. */
  readonly current: readonly (readonly NodeId[])[];
  /** Default: every node has room for everything. */
  readonly sizes?: FleetSizes | undefined;
}

/** The goals that a plan misses for lack of memory. */
export interface UnmetGoals {
  /** Shards with fewer replicas than the replication factor and the number of machines allow. */
  readonly copies: number;
  /** Shards that are not spread over the zones. */
  readonly zones: number;
  /** Machines with no room for their share of the data. */
  readonly balance: number;
  /** Machines that stay well above their limits, or full while another has room. */
  readonly limits: number;
}

/** A plan, and the effect of memory limits on it. */
export interface SizedPlan {
  readonly rows: ReplicaPlan;
  readonly unmet: UnmetGoals;
  /** Shards that get a missing copy on a node without room for it. */
  readonly overfilling: ReadonlySet<number>;
  /** Shards that move to make room for a missing copy, and so are part of a repair. */
  readonly displaced: ReadonlySet<number>;
}

/** In an evenly full cache, all fills are between these. */
const ROOMY = 0.75;
const OVERFULL = 1.05;

const UNHINDERED = Object.freeze({
  unmet: { copies: 0, zones: 0, balance: 0, limits: 0 },
  displaced: new Set<number>(),
  overfilling: new Set<number>(),
});

/** Nodes per shard, the preferred leader first. */
export type ReplicaPlan = NodeId[][];

/**
 * Plans the replicas of every shard.
 *
 * - Each shard gets min(replication factor, living nodes) replicas on living nodes, spread evenly over hosts and zones.
 * - A node's load, and its number of preferred leaders, differ from its share by weight by less than one,
 *   unless hosts or zones prevent it.
 * - While there are too few living nodes for the factor, dead replicas keep their places, so failures never
 *   shrink a quorum. Draining replicas go at once, unless the shard would lose its living majority.
 * - Replicas stay where they can. Planning again from the result changes nothing.
 */
export function planReplicas(input: PlanInput): ReplicaPlan {
  return planWithinLimits(input).rows;
}

/** As {@link planReplicas}, whose promises hold as far as `input.sizes` allow. */
export function planWithinLimits(input: PlanInput): SizedPlan {
  const { shards, replicationFactor, current, sizes } = input;
  assertRange("shards", shards, SHARDS_MAX);
  assertRange("replicationFactor", replicationFactor, REPLICATION_FACTOR_MAX);
  const members = sortedMembers(input.members);
  const eligible = eligibleMembers(members);
  if (eligible[0] === undefined) return { ...UNHINDERED, rows: Array.from({ length: shards }, () => []) };
  if (eligible[0].state !== "alive") return { ...UNHINDERED, rows: standStill(input, members, eligible) };

  const target = Math.min(replicationFactor, eligible.length);
  const indexOf = new Map(eligible.map(({ id }, node) => [id, node]));
  const domains = failureDomains(eligible, target);
  const { zoneOf, zoneMax, hostOf, hostMax } = domains;
  const held = Array.from({ length: shards }, (_, shard) =>
    [...new Set(current[shard])].map((id) => indexOf.get(id)),
  );
  const currentTable = (): ReplicaTable => {
    const table = new ReplicaTable(shards, domains);
    for (const [shard, nodes] of held.entries())
      for (const node of nodes) if (node !== undefined) table.adopt(shard, node);
    return table;
  };
  // Leading costs processor time, so memory limits do not change these weights.
  const leaderWeights = eligible.map(({ weight }) => weight);
  const previous = held.map(([leader]) => leader);
  const rowsOf = (table: ReplicaTable): ReplicaPlan =>
    preferredLeaders(table, leaderWeights, previous).map((leader, shard) => {
      const live = [leader, ...table.nodesOf(shard).filter((node) => node !== leader)];
      const ids = live.flatMap((node) => eligible[node]?.id ?? []);
      return withUnavailable(ids, current[shard] ?? [], members, replicationFactor);
    });

  const weighted = sizes === undefined ? eligible : weightedByLimit(eligible, sizes);
  const vessels = weighted.map(({ weight }, node) => ({ zone: zoneOf[node] ?? 0, weight, cap: shards }));
  const quotas = quotasOf(shards * target, cappedByHost(vessels, hostOf, shards * hostMax), shards * zoneMax);
  const ideal = currentTable();
  const replicas = new Replicas(ideal, weighted);
  replicas.trim(target, quotas);
  replicas.fill(target, quotas);
  evenOut(replicas, quotas);
  if (sizes === undefined) return { ...UNHINDERED, rows: rowsOf(ideal) };

  const table = currentTable();
  const fills = new NodeFills(table, weighted, quotas, sizes);
  const limited = new LimitedReplicas(table, quotas, fills);
  if (limited.accepts(ideal)) return { ...UNHINDERED, rows: rowsOf(ideal) };
  limited.plan(
    target,
    held.map(({ length }) => length),
  );
  const { overfilling, displaced } = limited;
  return { rows: rowsOf(table), unmet: unmetIn(table, target, quotas, fills), overfilling, displaced };
}

function unmetIn(
  table: ReplicaTable,
  target: number,
  quotas: readonly Quota[],
  fills: NodeFills,
): UnmetGoals {
  const planned = fills.nodes.map((node) => fills.holding(node, table.shardsOf(node)));
  const fillMax = planned.some((fill) => fill < ROOMY) ? FULL : OVERFULL;
  return {
    copies: fills.largestFirst.filter((shard) => table.nodesOf(shard).length < target).length,
    zones: fills.largestFirst.filter((shard) => table.isCrowded(shard)).length,
    balance: quotas.filter(
      ({ low }, node) => table.countOf(node) < low && fills.ofAverageShards(node, low) > FILL_MAX,
    ).length,
    limits: planned.filter((fill) => fill > fillMax).length,
  };
}

/** Nobody is alive: nothing moves, and shards without a place go to the nodes that remain. */
function standStill(
  { shards, replicationFactor, current }: PlanInput,
  members: readonly PlacementMember[],
  eligible: readonly PlacementMember[],
): ReplicaPlan {
  const states = new Map(members.map(({ id, state }) => [id, state]));
  const seeds = eligible.map(({ id }) => ({ id, seed: nodeSeed(id) }));
  return Array.from({ length: shards }, (_, shard) => {
    const known = [...new Set(current[shard])].filter((id) => states.has(id));
    if (known.length > 0) {
      // A draining node can still lead, a dead one cannot.
      const leader = known.find((id) => states.get(id) !== "dead") ?? known[0];
      return leader === undefined ? known : [leader, ...known.filter((id) => id !== leader)];
    }
    const scored = seeds.map(({ id, seed }) => ({ id, score: rendezvousScore(seed, shard, 1) }));
    scored.sort((left, right) => right.score - left.score || (left.id < right.id ? -1 : 1));
    return scored.slice(0, replicationFactor).map(({ id }) => id);
  });
}

function assertRange(name: string, value: number, max: number): void {
  if (!Number.isInteger(value) || value < 1 || value > max) {
    throw new RangeError(`${name} must be an integer in 1 .. ${max}, got ${value}`);
  }
}

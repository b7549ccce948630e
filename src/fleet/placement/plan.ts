/**
 * Which nodes should hold each shard: a pure function of the members and the current plan, run by the system
 * group's leader. The shards' own leaders then carry the plan out by safe membership changes.
 *
 * Priorities: replicas on distinct nodes within their memory, then as many hosts and zones as possible, even loads by weight, and few
 * moves.
 */
import { type NodeId, SHARDS_MAX } from "../../foundation/base/ids.ts";
import { REPLICATION_FACTOR_MAX } from "../../foundation/base/limits.ts";
import { type Departure, type Fit, LimitedReplicas } from "./limited-replicas.ts";
import { evenOut } from "./load-balance.ts";
import { eligibleMembers, type PlacementMember, sortedMembers } from "./placement-member.ts";
import { preferredLeaders } from "./preferred-leaders.ts";
import { cappedByHost, type Quota, quotasOf } from "./quotas.ts";
import { nodeSeed, rendezvousScore } from "./rendezvous.ts";
import { type NodeIndex, ReplicaTable } from "./replica-table.ts";
import { Replicas } from "./replicas.ts";
import { withUnavailable } from "./unavailable-replicas.ts";
import { type FleetSizes, FULL, NO_USAGE, weightedByLimit } from "./usage.ts";
import { type FailureDomains, failureDomains } from "./zones.ts";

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
  readonly fit: Fit;
  /** Shards that get a missing copy on a node without room for it. */
  readonly overfilling: ReadonlySet<number>;
  /** Shards that move to make room for a missing copy, and so are part of a repair. */
  readonly displaced: ReadonlySet<number>;
}

/** In an evenly full cache, all fills are between these. */
const ROOMY = 0.75;
const OVERFULL = 1.05;

/** The most losses that {@link fitsAfter} tries. */
const LOSSES_MAX = 32;

const UNHINDERED = Object.freeze({
  unmet: { copies: 0, zones: 0, balance: 0, limits: 0 },
  fit: { peak: 0, excess: NO_USAGE, lacking: 0, missing: [] },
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

  const { target, weighted, quotas, held, currentTable, limitedOn } = problemOf(input, eligible);
  // Leading costs processor time, so memory limits do not change these weights.
  const leaderWeights = eligible.map(({ weight }) => weight);
  const previous = held.map(([leader]) => leader);
  const rowsOf = (table: ReplicaTable): ReplicaPlan =>
    preferredLeaders(table, leaderWeights, previous).map((leader, shard) => {
      const live = [leader, ...table.nodesOf(shard).filter((node) => node !== leader)];
      const ids = live.flatMap((node) => eligible[node]?.id ?? []);
      return withUnavailable(ids, current[shard] ?? [], members, replicationFactor);
    });

  const table = currentTable();
  const limited = sizes === undefined ? null : limitedOn(table, sizes);
  // While sizes do not matter, the placement by numbers alone is exactly even, and needs the fewest moves.
  if (limited?.isIndifferentTo(table) !== false) {
    const ideal = currentTable();
    const replicas = new Replicas(ideal, weighted);
    replicas.trim(target, quotas);
    replicas.fill(target, quotas);
    evenOut(replicas, quotas);
    if (limited === null || limited.isIndifferentTo(ideal)) return { ...UNHINDERED, rows: rowsOf(ideal) };
  }
  const dead = new Set(members.flatMap(({ id, state }) => (state === "dead" ? id : [])));
  const departure = current.some((row) => row.some((id) => dead.has(id))) ? "failure" : "leave";
  const fit = limited.plan(target, departure);
  const fills = eligible.map((_, node) => limited.fillOf(node));
  const fillMax = fills.some((fill) => fill < ROOMY) ? FULL : OVERFULL;
  const unmet = {
    copies: new Set(fit.missing).size,
    zones: held.filter((_, shard) => table.isCrowded(shard)).length,
    balance: eligible.filter((_, node) => limited.lacksRoomForQuota(node)).length,
    limits: fills.filter((fill) => fill > fillMax).length,
  };
  return { rows: rowsOf(table), unmet, fit, overfilling: limited.overfilling, displaced: limited.displaced };
}

/**
 * How the data would fit after {@link planWithinLimits} has replaced the members of one of the `losses`. In a large fleet only the losses
 * with the most data and the largest shards are tried, so there may be fewer results than losses.
 */
export function fitsAfter(
  input: PlanInput,
  losses: readonly (readonly NodeId[])[],
  departure: Departure = "failure",
): readonly Fit[] {
  const { sizes, replicationFactor } = input;
  const eligible = eligibleMembers(sortedMembers(input.members));
  if (sizes === undefined || eligible[0]?.state !== "alive") return losses.map(() => UNHINDERED.fit);
  const { currentTable, limitedOn } = problemOf(input, eligible);
  const table = currentTable();
  const limited = limitedOn(table, sizes);
  const indexOf = new Map(eligible.map(({ id }, node) => [id, node]));
  return losses
    .map((ids) => {
      const lost = ids.flatMap((id) => indexOf.get(id) ?? []);
      const shards = lost.flatMap((node) => [...table.shardsOf(node)]);
      return { lost, weight: shards.reduce((sum, shard) => sum + (sizes.shards[shard]?.bytes ?? 0) ** 2, 0) };
    })
    .sort((left, right) => right.weight - left.weight)
    .slice(0, LOSSES_MAX)
    .map(({ lost }) => limited.fitWithout(lost, replicationFactor, departure));
}

/** The number of replicas that each member would hold if all shards were equal. */
export function evenQuotas(input: PlanInput): ReadonlyMap<NodeId, Quota> {
  const { weighted, quotas } = sharesOf(input, eligibleMembers(sortedMembers(input.members)));
  return new Map(weighted.map(({ id }, node) => [id, quotas[node] ?? { low: 0, high: 0 }]));
}

/** How the replicas of `input` are to be divided among the `eligible` members. */
function sharesOf(
  { shards, replicationFactor, sizes }: PlanInput,
  eligible: readonly PlacementMember[],
): Shares {
  const target = Math.min(replicationFactor, eligible.length);
  const domains = failureDomains(eligible, target);
  const { zoneOf, zoneMax, hostOf, hostMax } = domains;
  const weighted = sizes === undefined ? eligible : weightedByLimit(eligible, sizes);
  const vessels = weighted.map(({ weight }, node) => ({ zone: zoneOf[node] ?? 0, weight, cap: shards }));
  const quotas = quotasOf(shards * target, cappedByHost(vessels, hostOf, shards * hostMax), shards * zoneMax);
  return { target, domains, weighted, quotas };
}

/** Translates `input` to the indexes of the `eligible` members. */
function problemOf(input: PlanInput, eligible: readonly PlacementMember[]): Problem {
  const { shards, current } = input;
  const shares = sharesOf(input, eligible);
  const { domains, weighted, quotas } = shares;
  const indexOf = new Map(eligible.map(({ id }, node) => [id, node]));
  const held = Array.from({ length: shards }, (_, shard) =>
    [...new Set(current[shard])].map((id) => indexOf.get(id)),
  );
  const followsWeights = eligible.some(({ weight }) => weight !== eligible[0]?.weight);
  return {
    ...shares,
    held,
    currentTable() {
      const table = new ReplicaTable(shards, domains);
      for (const [shard, nodes] of held.entries())
        for (const node of nodes) if (node !== undefined) table.adopt(shard, node);
      return table;
    },
    limitedOn: (table, known) => new LimitedReplicas(table, weighted, quotas, known, followsWeights),
  };
}

interface Shares {
  /** The number of replicas that each shard should have. */
  readonly target: number;
  readonly weighted: readonly PlacementMember[];
  readonly quotas: readonly Quota[];
  readonly domains: FailureDomains;
}

interface Problem extends Shares {
  /** By shard, its current nodes. undefined stands for a member that is not eligible. */
  readonly held: readonly (readonly (NodeIndex | undefined)[])[];
  readonly currentTable: () => ReplicaTable;
  readonly limitedOn: (table: ReplicaTable, sizes: FleetSizes) => LimitedReplicas;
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

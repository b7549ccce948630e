/**
 * From the placement in force to the planned one, a bounded number of shards at a time. The plan says where everything
 * should end up; here it is decided which part of it is wanted now: shards with the fewest remaining copies first, balance last.
 */
import { unreachable } from "../../base/assert.ts";
import { groupOfShard, type NodeId, SYSTEM_GROUP, shardId } from "../../base/ids.ts";
import { planWithinLimits, type SizedPlan } from "../../placement/plan.ts";
import { shardsOf } from "../../placement/shard-map.ts";
import { planSystemVoters } from "../../placement/system-voters.ts";
import type { FleetSizes } from "../../placement/usage.ts";
import { MoveBudget } from "../capacity/move-budget.ts";
import type { ClusterMap } from "../cluster-map.ts";
import type { ControlSituation } from "../control-situation.ts";
import { type GroupReport, standbysOf } from "../group-report.ts";
import { machinesOf } from "../machine-members.ts";
import type { SetPlacement, WantedReplicas } from "../map-command.ts";
import { isSplitting } from "../split-commands.ts";
import { CopyLimit } from "./copy-limit.ts";
import { isPair } from "./electorate.ts";
import { type GroupMovement, groupMovement } from "./group-movement.ts";
import { MemberFacts } from "./member-facts.ts";
import { repairOnly, sameSet, withLeader } from "./replica-lists.ts";

/** Where everything should end up. */
export interface PlacementPlan extends Omit<SizedPlan, "rows"> {
  /** Nodes per shard, the preferred leader first. */
  readonly shards: readonly (readonly NodeId[])[];
  readonly systemVoters: readonly NodeId[];
}

/** A group's change of replicas: `free` when it takes up no more room than the group takes already. */
interface Change {
  readonly wanted: readonly NodeId[];
  readonly free: boolean;
}

/** A change of one shard that waits for room. */
interface Move {
  readonly shard: number;
  readonly report: GroupReport | undefined;
  readonly current: readonly NodeId[];
  readonly wanted: readonly NodeId[];
  readonly urgency: number;
  /** Complete copies on members that stay. */
  readonly remaining: number;
}

/** Among shards with equally many copies, the dead are replaced before missing replicas are added, then the draining go, then comes balance. */
const URGENCY = { dead: 3, lacking: 2, draining: 1, balance: 0 };

/** A plan depends on its map and the sizes alone, and is asked for many times. */
const plans = new WeakMap<
  ClusterMap,
  { readonly sizes: FleetSizes | undefined; readonly plan: PlacementPlan }
>();

/** The next change of the placement; null when there is none, or no room for it yet. */
export function planPlacement(situation: ControlSituation, movesMax: number): SetPlacement | null {
  const { map, reports } = situation;
  const usage = situation.usage ?? undefined;
  const plan = placementPlan(map, usage);
  const memory = usage === undefined ? null : new MoveBudget(map, usage);
  const fits = ({ shard, wanted, urgency }: Move): boolean =>
    plan.overfilling.has(shard) || (memory?.has(shard, wanted, urgency > URGENCY.balance) ?? true);
  const facts = new MemberFacts(situation);
  const shards: WantedReplicas[] = [];
  const moves: Move[] = [];
  const copies = new CopyLimit();
  let moving = 0;
  let fewestCopies = Number.POSITIVE_INFINITY;
  for (const [shard, { wanted: current }] of map.shards.entries()) {
    const report = reports.get(groupOfShard(shardId(shard)));
    const movement = groupMovement(report, current, facts);
    const holders = report === undefined ? current : [...report.voters, ...standbysOf(report)];
    const remaining = holders.filter((node) => facts.isAlive(node)).length;
    if (movement === "moving") {
      fewestCopies = Math.min(fewestCopies, remaining);
      moving++;
      copies.take(report, current);
    }
    const row = plan.shards[shard] ?? current;
    const isDisplaced = plan.displaced.has(shard);
    const planned = isDisplaced ? row : intended(current, row, map, facts);
    const change = changeOf(current, planned, movement, facts);
    const move = {
      shard,
      report,
      current,
      wanted: planned,
      remaining,
      urgency: Math.max(
        urgencyOf(current, planned, map, facts),
        isDisplaced ? URGENCY.lacking : URGENCY.balance,
      ),
    };
    if (change !== null && !change.free) {
      moves.push(move);
      continue;
    }
    const wanted = change !== null && fits(move) ? change.wanted : withLiveLeader(current, planned, facts);
    if (wanted === null) continue;
    memory?.take(shard, wanted);
    shards.push({ shard: shardId(shard), wanted });
  }
  // Sorting is stable: of equal urgency the lowest shard goes first.
  moves.sort((left, right) => left.remaining - right.remaining || right.urgency - left.urgency);
  for (const move of moves) {
    const { shard, report, current, wanted: planned, urgency, remaining } = move;
    const isMostUrgent = urgency > URGENCY.balance && remaining <= fewestCopies;
    const begins = moving < movesMax && (isMostUrgent || copies.has(report, planned)) && fits(move);
    if (begins) {
      moving++;
      fewestCopies = Math.min(fewestCopies, remaining);
      copies.take(report, planned);
      memory?.take(shard, planned);
    }
    const wanted = begins ? planned : withLiveLeader(current, planned, facts);
    if (wanted !== null) shards.push({ shard: shardId(shard), wanted });
  }
  const systemVoters = nextSystemVoters(situation, plan.systemVoters, facts);
  if (shards.length === 0 && systemVoters === null) return null;
  return { type: "set-placement", shards, systemVoters };
}

/** The plan for the members of `map`, whether or not rebalancing is paused. */
export function placementPlan(map: ClusterMap, sizes?: FleetSizes): PlacementPlan {
  const cached = plans.get(map);
  let plan = cached?.sizes === sizes ? cached?.plan : undefined;
  if (plan === undefined) {
    const machines = machinesOf(map);
    const { members } = machines;
    const current = map.shards.map(({ wanted }) => wanted);
    const voters = planSystemVoters(members, machines.of(map.systemVoters));
    const { rows: shards, ...limits } = planWithinLimits({
      sizes,
      shards: shardsOf(map).count,
      replicationFactor: map.replicationFactor,
      members,
      current: current.map((row) => machines.of(row)),
    });
    const living = members.filter(({ state }) => state === "alive").map(({ id }) => id);
    const rows = shards.map((row) => ledTogether(row, voters, living));
    const [systemVoters = []] = machines.assign([voters], [map.systemVoters]);
    plan = { ...limits, shards: machines.assign(rows, current), systemVoters };
    plans.set(map, { sizes, plan });
  }
  return plan;
}

/**
 * Where two machines live, the one that decides for the system group decides for every shard: then the other may die, and nothing
 * stops. Were the shards shared out, the death of either would stop half of them. @see electorate.ts
 */
function ledTogether(
  row: readonly NodeId[],
  [first]: readonly NodeId[],
  living: readonly NodeId[],
): readonly NodeId[] {
  const isShared = isPair(living) && living.every((node) => row.includes(node));
  return isShared && first !== undefined && living.includes(first) ? withLeader(row, first) : row;
}

function nextSystemVoters(
  { map, reports }: ControlSituation,
  planned: readonly NodeId[],
  facts: MemberFacts,
): readonly NodeId[] | null {
  const current = map.systemVoters;
  const movement = groupMovement(reports.get(SYSTEM_GROUP), current, facts);
  const target = map.settings.rebalancePaused ? repairOnly(current, planned, facts, planned.length) : planned;
  return changeOf(current, target, movement, facts)?.wanted ?? withLiveLeader(current, target, facts);
}

/** What is planned for a shard, or as much of it as may be done while rebalancing is paused or shards split or merge. */
export function intended(
  current: readonly NodeId[],
  planned: readonly NodeId[],
  map: ClusterMap,
  facts: MemberFacts,
): readonly NodeId[] {
  // A replica that moves during a split would have to divide its keys again, and one that moves during a merge is about to end or to double.
  if (!map.settings.rebalancePaused && !isSplitting(map) && map.split?.mergePhase === undefined)
    return planned;
  return repairOnly(current, planned, facts, repairedCount(current, planned, map));
}

/** The replicas that a shard has after repairs alone, without those that a raised replication factor adds. */
function repairedCount(
  current: readonly NodeId[],
  planned: readonly NodeId[],
  { raisedFrom }: ClusterMap,
): number {
  return Math.min(planned.length, Math.max(current.length, raisedFrom ?? planned.length));
}

/**
 * The step from `current` to `planned` that may be taken as the group stands; null for none.
 * A group on its way finishes first, for what it has copied would be wasted: unless its goal is out of reach, or the
 * new one only adds to it.
 */
function changeOf(
  current: readonly NodeId[],
  planned: readonly NodeId[],
  movement: GroupMovement,
  facts: MemberFacts,
): Change | null {
  if (planned.length === 0) return null;
  if (sameSet(current, planned)) {
    return current[0] === planned[0] ? null : { wanted: planned, free: true };
  }
  switch (movement) {
    case "settled":
      return { wanted: planned, free: false };
    case "moving": {
      const outOfReach = current.some((node) => !facts.isAlive(node) && !planned.includes(node));
      const adds = current.every((node) => planned.includes(node));
      return outOfReach || adds ? { wanted: planned, free: true } : null;
    }
    case "stuck":
      return null;
    default:
      return unreachable(movement);
  }
}

/** The replicas stay for now, but a node that is dead or draining is not preferred to lead. null when all is well. */
function withLiveLeader(
  current: readonly NodeId[],
  planned: readonly NodeId[],
  facts: MemberFacts,
): readonly NodeId[] | null {
  const [leader] = current;
  if (leader === undefined || facts.isAlive(leader)) return null;
  const fit = (node: NodeId) => current.includes(node) && facts.isAlive(node);
  const successor = planned.find(fit) ?? current.find(fit);
  return successor === undefined ? null : withLeader(current, successor);
}

function urgencyOf(
  current: readonly NodeId[],
  planned: readonly NodeId[],
  map: ClusterMap,
  facts: MemberFacts,
): number {
  if (current.some((node) => facts.isDead(node))) return URGENCY.dead;
  if (current.length < repairedCount(current, planned, map)) return URGENCY.lacking;
  return current.some((node) => facts.isDraining(node)) ? URGENCY.draining : URGENCY.balance;
}

/**
 * How far the replicas are from where they should be: which groups are at rest, which are on their way and in which step,
 * which wait and for what. Judged as the system group's leader judges it, so that any node that has heard from the
 * groups' leaders can answer.
 */
import {
  type GroupId,
  groupOfShard,
  type NodeId,
  type ShardId,
  SYSTEM_GROUP,
  shardId,
} from "../../../foundation/base/ids.ts";
import type { ClusterMap } from "../cluster-map.ts";
import type { ControlSituation } from "../control-situation.ts";
import { FleetSnapshot } from "../fleet-snapshot.ts";
import type { GroupReport, LearnerProgress } from "../group-report.ts";
import { leaderOrder } from "../leader-order.ts";
import { groupMovement, replicasInPlace } from "./group-movement.ts";
import { MemberFacts } from "./member-facts.ts";
import { intended } from "./placement-moves.ts";
import { sameSet } from "./replica-lists.ts";

/**
 * `moving`: in progress. `waiting`: the limit of concurrent moves is reached, the nodes are busy with other copies or lack memory, or shards split.
 * `paused`: the move only improves balance, and rebalancing is paused. `stuck`: the group has lost its majority.
 */
export type MoveState = "moving" | "waiting" | "paused" | "stuck";

/**
 * The phase of a move. `unheard`: the leader has not reported. `starting`: a planned replica has not started.
 * `catching-up`: learners are copying. `joint`: a joint configuration is in force. `removing`: surplus replicas are
 * being removed. `leader-transfer`: the leadership is moving to the preferred voter.
 */
export type MovePhase = "unheard" | "starting" | "catching-up" | "joint" | "removing" | "leader-transfer";

/** A group whose placement differs from the plan. */
export interface GroupMove {
  /** The shard, or null for the system group. */
  readonly shard: ShardId | null;
  readonly state: MoveState;
  /** null unless the state is `moving`. */
  readonly phase: MovePhase | null;
  readonly leader: NodeId | null;
  /** The current voters; in a joint configuration, the outgoing ones. */
  readonly from: readonly NodeId[];
  /** The planned voters, with the preferred leader first. */
  readonly to: readonly NodeId[];
  readonly learning: readonly LearnerProgress[];
}

/** The current and planned replicas and leaderships of one node. */
export interface NodeShare {
  readonly nodeId: NodeId;
  readonly replicas: number;
  readonly replicasPlanned: number;
  readonly leaders: number;
  readonly leadersPlanned: number;
}

/** The progress of a rebalance. */
export interface RebalanceProgress {
  readonly paused: boolean;
  /** The number of shards in each state. */
  readonly shards: Readonly<Record<MoveState | "settled", number>>;
  /** The system group first, then by shard. Empty if the placement matches the plan. */
  readonly moves: readonly GroupMove[];
  /** Every member, and any other node that still votes. */
  readonly nodes: readonly NodeShare[];
  /** Planned replicas that are not in place yet. While rebalancing is paused, the number that resuming will move. */
  readonly replicasToMove: number;
  /** Shards whose leader differs from the planned one. */
  readonly leadersToMove: number;
}

export type RebalanceSituation = Pick<ControlSituation, "map" | "gossip" | "reports" | "usage">;

export function rebalanceProgress(situation: RebalanceSituation): RebalanceProgress {
  const { map, reports } = situation;
  const { plan } = new FleetSnapshot({ map, usage: situation.usage ?? undefined });
  const facts = new MemberFacts(situation);
  const counts = { settled: 0, moving: 0, waiting: 0, paused: 0, stuck: 0 };
  const moves: GroupMove[] = [];
  const system = moveOf(null, reports.get(SYSTEM_GROUP), map.systemVoters, plan.systemVoters, map, facts);
  if (system !== null) moves.push(system);
  for (const [shard, { wanted }] of map.shards.entries()) {
    const report = reports.get(groupOfShard(shardId(shard)));
    const move = moveOf(shardId(shard), report, wanted, plan.shards[shard] ?? [], map, facts);
    counts[move?.state ?? "settled"]++;
    if (move !== null) moves.push(move);
  }
  return {
    paused: map.settings.rebalancePaused,
    shards: counts,
    moves,
    ...sharesOf(map, reports, plan.shards, facts),
  };
}

function moveOf(
  shard: ShardId | null,
  report: GroupReport | undefined,
  wanted: readonly NodeId[],
  plan: readonly NodeId[],
  map: ClusterMap,
  facts: MemberFacts,
): GroupMove | null {
  // While nobody is alive there is no plan.
  const planned = plan.length === 0 ? wanted : plan;
  const leader = report?.leader ?? null;
  const outgoing = report?.votersOutgoing ?? [];
  const from = outgoing.length > 0 ? outgoing : (report?.voters ?? []);
  const told = { shard, leader, from, learning: report?.learning ?? [] };
  const movement = groupMovement(report, wanted, facts);
  if (movement === "stuck") return { ...told, state: "stuck", phase: null, to: wanted };
  if (movement === "moving")
    return { ...told, state: "moving", phase: phaseOf(report, wanted, facts), to: wanted };
  if (!sameSet(wanted, planned)) {
    const isHeld = map.settings.rebalancePaused && sameSet(wanted, intended(wanted, planned, map, facts));
    const state = isHeld ? "paused" : "waiting";
    return { ...told, state, phase: null, to: planned };
  }
  const to = leaderOrder(map, wanted);
  const [preferred] = to;
  if (preferred === undefined || leader === preferred || !facts.isLive(preferred)) return null;
  return { ...told, state: "moving", phase: "leader-transfer", to };
}

function phaseOf(report: GroupReport | undefined, wanted: readonly NodeId[], facts: MemberFacts): MovePhase {
  if (report === undefined) return "unheard";
  const { votersOutgoing, learners } = report;
  if (votersOutgoing.length > 0) return "joint";
  const inPlace = replicasInPlace(report, wanted, (node) => facts.isDead(node));
  const joining = wanted.filter((node) => !inPlace.includes(node) && !facts.isDead(node));
  if (joining.length === 0) return "removing";
  return joining.every((node) => learners.includes(node)) ? "catching-up" : "starting";
}

function sharesOf(
  map: ClusterMap,
  reports: ReadonlyMap<GroupId, GroupReport>,
  plan: readonly (readonly NodeId[])[],
  facts: MemberFacts,
): Pick<RebalanceProgress, "nodes" | "replicasToMove" | "leadersToMove"> {
  const shares = new Map<NodeId, { -readonly [Part in keyof NodeShare]: NodeShare[Part] }>();
  const shareOf = (nodeId: NodeId) => {
    let share = shares.get(nodeId);
    if (share === undefined) {
      share = { nodeId, replicas: 0, replicasPlanned: 0, leaders: 0, leadersPlanned: 0 };
      shares.set(nodeId, share);
    }
    return share;
  };
  for (const { nodeId } of map.members) shareOf(nodeId);
  let replicasToMove = 0;
  let leadersToMove = 0;
  for (const [shard, { wanted }] of map.shards.entries()) {
    const report = reports.get(groupOfShard(shardId(shard)));
    const isDead = (node: NodeId) => facts.isDead(node);
    const inPlace = report === undefined ? [] : replicasInPlace(report, wanted, isDead);
    const row = plan[shard] ?? [];
    const planned = row.length === 0 ? wanted : row;
    for (const node of inPlace) shareOf(node).replicas++;
    for (const node of planned) shareOf(node).replicasPlanned++;
    if (report?.leader != null) shareOf(report.leader).leaders++;
    const [leaderPlanned] = leaderOrder(map, planned);
    if (leaderPlanned !== undefined) shareOf(leaderPlanned).leadersPlanned++;
    replicasToMove += planned.filter((node) => !inPlace.includes(node)).length;
    if (report?.leader !== leaderPlanned) leadersToMove++;
  }
  return { nodes: [...shares.values()], replicasToMove, leadersToMove };
}

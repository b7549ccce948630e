/**
 * May this node be stopped now, with nothing at risk? Asked before each step of a rolling restart.
 *
 * Safe means: every group is at full tolerance (all replicas it should have, all alive, none lagging, no change under way),
 * and every group that this node votes in keeps a live majority without it, or has a standby that takes over when the node
 * stops in order. So at most one node is ever told to go at a time, as long as it is asked again when the last one is back; and
 * while it is away, nothing is lost that was acknowledged.
 */

import { excessOf } from "../../../fleet/cluster/capacity/capacity-status.ts";
import type { FleetUsage } from "../../../fleet/cluster/capacity/fleet-usage.ts";
import { type ClusterMap, findMember } from "../../../fleet/cluster/cluster-map.ts";
import { type GroupReport, standbysOf } from "../../../fleet/cluster/group-report.ts";
import { holdersIn, isWithoutData } from "../../../fleet/cluster/holders.ts";
import { sizeText } from "../../../fleet/cluster/loss.ts";
import { machineCount, machineOfNode, workersWith } from "../../../fleet/cluster/machine-members.ts";
import { isPair, withoutLost } from "../../../fleet/cluster/rebalancing/electorate.ts";
import { replicasInPlace } from "../../../fleet/cluster/rebalancing/group-movement.ts";
import { isMakingRoom, placementPlan } from "../../../fleet/cluster/rebalancing/placement-plan.ts";
import { sameSet } from "../../../fleet/cluster/rebalancing/replica-lists.ts";
import { FILL_MAX, FULL } from "../../../fleet/placement/usage.ts";
import { type GroupId, type NodeId, SYSTEM_GROUP, shardOfGroup } from "../../../foundation/base/ids.ts";
import { shardsOf } from "../../../foundation/sharding/shard-map.ts";
import type { StopVerdict } from "../../../servers/admin/status.ts";

const NOBODY: ReadonlySet<NodeId> = new Set();

/**
 * Why the machine of `node` must not be stopped now, for people; null when it may. `living`: who gossip says is alive. `elders`: members whose release
 * takes over from nobody in order.
 */
export function unsafeToStop(
  map: ClusterMap,
  reports: ReadonlyMap<GroupId, GroupReport>,
  living: ReadonlySet<NodeId>,
  node: NodeId,
  elders: ReadonlySet<NodeId> = NOBODY,
): string | null {
  // A stranger holds nothing. Whether it once did, its former groups would not count on it any more.
  if (findMember(map, node) === null) return null;
  const isNamed = ({ voters, votersOutgoing, learners }: GroupReport): boolean =>
    [voters, votersOutgoing, learners].some((nodes) => nodes.includes(node));
  if (isWithoutData(map, node) && ![...reports.values()].some(isNamed)) return null;
  const stopping = workersWith(map, node);
  if (machineCount(holdersIn(map).filter(({ state }) => state !== "dead")) <= 1)
    return "it is the only node: without it nothing is served";
  const problems: string[] = [];
  for (const group of shardsOf(map).allGroups) {
    const shard = group === SYSTEM_GROUP ? null : shardOfGroup(group);
    const planned = shard === null ? map.systemVoters : (map.shards[shard]?.wanted ?? []);
    // Where two are left of more, the dead count only while they vote.
    const left = withoutLost(planned, (other) => findMember(map, other)?.state === "dead");
    const wanted = reports.get(group)?.voters.length === 1 ? left : planned;
    const problem = problemOf(reports.get(group), wanted, living, stopping, elders);
    if (problem !== null)
      problems.push(`${shard === null ? "the system group" : `shard ${shard}`} ${problem}`);
  }
  const [first] = problems;
  if (first === undefined) return null;
  return problems.length === 1 ? first : `${first} (and ${problems.length - 1} more groups are not safe)`;
}

/**
 * Whether the replicas of the machine of `node` fit on the others. A stop that would overfill them is refused, with two exceptions that
 * get a warning instead: a cluster that is full anyway, and a node that `isExpectedBack` with its disk before anything is copied.
 */
export function stopVerdict(
  map: ClusterMap,
  usage: FleetUsage,
  node: NodeId,
  { isExpectedBack, evicts }: { readonly isExpectedBack: boolean; readonly evicts: boolean },
): StopVerdict {
  const plan = placementPlan(map, usage);
  const [fit = plan.fit] = plan.fitsAfter([[machineOfNode(map, node)]]);
  const excess = excessOf(fit);
  if (excess === null) {
    if (fit.peak > FILL_MAX && isMakingRoom(map, plan))
      return { reason: "the other machines would be nearly full; the shards are splitting to make room" };
    const warning = `${fit.lacking} shards would lack a copy until a machine with more memory joins`;
    return fit.lacking === 0 ? { reason: null } : { reason: null, warning };
  }
  const amount = `${sizeText(excess.bytes)} (about ${excess.keys} keys)`;
  const cost = evicts
    ? `the other machines would evict ${amount}`
    : `the other machines would exceed their limits by ${amount}, and refuse writes`;
  if (isMakingRoom(map, plan)) return { reason: `${cost}; the shards are splitting to make room`, excess };
  if (isExpectedBack)
    return { reason: null, warning: `unless the node returns within --dead-grace, ${cost}`, excess };
  const isFull = usage.isCache === true || plan.fit.peak >= FULL;
  return isFull
    ? { reason: null, warning: cost, excess }
    : { reason: `${cost}; add a machine first, or raise their limits`, excess };
}

function problemOf(
  report: GroupReport | undefined,
  wanted: readonly NodeId[],
  living: ReadonlySet<NodeId>,
  stopping: readonly NodeId[],
  elders: ReadonlySet<NodeId>,
): string | null {
  if (report === undefined) return "has not reported its state";
  const { voters, votersOutgoing, learners, lagging } = report;
  if (report.leader === null || !living.has(report.leader)) return "has no leader";
  if (votersOutgoing.length > 0) return "is changing its voters";
  const dead = voters.find((voter) => !living.has(voter));
  if (dead !== undefined) return `has a voter that is not alive: ${dead}`;
  const late = lagging.find((voter) => voters.includes(voter));
  if (late !== undefined) return `has a voter that lags behind: ${late}`;
  const silent = learners.find((learner) => isPair(wanted) && !living.has(learner));
  if (silent !== undefined) return `has a standby that is not alive: ${silent}`;
  const inPlace = replicasInPlace(report, wanted, () => false);
  if (!sameSet(inPlace, wanted)) return "is still moving to its target replicas";
  const left = voters.filter((voter) => !stopping.includes(voter)).length;
  const takesOver = (standby: NodeId): boolean => !elders.has(standby) && !stopping.includes(standby);
  if (left === voters.length || standbysOf(report).some(takesOver)) return null;
  return left * 2 > voters.length ? null : `would have ${left} of ${voters.length} voters left`;
}

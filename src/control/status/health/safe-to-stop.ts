/**
 * May this node be stopped now, with nothing at risk? Asked before each step of a rolling restart.
 *
 * Safe means: every group is at full tolerance (all replicas it should have, all alive, none lagging, no change under way),
 * and every group that this node votes in keeps a live majority without it, or has a standby that takes over when the node
 * stops in order. So at most one node is ever told to go at a time, as long as it is asked again when the last one is back; and
 * while it is away, nothing is lost that was acknowledged.
 */

import { type ExcessData, excessOf } from "../../../fleet/cluster/capacity/capacity-status.ts";
import { type ClusterMap, findMember } from "../../../fleet/cluster/cluster-map.ts";
import { FleetSnapshot } from "../../../fleet/cluster/fleet-snapshot.ts";
import { type GroupReport, standbysOf } from "../../../fleet/cluster/group-report.ts";
import { holdersIn, isWithoutData } from "../../../fleet/cluster/holders.ts";
import { sizeText } from "../../../fleet/cluster/loss.ts";
import { hostOf, machineCount, machineOfNode, workersWith } from "../../../fleet/cluster/machine-members.ts";
import { isPair, withoutLost } from "../../../fleet/cluster/rebalancing/electorate.ts";
import { replicasInPlace } from "../../../fleet/cluster/rebalancing/group-movement.ts";
import { sameSet } from "../../../fleet/cluster/rebalancing/replica-lists.ts";
import type { Fit } from "../../../fleet/placement/limited-replicas.ts";
import { FILL_MAX } from "../../../fleet/placement/usage.ts";
import { type GroupId, type NodeId, SYSTEM_GROUP, shardOfGroup } from "../../../foundation/base/ids.ts";
import { shardsOf } from "../../../foundation/sharding/shard-map.ts";
import type { StopVerdict } from "../../../servers/admin/status.ts";

/** Why the machine of `node` must not be stopped now, for people; null when it may. `living`: who gossip says is alive. */
export function unsafeToStop(
  map: ClusterMap,
  reports: ReadonlyMap<GroupId, GroupReport>,
  living: ReadonlySet<NodeId>,
  node: NodeId,
): string | null {
  // A stranger holds nothing. Whether it once did, its former groups would not count on it any more.
  if (findMember(map, node) === null) return null;
  const isNamed = ({ voters, votersOutgoing, learners }: GroupReport): boolean =>
    [voters, votersOutgoing, learners].some((nodes) => nodes.includes(node));
  if (isWithoutData(map, node) && ![...reports.values()].some(isNamed)) return null;
  const stopping = workersWith(map, node);
  if (machineCount(holdersIn(map).filter(({ state }) => state !== "dead")) <= 1)
    return "it is the only node: without it nothing is served";
  const fleet = new FleetSnapshot({ map, reports, isUp: (member) => living.has(member) });
  const problems: string[] = [];
  for (const group of shardsOf(map).allGroups) {
    const shard = group === SYSTEM_GROUP ? null : shardOfGroup(group);
    const planned = shard === null ? map.systemVoters : (map.shards[shard]?.wanted ?? []);
    // Where two are left of more, the dead count only while they vote.
    const left = withoutLost(planned, (other) => findMember(map, other)?.state === "dead");
    const wanted = reports.get(group)?.voters.length === 1 ? left : planned;
    const problem = problemOf(fleet, reports.get(group), wanted, living, stopping);
    if (problem !== null)
      problems.push(`${shard === null ? "the system group" : `shard ${shard}`} ${problem}`);
  }
  const [first] = problems;
  if (first === undefined) return null;
  return problems.length === 1 ? first : `${first} (and ${problems.length - 1} more groups are not safe)`;
}

/** Judges a stop of `node` that {@link unsafeToStop} allows: whether its replicas fit elsewhere, and whether its named machine may stop too. */
export function stopVerdict(fleet: FleetSnapshot, node: NodeId, isExpectedBack: boolean): StopVerdict {
  const verdict = memoryVerdict(fleet, node, isExpectedBack);
  const warning = verdict.reason === null ? sharedMachineWarning(fleet, node) : null;
  if (warning === null) return verdict;
  return { ...verdict, warning: verdict.warning === undefined ? warning : `${verdict.warning}; ${warning}` };
}

/** Warns if groups need the other nodes on the machine that `node` has named. A refusal would block every rolling restart of such a fleet. */
function sharedMachineWarning(fleet: FleetSnapshot, node: NodeId): string | null {
  const { map } = fleet;
  const name = findMember(map, node)?.machineName;
  const together = map.members.filter((member) => hostOf(member) === name);
  if (machineCount(together) <= 1) return null;
  const lost = together.map(({ nodeId }) => nodeId);
  const { length } = shardsOf(map).allGroups.filter((group) => !fleet.keepsQuorum(group, lost));
  return length === 0
    ? null
    : `stop only this node: ${length} groups would lose their majority with the whole machine ${name}`;
}

/**
 * Whether the replicas of the machine of `node` fit on the others. A stop after which they would not is refused, with two exceptions
 * that get a warning instead: a full cache that regains its copies by evicting, and a node that `isExpectedBack` with its disk before
 * anything is copied. Neither may take the second copy of a shard whose third lacks memory.
 */
function memoryVerdict(fleet: FleetSnapshot, node: NodeId, isExpectedBack: boolean): StopVerdict {
  const { map, plan } = fleet;
  if (findMember(map, node) === null || isWithoutData(map, node)) return { reason: null };
  const stopping = workersWith(map, node);
  const holdersOf = (shard: number): readonly NodeId[] => map.shards[shard]?.wanted ?? [];
  const isHeld = (shard: number): boolean => holdersOf(shard).some((holder) => stopping.includes(holder));
  const exposed = new Set(plan.fit.missing.filter((shard) => isHeld(shard) && holdersOf(shard).length <= 2));
  if (exposed.size > 0 && fleet.unreported.length === 0)
    return {
      reason: `${exposed.size} of ${map.shardCount} shards have no memory for all their copies, and would be left with one; add a machine first, or raise the limits`,
    };
  const [fit = plan.fit] = plan.fitsAfter([[machineOfNode(map, node)]], "leave");
  const excess = excessOf(fit);
  const cost = costText(fleet, fit);
  if (cost === null) {
    if (fit.peak > FILL_MAX && fleet.isMakingRoom)
      return { reason: "the other machines would be nearly full; the shards are splitting to make room" };
    return { reason: null };
  }
  const amount = excess === null ? {} : { excess };
  if (fleet.isMakingRoom) return { reason: `${cost}; the shards are splitting to make room`, ...amount };
  if (isExpectedBack)
    return { reason: null, warning: `unless the node returns within --dead-grace, ${cost}`, ...amount };
  const [silent] = fleet.unreported;
  if (silent !== undefined) return { reason: `node ${silent} has not reported its free memory` };
  return fleet.isCache && !fit.missing.some(isHeld)
    ? { reason: null, warning: cost, ...amount }
    : { reason: `${cost}; add a machine first, or raise their limits`, ...amount };
}

/** Describes the copies or keys that the cluster gives up if the machine of `node` leaves for good; null if none. */
export function leaveCost(fleet: FleetSnapshot, node: NodeId): string | null {
  const { map, plan } = fleet;
  if (findMember(map, node) === null || isWithoutData(map, node)) return null;
  const going = workersWith(map, node);
  const staying = machineCount(
    holdersIn(map).filter(({ nodeId, state }) => state === "alive" && !going.includes(nodeId)),
  );
  if (staying === 0) return "no other machine could take the data";
  const [fit = plan.fit] = plan.fitsAfter([[machineOfNode(map, node)]], "leave");
  const fewer = `each shard would have ${staying} of its ${map.replicationFactor} copies, because too few machines remain`;
  const costs = [staying < map.replicationFactor ? fewer : null, costText(fleet, fit)];
  return costs.filter((cost) => cost !== null).join("; ") || null;
}

/** Describes what the cluster gives up in a placement with this `fit`; null if nothing. */
function costText(fleet: FleetSnapshot, fit: Fit): string | null {
  const excess = excessOf(fit);
  const missing = fleet.describeCopies(fit.missing);
  const amountOf = ({ bytes, keys }: ExcessData): string => `${sizeText(bytes)} (about ${keys} keys)`;
  if (excess !== null && missing === null && fleet.isCache)
    return `the other machines would evict ${amountOf(excess)}`;
  if (missing !== null)
    return `${missing.shards} of ${fleet.map.shardCount} shards would lack a copy, because the other machines have no memory for ${amountOf(missing)}`;
  return excess === null ? null : `the other machines would exceed their limits by ${amountOf(excess)}`;
}

function problemOf(
  fleet: FleetSnapshot,
  report: GroupReport | undefined,
  wanted: readonly NodeId[],
  living: ReadonlySet<NodeId>,
  stopping: readonly NodeId[],
): string | null {
  if (report === undefined) return "has not reported its state";
  const { voters, votersOutgoing, learners, lagging } = report;
  if (report.leader === null || !living.has(report.leader)) return "has no leader";
  if (!report.isLeader) return "has a leader that does not respond";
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
  const takesOver = (standby: NodeId): boolean => !stopping.includes(standby);
  if (left === voters.length || standbysOf(report).some(takesOver)) return null;
  return fleet.keepsQuorum(report.group, stopping)
    ? null
    : `would have ${left} of ${voters.length} voters left`;
}

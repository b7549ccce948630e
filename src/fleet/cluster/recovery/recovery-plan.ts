/**
 * What `crema recover` would do: which groups have lost their majority, and which replica that is left would decide alone.
 * Pure, so that people can read it before anything is done.
 */

import {
  type GroupId,
  groupOfShard,
  type NodeId,
  type ShardId,
  SYSTEM_GROUP,
  shardId,
  shardOfGroup,
} from "../../../foundation/base/ids.ts";
import { shardsOf } from "../../../foundation/sharding/shard-map.ts";
import { countAtBirth, parentOf } from "../../../foundation/sharding/shard-tree.ts";
import type { Timeline } from "../../../network/transport/format/handshake-codec.ts";
import { type ClusterMap, findMember, type RecoveryRecord } from "../cluster-map.ts";
import { isWithoutData } from "../holders.ts";
import type { RemoveLost, WantedReplicas } from "../map-command.ts";
import { isMajority } from "../quorum.ts";
import { isDestroyed, type RecoveryFacts, type ReplicaFacts } from "./recovery-facts.ts";
import { LOST_ADDRESSES_MAX } from "./timeline.ts";

/** How a group that has lost its majority will be recovered. */
export interface RecoveryStep {
  readonly group: GroupId;
  /** The node that will be its only voter. */
  readonly node: NodeId;
  /** The last log index of that replica. 0 means that no replica is left, and the group restarts empty. */
  readonly lastIndex: number;
  readonly lastTerm: number;
  /** The previous voters, as known to that replica. */
  readonly voters: readonly NodeId[];
  /** The previous voters that respond and have not lost or removed their replica. */
  readonly answering: readonly NodeId[];
}

/** What {@link CremaNode.recover} would do. */
export interface RecoveryPlan {
  /** The unresponsive members, sorted. They would be removed permanently. */
  readonly lost: readonly NodeId[];
  /** Why the recovery cannot run now, or null if it can. */
  readonly obstacle: string | null;
  /** The system group first, then by shard. Empty if no group needs a forced recovery. */
  readonly steps: readonly RecoveryStep[];
}

const NO_HOST =
  "only members of weight 0 respond: start a node with a weight above 0, which founds a new cluster";

/** A replica and the node that holds it. */
interface HeldReplica extends ReplicaFacts {
  readonly node: NodeId;
}

/** `answers`: what each member that answers has told, the planner's own included. */
export function planRecovery(map: ClusterMap, answers: ReadonlyMap<NodeId, RecoveryFacts>): RecoveryPlan {
  const lost = map.members.map(({ nodeId }) => nodeId).filter((node) => !answers.has(node));
  const hasLostMembers = lost.length > 0 || map.removed.length > 0;
  const steps: RecoveryStep[] = [];
  const groups = replicasByGroup(map, answers);
  const hosts = [...answers.keys()].filter((node) => findMember(map, node)?.weight !== 0).sort();
  for (const [group, replicas] of groups) {
    if (unsplitAncestorOf(group, map, groups) !== null) continue;
    const step = stepFor(group, replicas, wantedOf(map, group), answers, hasLostMembers, hosts);
    if (step !== null) steps.push(step);
  }
  const lacksHost = hosts.length === 0 && steps.some(({ lastIndex }) => lastIndex === 0);
  return { lost, obstacle: lacksHost ? NO_HOST : obstacleTo(withData(map, lost), answers), steps };
}

/** Of the `lost` members, those that matter. The others are removed with them, and rejoin if they run. */
export function withData(map: ClusterMap, lost: readonly NodeId[]): readonly NodeId[] {
  return lost.filter((node) => !isWithoutData(map, node));
}

/** The change of the map that goes with `plan`. */
export function removalOf(
  map: ClusterMap,
  plan: RecoveryPlan,
  answers: ReadonlyMap<NodeId, RecoveryFacts>,
): RemoveLost {
  const shards: WantedReplicas[] = [];
  const steps = new Map(plan.steps.map((step) => [step.group, step]));
  const groups = replicasByGroup(map, answers);
  for (const [shard, { wanted }] of map.shards.entries()) {
    if (wanted.some((node) => answers.has(node))) continue;
    const own = groupOfShard(shardId(shard));
    const group = unsplitAncestorOf(own, map, groups) ?? own;
    const step = steps.get(group);
    const left = step === undefined ? livingVoters(group, answers) : [step.node];
    shards.push({ shard: shardId(shard), wanted: left.slice(0, map.replicationFactor) });
  }
  const voters = map.systemVoters.filter((node) => answers.has(node));
  const system = steps.get(SYSTEM_GROUP);
  const systemVoters = system !== undefined ? [system.node] : voters;
  return { type: "remove-lost", lost: plan.lost, shards, systemVoters };
}

/** What the cluster map keeps of the recovery of `plan`, which begins `timeline`. */
export function recordOf(
  map: ClusterMap,
  plan: RecoveryPlan,
  answers: ReadonlyMap<NodeId, RecoveryFacts>,
  timeline: Timeline,
): RecoveryRecord {
  const groups = replicasByGroup(map, answers);
  const gone = map.members.filter(({ nodeId }) => plan.lost.includes(nodeId));
  // Further workers ask the first worker of their machine.
  const lost = gone.filter(({ worker }) => (worker?.number ?? 1) === 1).map(({ address }) => address);
  const forkPoints = shardsOf(map).groups.map((group) => {
    const { lastTerm = 0, lastIndex = 0 } = furthestOf(groups.get(group) ?? []) ?? {};
    return { lastTerm, lastIndex };
  });
  return { ...timeline, lost: lost.slice(0, LOST_ADDRESSES_MAX), forkPoints };
}

/** The descendants that the shards of `steps` will still split off. */
export function childrenToCome(
  map: ClusterMap,
  answers: ReadonlyMap<NodeId, RecoveryFacts>,
  steps: readonly RecoveryStep[],
): readonly GroupId[] {
  const groups = replicasByGroup(map, answers);
  const forced = new Set<GroupId | null>(steps.map(({ group }) => group));
  return [...groups.keys()].filter((group) => forced.has(unsplitAncestorOf(group, map, groups)));
}

/** The last surviving entry, as the change stream numbers it, of each shard of `steps`, and of the descendants that they will split off. */
export function survivingIndexes(
  map: ClusterMap,
  answers: ReadonlyMap<NodeId, RecoveryFacts>,
  steps: readonly RecoveryStep[],
): ReadonlyMap<ShardId, number> {
  const groups = replicasByGroup(map, answers);
  const offsetOf = (group: GroupId): number => furthestOf(groups.get(group) ?? [])?.sequenceOffset ?? 0;
  const forced = new Map(steps.map(({ group, lastIndex }) => [group, lastIndex + offsetOf(group)]));
  return new Map(
    shardsOf(map).groups.flatMap((group) => {
      const lastIndex = forced.get(unsplitAncestorOf(group, map, groups) ?? group);
      return lastIndex === undefined ? [] : [[shardOfGroup(group), lastIndex] as const];
    }),
  );
}

function replicasByGroup(
  map: ClusterMap,
  answers: ReadonlyMap<NodeId, RecoveryFacts>,
): ReadonlyMap<GroupId, HeldReplica[]> {
  const groups = new Map<GroupId, HeldReplica[]>(shardsOf(map).allGroups.map((group) => [group, []]));
  for (const [node, { replicas }] of answers)
    for (const replica of replicas) groups.get(replica.group)?.push({ ...replica, node });
  return groups;
}

/** For a shard without a replica, the ancestor whose surviving replica still has its keys, and will split them off. */
function unsplitAncestorOf(
  group: GroupId,
  { foundingShards, split }: ClusterMap,
  groups: ReadonlyMap<GroupId, readonly HeldReplica[]>,
): GroupId | null {
  const furthestIn = (shard: ShardId): HeldReplica | null =>
    furthestOf(groups.get(groupOfShard(shard)) ?? []);
  // During a halving, a parent that has the keys of its child has absorbed them.
  if (foundingShards === undefined || group === SYSTEM_GROUP || split?.mergePhase === "halving") return null;
  for (let shard = shardOfGroup(group); furthestIn(shard) === null;) {
    const parent = parentOf(shard, foundingShards);
    if (parent === null) return null;
    const replica = furthestIn(parent);
    if (replica !== null) {
      // Without a count it is a shard of the founding, or a child that has restarted empty.
      const count = replica.splitCount ?? foundingShards;
      return parent < count && count < countAtBirth(shard, foundingShards) ? replica.group : null;
    }
    shard = parent;
  }
  return null;
}

function stepFor(
  group: GroupId,
  replicas: readonly HeldReplica[],
  wanted: readonly NodeId[],
  answers: ReadonlyMap<NodeId, RecoveryFacts>,
  hasLostMembers: boolean,
  hosts: readonly NodeId[],
): RecoveryStep | null {
  if (replicas.some(({ leads }) => leads)) return null;
  const furthest = furthestOf(replicas);
  const voterSets =
    furthest === null ? [wanted] : [furthest.voters, furthest.votersOutgoing].filter((set) => set.length > 0);
  // A survivor that lagged may list a voter that has left the group since.
  const destroyed = furthest === null ? [] : replicas.filter(isDestroyed).map(({ node }) => node);
  const canVote = (node: NodeId): boolean => answers.has(node) && !destroyed.includes(node);
  const canElect = voterSets.every((set) => isMajority(set, canVote));
  // The map may have assigned a shard to live nodes after all its replicas died. In a new cluster, founders may lack the map instead.
  const isGone =
    furthest === null && hasLostMembers && [...answers.values()].every(({ mapVersion }) => mapVersion > 0);
  if (canElect && !isGone) return null;
  const voters = [...new Set(voterSets.flat())].sort();
  const answering = furthest === null && canElect ? [] : voters.filter(canVote);
  const node = furthest?.node ?? somebody(group, hosts.length > 0 ? hosts : [...answers.keys()]);
  const { lastIndex, lastTerm } = furthest ?? { lastIndex: 0, lastTerm: 0 };
  return { group, node, lastIndex, lastTerm, voters, answering };
}

/** The replica whose log reaches furthest, as voters compare; one that was never filled knows nothing. @see Raft §5.4.1 */
function furthestOf(replicas: readonly HeldReplica[]): HeldReplica | null {
  let furthest: HeldReplica | null = null;
  for (const replica of replicas) {
    if (replica.voters.length === 0) continue;
    if (furthest === null || isFurther(replica, furthest)) furthest = replica;
  }
  return furthest;
}

function isFurther(one: ReplicaFacts, other: ReplicaFacts): boolean {
  if (one.lastTerm !== other.lastTerm) return one.lastTerm > other.lastTerm;
  return one.lastIndex > other.lastIndex;
}

/** Who begins an empty group: they take turns, so that one node does not get them all. */
function somebody(group: GroupId, nodes: readonly NodeId[]): NodeId {
  return nodes[group % nodes.length] as NodeId;
}

function livingVoters(group: GroupId, answers: ReadonlyMap<NodeId, RecoveryFacts>): readonly NodeId[] {
  for (const { replicas } of answers.values()) {
    const led = replicas.find((replica) => replica.group === group && replica.leads);
    if (led !== undefined) return led.voters.filter((node) => answers.has(node));
  }
  return [];
}

/** Whoever is heard by anybody is not lost: it might decide with others what is forced here. */
function obstacleTo(lost: readonly NodeId[], answers: ReadonlyMap<NodeId, RecoveryFacts>): string | null {
  for (const [node, { hears }] of answers) {
    const heard = lost.find((each) => hears.includes(each));
    if (heard !== undefined)
      return `node ${node} still considers node ${heard} alive, although it did not respond: wait until it is declared dead, or bring it back`;
  }
  return null;
}

function wantedOf(map: ClusterMap, group: GroupId): readonly NodeId[] {
  return group === SYSTEM_GROUP ? map.systemVoters : (map.shards[shardOfGroup(group)]?.wanted ?? []);
}

/**
 * Whether a fleet is whole: every process is a ready member, all agree on the map, and every group has its full number
 * of living voters that hold the same log. It is what the liveness phase waits for, and what a world without disks
 * waits for before it may lose a machine: another loss before that could take a majority, which nothing brings back.
 */

import type { RaftGroup } from "../consensus/host/raft-group.ts";
import type { ClusterMap } from "../fleet/cluster/cluster-map.ts";
import { systemVoterTarget } from "../fleet/placement/system-voters.ts";
import { type GroupId, type NodeId, SYSTEM_GROUP } from "../foundation/base/ids.ts";
import { SYSTEM_VOTERS_MAX } from "../foundation/base/limits.ts";
import { shardsOf } from "../foundation/sharding/shard-map.ts";
import type { Fleet } from "./fleet.ts";
import type { FleetLife } from "./machine.ts";

/** Describes why the fleet is not healthy yet, or returns null if it is. The system group needs at most `systemVotersMax` voters. */
export function whatIsMissing(fleet: Fleet, systemVotersMax: number = SYSTEM_VOTERS_MAX): string | null {
  const { lives } = fleet;
  const first = lives[0];
  if (first === undefined) return "no process is running";
  for (const life of lives) {
    if (life.process.paused) return `${life.name} is paused`;
    if (life.leaving) return `${life.name} is leaving`;
    const reason = life.node.notReadyReason();
    if (reason !== null) return `${life.name} is not ready: ${reason}`;
  }
  const { map } = first.node.control;
  if (map === null) return `${first.name} has no cluster map`;
  for (const { name, node } of lives) {
    if (node.control.map?.version !== map.version)
      return `${name} holds map ${node.control.map?.version}, ${first.name} ${map.version}`;
  }
  for (const { nodeId, state } of map.members) {
    if (state !== "alive") return `the map still lists node ${nodeId} as ${state}`;
    if (!lives.some(({ node }) => node.nodeId === nodeId))
      return `the map still lists node ${nodeId}, which is gone`;
  }
  for (const group of shardsOf(map).allGroups) {
    const missing = missingOfGroup(lives, map, group, systemVotersMax);
    if (missing !== null) return `group ${group}: ${missing}`;
  }
  return null;
}

/** Losing any one machine leaves every group of a whole fleet a majority. */
export function couldLoseOne(fleet: Fleet): boolean {
  const { lives } = fleet;
  return lives.length > 0 && losable(fleet).length === lives.length;
}

/** Those of a whole fleet without whom every group still has a majority: of two machines the one that stands by. */
export function losable(fleet: Fleet): readonly FleetLife[] {
  if (whatIsMissing(fleet) !== null) return [];
  const needed = new Set<NodeId>();
  for (const { node } of fleet.lives) {
    for (const { raft } of node.groups.groups()) {
      const { voters } = raft.configuration;
      if (raft.role === "leader" && voters.length < 3) for (const voter of voters) needed.add(voter);
    }
  }
  return fleet.lives.filter(({ node }) => !needed.has(node.nodeId));
}

function missingOfGroup(
  lives: readonly FleetLife[],
  map: ClusterMap,
  group: GroupId,
  systemVotersMax: number,
): string | null {
  const replicas = new Map<NodeId, RaftGroup<unknown>>();
  let leader: RaftGroup<unknown> | null = null;
  for (const { node } of lives) {
    const replica = node.groups.get(group);
    if (replica === undefined) continue;
    replicas.set(node.nodeId, replica);
    if (!replica.isReadyLeader) continue;
    if (leader !== null) return "two replicas lead";
    leader = replica;
  }
  if (leader === null) return "no leader";
  const { configuration, commit } = leader.raft;
  if (configuration.votersOutgoing.length > 0) return "its configuration is joint";
  const misplaced = lives.find(({ node }) => node.options.weight === 0 && replicas.has(node.nodeId));
  if (misplaced !== undefined) return `${misplaced.name} has weight 0, and still holds a replica`;
  const holders = lives.filter(({ node }) => node.options.weight > 0);
  const machines = new Set(holders.map(({ node }) => node.worker?.machine ?? node.nodeId)).size;
  const target =
    group === SYSTEM_GROUP
      ? Math.min(systemVoterTarget(machines), systemVotersMax)
      : Math.min(map.replicationFactor, machines);
  // Of two one votes, and the other keeps up.
  const { progress } = leader.raft.status();
  const isInPlace = (node: NodeId) => target === 2 && progress.get(node)?.inStep === true;
  if (!configuration.learners.every(isInPlace)) return "it has learners that do not keep up";
  const votersTarget = target === 2 ? 1 : target;
  if (configuration.voters.length !== votersTarget)
    return `it has ${configuration.voters.length} voters instead of ${votersTarget}`;
  if (configuration.learners.length !== target - votersTarget) return "it has no standby";
  for (const voter of [...configuration.voters, ...configuration.learners]) {
    const replica = replicas.get(voter);
    if (replica === undefined) return `voter ${voter} holds no replica`;
    if (replica.raft.configuration.votersOutgoing.length > 0)
      return `voter ${voter} is still in a joint configuration`;
    if (replica.raft.commit < commit) return `voter ${voter} lags behind`;
  }
  return null;
}

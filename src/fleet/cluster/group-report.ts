/**
 * What a node says about the replicas it holds: for `status`, and for the system group's leader, which must know what
 * configuration each shard really has before it decides what it should have.
 */

import type { RaftGroup } from "../../consensus/host/raft-group.ts";
import type { MemberProgress } from "../../consensus/raft/status.ts";
import type { GroupId, NodeId } from "../../foundation/base/ids.ts";
import * as wire from "../../foundation/encoding/wire.ts";

export interface GroupReport {
  readonly group: GroupId;
  readonly leader: NodeId | null;
  readonly isLeader: boolean;
  readonly term: number;
  readonly commitIndex: number;
  readonly applyIndex: number;
  readonly voters: readonly NodeId[];
  readonly votersOutgoing: readonly NodeId[];
  readonly learners: readonly NodeId[];
  /** Of the cluster map that the node knew when it said this. */
  readonly mapVersion: number;
  /**
   * Only from the leader: voters that are silent, or behind, so that they could not take part in a majority now; and learners that do
   * not keep up with it.
   */
  readonly lagging: readonly NodeId[];
  /** Only from the leader: how far each learner is. */
  readonly learning: readonly LearnerProgress[];
  /** Of a snapshot of it, roughly. */
  readonly stateBytes: number;
}

/** How far a learner has caught up. */
export interface LearnerProgress {
  readonly nodeId: NodeId;
  /** Entries of the leader's log that the learner has not acknowledged. */
  readonly entriesBehind: number;
  /** Whether a snapshot for the learner is in transit or queued. The log follows it. */
  readonly snapshot: boolean;
}

/** Members one configuration may name. */
const NODES_MAX = 64;
/** Entries behind the leader from which on a replica counts as lagging. */
const LAGGING_ENTRIES = 1_000;

export function reportOf(group: RaftGroup<unknown>, mapVersion: number): GroupReport {
  const status = group.raft.status();
  const { configuration } = status;
  const lagging = [...status.progress]
    .filter(([, peer]) => isLagging(peer, status.lastIndex) || (peer.learner && !peer.inStep))
    .map(([node]) => node);
  const learning = [...status.progress]
    .filter(([, peer]) => peer.learner)
    .map(([nodeId, { match, state }]) => ({
      nodeId,
      entriesBehind: Math.max(0, status.lastIndex - match),
      snapshot: state === "snapshot",
    }));
  return {
    group: group.id,
    leader: status.leader,
    isLeader: group.isLeader,
    term: status.term,
    commitIndex: status.commit,
    applyIndex: status.applied,
    voters: configuration.voters,
    votersOutgoing: configuration.votersOutgoing,
    learners: configuration.learners,
    mapVersion,
    lagging: group.isLeader ? lagging : [],
    learning: group.isLeader ? learning : [],
    stateBytes: group.machine.sizeBytes,
  };
}

/** Learners that hold whatever a sole voter acknowledges; none where several vote. @see electorate.ts */
export function standbysOf({
  voters,
  votersOutgoing,
  learners,
  lagging,
}: Pick<GroupReport, "voters" | "votersOutgoing" | "learners" | "lagging">): readonly NodeId[] {
  if (voters.length !== 1 || votersOutgoing.length > 0) return [];
  return learners.filter((node) => !lagging.includes(node));
}

/** A broken link counts at once: it is seen long before gossip knows that its node is dead. */
function isLagging(peer: MemberProgress, lastIndex: number): boolean {
  return peer.state !== "replicate" || !peer.recentActive || peer.match + LAGGING_ENTRIES < lastIndex;
}

const NODES = wire.list(wire.nodeId, NODES_MAX);
const LEARNER = wire.row({ nodeId: wire.nodeId, entriesBehind: wire.natural, snapshot: wire.flag });

export const GROUP_REPORT: wire.Codec<GroupReport> = wire.row({
  group: wire.groupId,
  leader: wire.nullable(wire.nodeId),
  isLeader: wire.flag,
  term: wire.natural,
  commitIndex: wire.natural,
  applyIndex: wire.natural,
  voters: NODES,
  votersOutgoing: NODES,
  learners: NODES,
  mapVersion: wire.natural,
  lagging: NODES,
  learning: wire.list(LEARNER, NODES_MAX),
  stateBytes: wire.natural,
});

/**
 * What a node tells whoever plans a recovery: which members it hears, and how far the logs of its replicas reach.
 */

import type { MultiRaft } from "../../../consensus/host/multi-raft.ts";
import type { RaftGroup } from "../../../consensus/host/raft-group.ts";
import { type GroupId, type NodeId, SHARDS_MAX } from "../../../foundation/base/ids.ts";
import { MEMBERS_MAX } from "../../../foundation/base/limits.ts";
import * as wire from "../../../foundation/encoding/wire.ts";

/** One replica, as voters compare them. */
export interface ReplicaFacts {
  readonly group: GroupId;
  readonly leads: boolean;
  readonly lastIndex: number;
  readonly lastTerm: number;
  readonly voters: readonly NodeId[];
  readonly votersOutgoing: readonly NodeId[];
  /** @see StateMachine.splitCount. Absent rather than 0, which keeps the report readable for nodes that predate splits. */
  readonly splitCount?: number;
  /** @see StateMachine.sequenceOffset. Omitted when it is 0. */
  readonly sequenceOffset?: number;
}

export interface RecoveryFacts {
  readonly mapVersion: number;
  /** Members that its gossip holds alive, or merely suspects. */
  readonly hears: readonly NodeId[];
  readonly replicas: readonly ReplicaFacts[];
}

/** Returns the facts of the groups in `ids` that are or were on this node. A destroyed replica has the end of its log and no voters. */
export function replicasIn(groups: MultiRaft, ids: readonly GroupId[]): readonly ReplicaFacts[] {
  const facts = new Map([...groups.groups()].map((group) => [group.id, replicaFacts(group)]));
  for (const group of ids) {
    const { lastIndex = 0, lastTerm = 0 } = groups.tombstone(group) ?? {};
    if (lastIndex > 0 && (facts.get(group)?.lastIndex ?? 0) === 0)
      facts.set(group, { group, leads: false, lastIndex, lastTerm, voters: [], votersOutgoing: [] });
  }
  return [...facts.values()];
}

export function isDestroyed({ voters, lastIndex }: ReplicaFacts): boolean {
  return voters.length === 0 && lastIndex > 0;
}

function replicaFacts(group: RaftGroup<unknown>): ReplicaFacts {
  const { lastIndex, lastTerm, configuration } = group.raft.status();
  const { voters, votersOutgoing } = configuration;
  const facts = { group: group.id, leads: group.isLeader, lastIndex, lastTerm, voters, votersOutgoing };
  const { splitCount = 0, sequenceOffset = 0 } = group.machine;
  return {
    ...facts,
    ...(splitCount === 0 ? {} : { splitCount }),
    ...(sequenceOffset === 0 ? {} : { sequenceOffset }),
  };
}

const NODES = wire.list(wire.nodeId, MEMBERS_MAX);
const REPLICA = wire.row({
  group: wire.groupId,
  leads: wire.flag,
  lastIndex: wire.natural,
  lastTerm: wire.natural,
  voters: NODES,
  votersOutgoing: NODES,
  splitCount: wire.optional(wire.shardCount),
  sequenceOffset: wire.optional(wire.natural),
});

export const RECOVERY_FACTS: wire.Codec<RecoveryFacts> = wire.row({
  mapVersion: wire.natural,
  hears: NODES,
  replicas: wire.list(REPLICA, SHARDS_MAX + 1),
});

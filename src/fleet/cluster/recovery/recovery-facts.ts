/**
 * What a node tells whoever plans a recovery: which members it hears, and how far the logs of its replicas reach.
 */

import type { MultiRaft } from "../../../consensus/host/multi-raft.ts";
import type { RaftGroup } from "../../../consensus/host/raft-group.ts";
import {
  type GroupId,
  groupId,
  isHex64,
  type NodeId,
  nodeId,
  SHARDS_MAX,
} from "../../../foundation/base/ids.ts";
import { MEMBERS_MAX } from "../../../foundation/base/limits.ts";
import { WireError } from "../../../foundation/encoding/wire-error.ts";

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

/** Of those of `ids` that are or were on this node. A destroyed replica has the end of its log and no voters, so older planners ignore it. */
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

export function encodeFacts({ mapVersion, hears, replicas }: RecoveryFacts): unknown {
  const rows = replicas.map(
    ({ group, leads, lastIndex, lastTerm, voters, votersOutgoing, splitCount, sequenceOffset }) => [
      group,
      leads,
      lastIndex,
      lastTerm,
      voters,
      votersOutgoing,
      ...(splitCount === undefined ? [] : [splitCount]),
      ...(sequenceOffset === undefined ? [] : [sequenceOffset]),
    ],
  );
  return [mapVersion, hears, rows];
}

/** Reads what {@link encodeFacts} made. Throws `WireError`: it came from another node. */
export function decodeFacts(value: unknown): RecoveryFacts {
  const [mapVersion, hears, rows] = tuple(value, 3);
  if (!Array.isArray(rows) || rows.length > SHARDS_MAX + 1)
    throw new WireError("malformed recovery report: invalid replica list", 0);
  return { mapVersion: natural(mapVersion), hears: nodes(hears), replicas: rows.map(decodeReplica) };
}

function decodeReplica(row: unknown): ReplicaFacts {
  const [group, leads, lastIndex, lastTerm, voters, votersOutgoing, splitCount, sequenceOffset] = tuple(
    row,
    Array.isArray(row) && (row.length === 7 || row.length === 8) ? row.length : 6,
  );
  return {
    group: groupId(natural(group, SHARDS_MAX)),
    leads: leads === true,
    lastIndex: natural(lastIndex),
    lastTerm: natural(lastTerm),
    voters: nodes(voters),
    votersOutgoing: nodes(votersOutgoing),
    ...(splitCount === undefined ? {} : { splitCount: natural(splitCount, SHARDS_MAX) }),
    ...(sequenceOffset === undefined ? {} : { sequenceOffset: natural(sequenceOffset) }),
  };
}

function tuple(value: unknown, length: number): readonly unknown[] {
  if (Array.isArray(value) && value.length === length) return value;
  throw new WireError(`malformed recovery report: expected a list of ${length}`, 0);
}

function natural(value: unknown, most = Number.MAX_SAFE_INTEGER): number {
  if (typeof value === "number" && Number.isSafeInteger(value) && value >= 0 && value <= most) return value;
  throw new WireError("malformed recovery report: invalid number", 0);
}

function nodes(value: unknown): readonly NodeId[] {
  if (!Array.isArray(value) || value.length > MEMBERS_MAX)
    throw new WireError("malformed recovery report: invalid node list", 0);
  return value.map((each) => {
    if (typeof each === "string" && isHex64(each)) return nodeId(each);
    throw new WireError("malformed recovery report: invalid node id", 0);
  });
}

/**
 * A cluster of any size as a node tells it, with something of everything that can be wrong.
 */
import { stateProblems } from "../../src/control/status/health/status-problems.ts";
import { type NodeId, nodeId, shardId } from "../../src/foundation/base/ids.ts";
import type {
  ClusterStatus,
  MemberStatus,
  RebalanceStatus,
  ShardStatus,
} from "../../src/servers/admin/status.ts";

const COPIES = 3;

export interface DrawnCluster {
  readonly status: ClusterStatus;
  readonly rebalance: RebalanceStatus;
}

/** Of the first four members one is dead, one suspected and one has a full disk. Shard 1 moves, shard 2 has no leader. */
export function drawnCluster(memberCount: number, shardCount: number): DrawnCluster {
  const ids = Array.from({ length: memberCount }, (_, at) => idOf(at));
  const members = ids.map(memberOf);
  const shards = Array.from({ length: shardCount }, (_, shard) => shardOf(shard, ids));
  const [first = idOf(0)] = ids;
  const { shard: _, ...system } = shardOf(0, ids);
  const moving = shards[1];
  return {
    status: {
      nodeId: first,
      clusterId: null,
      clusterVersion: 2,
      mapVersion: 7,
      shardCount,
      replicationFactor: COPIES,
      members,
      system,
      shards,
      problemList: stateProblems({ nodeId: first, members, system, shards, shardCount }),
    },
    rebalance: {
      nodeId: first,
      movesMax: 16,
      paused: false,
      shards: { settled: shardCount - 1, moving: 1, waiting: 0, paused: 0, stuck: 0 },
      moves:
        moving === undefined
          ? []
          : [
              {
                shard: moving.shard,
                state: "moving",
                phase: "catching-up",
                leader: moving.leader,
                from: moving.voters,
                to: moving.wanted,
                learning: moving.learners.map((learner) => ({
                  nodeId: learner,
                  entriesBehind: 1_200,
                  snapshot: false,
                })),
              },
            ],
      nodes: [],
      replicasToMove: 1,
      leadersToMove: 0,
    },
  };
}

function idOf(at: number): NodeId {
  return nodeId((BigInt(at + 1) * 0x9e3779b97f4a7c15n).toString(16).slice(-16).padStart(16, "0"));
}

function memberOf(id: NodeId, at: number): MemberStatus {
  const full = { kind: "disk-full", reason: "the disk has less than 64 MiB left" } as const;
  return {
    nodeId: id,
    name: `cache-${at + 1}`,
    state: at === 1 ? "dead" : at === 2 ? "suspect" : "alive",
    zone: ["eu-a", "eu-b", "eu-c"][at % 3] ?? "",
    weight: 1,
    address: `10.0.${at >> 8}.${at & 255}:7946`,
    respPort: 6380,
    httpPort: 7980,
    self: at === 0,
    release: at === 1 ? null : "0.2.0",
    ...(at === 3 ? { trouble: full } : {}),
  };
}

function shardOf(shard: number, ids: readonly NodeId[]): ShardStatus {
  const at = (copy: number) => ids[(shard * 7 + copy) % ids.length] ?? idOf(0);
  const voters = Array.from({ length: Math.min(COPIES, ids.length) }, (_, copy) => at(copy));
  const learners = shard === 1 ? [at(COPIES)] : [];
  return {
    shard: shardId(shard),
    leader: shard === 2 ? null : at(0),
    term: 4,
    commitIndex: 100,
    applyIndex: 100,
    voters,
    learners,
    joint: false,
    wanted: shard === 1 ? [...voters.slice(1), at(COPIES)] : voters,
  };
}

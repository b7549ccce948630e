/**
 * What the cluster has agreed on: who belongs to it, how many shards there are, and where each should live.
 * Owned by the system group, changed only through its committed entries, known everywhere by its version.
 * Maps are immutable values; an unchanged part keeps its identity from version to version.
 */
import type { Address } from "../../foundation/base/address.ts";
import type { BootNonce, ClusterId, NodeId, ShardId } from "../../foundation/base/ids.ts";
import type { Timeline } from "../../network/transport/format/handshake-codec.ts";
import type { PlacementMember } from "../placement/placement-member.ts";
import type { SharedSettings } from "./settings/shared-settings.ts";

/** `dead`: declared by the system leader after gossip and a grace. `draining`: asked to leave. Both hold no new replica. */
export type MapMemberState = "alive" | "dead" | "draining";

/** One of the processes that `crema-node --workers` runs on a machine. */
export interface WorkerIdentity {
  /** Drawn like a node id, and the same for all workers of the machine. */
  readonly machine: NodeId;
  /** From 1. */
  readonly number: number;
}

/** What can make a member slow. Only extended at the end, because a position is an encoding. */
export const SLOW_CAUSES = Object.freeze(["event-loop", "disk", "link"] as const);

/** What makes a member slow: its event loop, its disk, or its network link. */
export type SlowCause = (typeof SLOW_CAUSES)[number];

/** The state of a member that has responded more slowly than its peers, and therefore leads no shards. */
export interface Slowness {
  readonly cause: SlowCause;
  /** The member is fast again, and waits before it takes leaderships back. */
  readonly isRecovering: boolean;
}

/** Who a node is and where it listens: what it says of itself. */
export interface MemberIdentity {
  readonly nodeId: NodeId;
  readonly boot: BootNonce;
  /** The cluster address that others dial. */
  readonly address: Address;
  /** For people. */
  readonly name: string;
  /** Failure domain; empty = none. */
  readonly zone: string;
  /** Set by `--machine`. @see hostOf */
  readonly machineName?: string;
  /** Share of replicas relative to the others. @see holders.ts */
  readonly weight: number;
  /** 0 = closed. */
  readonly respPort: number;
  readonly httpPort: number;
  /** Absent: the member is alone on its machine. */
  readonly worker?: WorkerIdentity;
  /** Set by `--avoid-leadership`. */
  readonly avoidsLeadership?: true;
  readonly slowness?: Slowness;
}

export interface MapMember extends MemberIdentity {
  readonly state: MapMemberState;
  /** The map version that first listed it. */
  readonly joinedAtVersion: number;
}

export interface ShardPlacement {
  /** The voters the shard's group began with; none if a split has made it. Never changes: a node founds its replica from it at most once. */
  readonly founding: readonly NodeId[];
  /** Where the replicas should be; the first is the preferred leader. */
  readonly wanted: readonly NodeId[];
  /** The halvings of the cluster before the split that made its group. Absent: none. @see base/generations.ts */
  readonly generation?: number;
}

export interface ClusterSettings {
  /** No replica is moved for the sake of balance; what died is still replaced. */
  readonly rebalancePaused: boolean;
}

/** @see split-commands.ts */
export interface SplitProgress {
  /** The number of shards at the end. In a merge it is below the present one. */
  readonly target: number;
  /** No further doubling or halving begins. */
  readonly isPaused: boolean;
  /** The map has doubled its shards, and some of the upper half may not exist yet. */
  readonly isDoubling: boolean;
  /**
   * `copying`: parents copy their children. `halving`: requests go to the lower half of the shards, and the upper half retires.
   */
  readonly mergePhase?: "copying" | "halving";
}

/** The last entry of a Raft log. */
export interface LogPosition {
  readonly lastTerm: number;
  readonly lastIndex: number;
}

/** One forced recovery. @see recovery/timeline.ts */
export interface RecoveryRecord extends Timeline {
  /** The machines that it gave up. Members keep looking there, so that a machine which returns learns of it. */
  readonly lost: readonly Address[];
  /** By shard, the end of the furthest surviving log. Empty in old records. */
  readonly forkPoints: readonly LogPosition[];
}

export interface ClusterMap {
  /** 1, 2, 3, ...: every change has its own. */
  readonly version: number;
  /** What every member speaks, and may be used. Not the map's own version. @see base/cluster-version.ts */
  readonly clusterVersion: number;
  /** The version that last changed where replicas should be. */
  readonly placementVersion: number;
  readonly clusterId: ClusterId;
  /** It only doubles and halves. During a halving it includes the shards that retire. @see servingLayout */
  readonly shardCount: number;
  /** The fewest shards that the cluster has had. Absent if it has so many now. */
  readonly foundingShards?: number;
  /** The halvings that have begun. Absent until the first. */
  readonly halvings?: number;
  /** Absent unless a split or a merge is in progress. */
  readonly split?: SplitProgress;
  /** How a key finds its shard. Fixed at founding. Absent: xxhash64. */
  readonly keyHash?: "crc16";
  /** Voters per shard once there are enough members. */
  readonly replicationFactor: number;
  /**
   * The factor before it was raised, until every shard is assigned the new number of replicas. Replicas beyond it repair nothing, so
   * they are paced and paused like moves for balance. The map of a client omits it.
   */
  readonly raisedFrom?: number;
  /** Sorted by node id. */
  readonly members: readonly MapMember[];
  /** Ids that were members once, the newest last, bounded: so that one of them can be told so. */
  readonly removed: readonly NodeId[];
  /** The latest forced recoveries, the newest last. Absent until the first. */
  readonly recoveries?: readonly RecoveryRecord[];
  /** Who should vote in the system group; the first is the preferred leader. */
  readonly systemVoters: readonly NodeId[];
  /** By shard id. */
  readonly shards: readonly ShardPlacement[];
  readonly settings: ClusterSettings;
  /** Absent until the first is set. The map of a client has only the placement rules. */
  readonly shared?: SharedSettings;
  /** The placement rules in force, derived from {@link shared}. Absent until the first is added. */
  readonly keyRules?: string;
}

/** Members by id, made when somebody is first looked up: of a thousand, each is asked for on every change of the map. */
const indexes = new WeakMap<readonly MapMember[], ReadonlyMap<NodeId, MapMember>>();

export function findMember({ members }: ClusterMap, node: NodeId): MapMember | null {
  let index = indexes.get(members);
  if (index === undefined) {
    index = new Map(members.map((member) => [member.nodeId, member]));
    indexes.set(members, index);
  }
  return index.get(node) ?? null;
}

/** Whether some shard or the system group should have a replica on `node`. */
export function isWantedAnywhere(map: ClusterMap, node: NodeId): boolean {
  return map.systemVoters.includes(node) || map.shards.some(({ wanted }) => wanted.includes(node));
}

/** Where to look for `shard`. A child that is newer than `map` was opened on the nodes of its ancestor. */
export function likelyReplicas(map: ClusterMap | null, shard: ShardId): readonly NodeId[] {
  return map?.shards[shard % map.shardCount]?.wanted ?? [];
}

/** The same nodes in the same order. */
export function sameNodes(left: readonly NodeId[], right: readonly NodeId[]): boolean {
  return left === right || (left.length === right.length && left.every((node, at) => node === right[at]));
}

/** Members as the planner takes them. */
export function placementMembers(members: readonly MapMember[]): PlacementMember[] {
  return members.map(({ nodeId, zone, weight, state }) => ({ id: nodeId, zone, weight, state }));
}

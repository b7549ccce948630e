/** The sizes and limits of a member's replicas, and their wire format. */

import type { NodeId, ShardId } from "../../../foundation/base/ids.ts";
import * as wire from "../../../foundation/encoding/wire.ts";
import type { MachineCapacity, ShardSample, Usage } from "../../placement/usage.ts";

/** This number stands for infinity on the wire. */
const UNLIMITED = Number.MAX_SAFE_INTEGER;

/** The size and counters of one replica. */
export interface ReplicaUsage extends Usage {
  /** The number of keys that the replica has evicted for lack of memory. */
  readonly evictions: number;
  readonly revision: number;
  /** A sample of how a split would divide the shard. Only its leader reports that. */
  readonly sample?: ShardSample | undefined;
}

/** The facts about a fleet that take time to observe. @see fleet-history.ts */
export interface FleetTrends {
  /** Members on probation. They take part in repairs, but take no vote from a healthy member. */
  readonly unproven: ReadonlySet<NodeId>;
  /** The unproven members that have only just joined after other newcomers died. They get replicas only if no other member can. */
  readonly distrusted: ReadonlySet<NodeId>;
  readonly slow: ReadonlySet<NodeId>;
  /** Whether the data has grown since the members last changed. */
  readonly isGrowing: boolean;
}

export interface MemberUsage {
  /** The limit for all replicas together, or infinity if there is none. */
  readonly limit: Usage;
  readonly shards: ReadonlyMap<ShardId, ReplicaUsage>;
  /** The limits of the member's whole machine, with the heap and the reserved memory of this process. */
  readonly machine: MachineCapacity;
  /** Only the leader of the system group reports its trends. */
  readonly trends?: FleetTrends | undefined;
  /** Whether the member has been full, and the cluster's data has not shrunk since. */
  readonly wasFull?: boolean | undefined;
}

const AMOUNT = wire.mapped(
  wire.amount,
  (sent) => (sent >= UNLIMITED ? Number.POSITIVE_INFINITY : sent),
  (value) => Math.min(value, UNLIMITED),
);
const SHARE = wire.mapped(wire.amount, (sent) => Math.min(1, sent), Number);
const USAGE = wire.row({ bytes: AMOUNT, entries: AMOUNT, heapBytes: AMOUNT });
const NODES = wire.mapped(
  wire.list(wire.nodeId),
  (nodes): ReadonlySet<NodeId> => new Set(nodes),
  (nodes) => [...nodes],
);
const TRENDS = wire.row({ unproven: NODES, distrusted: NODES, slow: NODES, isGrowing: wire.flag });
const SAMPLE: wire.Codec<ShardSample> = wire.row({
  explained: SHARE,
  groups: wire.list(wire.row({ position: wire.shardId, share: SHARE })),
});
const SHARDS = wire.mapped(
  wire.list(wire.tuple(wire.shardId, USAGE, wire.amount, wire.amount, wire.optional(SAMPLE, null))),
  (rows): MemberUsage["shards"] =>
    new Map(
      rows.map(([shard, usage, evictions, revision, sample]) => [
        shard,
        { ...usage, evictions, revision, sample },
      ]),
    ),
  (shards) =>
    [...shards].map(([shard, each]) => [shard, each, each.evictions, each.revision, each.sample] as const),
);

/** The wire form of a member's usage. The fields between `shards` and `trends` are those of its machine. */
export const MEMBER_USAGE = wire.mapped(
  wire.row({
    own: USAGE,
    shards: SHARDS,
    limit: USAGE,
    reserved: USAGE,
    fatalBytes: AMOUNT,
    evicts: wire.flag,
    trends: wire.nullable(TRENDS),
    wasFull: wire.optional(wire.flag),
  }),
  ({ own, shards, trends, wasFull, ...machine }): MemberUsage => ({
    limit: own,
    shards,
    machine,
    trends: trends ?? undefined,
    wasFull,
  }),
  ({ limit, shards, machine, trends = null, wasFull }) => ({
    own: limit,
    shards,
    ...machine,
    trends,
    ...(wasFull === true ? { wasFull } : {}),
  }),
);

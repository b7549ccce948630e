import { type ShardId, shardOfGroup } from "../../base/ids.ts";
import type { MemberUsage, ReplicaUsage } from "../../cluster/capacity/member-usage.ts";
import type { MultiRaft } from "../../host/multi-raft.ts";
import { ShardMachine } from "../shard-machine.ts";
import type { Capacity } from "./capacity.ts";

/** What the replicas of this node hold, and may hold. */
export function ownUsage(groups: MultiRaft, capacity: Capacity): MemberUsage {
  const shards = new Map<ShardId, ReplicaUsage>();
  for (const { id, machine } of groups.groups()) {
    if (!(machine instanceof ShardMachine)) continue;
    const { accountedBytes: bytes, entryCount: entries, heapBytes, statistics, revision } = machine.cache;
    shards.set(shardOfGroup(id), { bytes, entries, heapBytes, evictions: statistics.evictions, revision });
  }
  return { limit: capacity.shardLimit, shards, machine: capacity.ofMachine };
}

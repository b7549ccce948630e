/** Gives the delivery of logged messages its view of the node's replicas and of the cluster map. */

import { eraOf } from "../../../consensus/raft/forced.ts";
import { groupOfShard, type ShardId } from "../../../foundation/base/ids.ts";
import type { ShardLogs } from "../../../requests/pubsub/logged/logged-messages.ts";
import { likelyReplicas } from "../../cluster/cluster-map.ts";
import { servingVersion } from "../../cluster/split-commands.ts";
import type { BaseLayer } from "./base-layer.ts";
import type { ConsensusLayer } from "./consensus-layer.ts";

export function shardLogsOf(
  node: Pick<
    BaseLayer & ConsensusLayer,
    "nodeId" | "clock" | "version" | "control" | "shards" | "leaders" | "log"
  >,
  acknowledgedIndex: (shard: ShardId) => number,
): ShardLogs {
  const { nodeId: self, clock, version, control, shards, leaders } = node;
  return {
    self,
    clock,
    version,
    acknowledgedIndex,
    warn: (text) => node.log("warn", text),
    leaderOf: (shard) => leaders.get(groupOfShard(shard)).leader,
    replicas: (shard) => likelyReplicas(control.map, shard),
    shards() {
      const { map } = control;
      if (map === null) return null;
      const isChanging = map.split?.isDoubling === true || map.split?.mergePhase === "halving";
      return { layoutVersion: servingVersion(map), isChanging };
    },
    replicaOf(shard) {
      const [group, machine] = [shards.group(shard), shards.machine(shard)];
      if (group === undefined || machine === undefined || !shards.canReadLocally(shard)) return null;
      const { sequence, appliedIndex: index, layoutVersion } = machine.cache;
      const { appliedAfter } = machine;
      return {
        sequence,
        index,
        layoutVersion,
        appliedAfter,
        era: eraOf(group.raft.term),
        isLeader: group.isReadyLeader,
      };
    },
  };
}

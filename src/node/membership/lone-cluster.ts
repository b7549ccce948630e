/**
 * A cluster that consists of one node. It is what an accident founds, so it may have to make way for another one; and as long as
 * nobody has written to it, that costs nothing.
 */
import { groupOfShard, shardId } from "../../base/ids.ts";
import type { Member } from "../../contracts/member.ts";
import { ShardMachine } from "../../replica/shard-machine.ts";

/** Nobody but this node ever belonged to its cluster. */
export function wasAlwaysAlone(node: Member): boolean {
  const { map } = node.control;
  return map !== null && map.members.length === 1 && map.removed.length === 0 && node.control.isListed;
}

/** This node is the only member its cluster ever had, and nobody has written anything. */
export function isLoneAndEmpty(node: Member): boolean {
  return wasAlwaysAlone(node) && isWritten(node) === false;
}

/**
 * Whether anything was ever written to the shards of a node that is alone; null while that is not known: after a start from a
 * disk a shard is what its log says only once it has a leader.
 */
export function isWritten(node: Member): boolean | null {
  const shardCount = node.control.map?.shardCount ?? 0;
  let known = shardCount > 0;
  for (let shard = 0; shard < shardCount; shard++) {
    const group = node.groups.get(groupOfShard(shardId(shard)));
    if (group?.machine instanceof ShardMachine && group.machine.cache.revision > 0) return true;
    known &&= group?.isReadyLeader === true;
  }
  return known ? false : null;
}

/** Decides whether the replica on this node is a good source for a watch. Local and remote watchers use the same rules. */
import type { ShardId } from "../../foundation/base/ids.ts";
import type { Replicas } from "../../requests/replica/shard-service.ts";

/**
 * Returns whether the replica has data and stays in its group. An outgoing voter soon receives no more entries, but is closed only
 * later. A watcher that stayed until then could find that the other replicas have dropped the changes in between.
 */
export function canServeWatches(shards: Replicas, shard: ShardId): boolean {
  const raft = shards.group(shard)?.raft;
  if (raft === undefined || !shards.canReadLocally(shard)) return false;
  const { voters, learners, learnersNext } = raft.configuration;
  return [voters, learners, learnersNext].some((nodes) => nodes.includes(raft.self));
}

/**
 * Returns whether the replica was loaded from disk, and has had no sign since that it is up to date. Such a replica may be about to be
 * replaced by a snapshot, which would end a watch that has just begun at its revision.
 */
export function mayBeOutdated(shards: Replicas, shard: ShardId): boolean {
  const group = shards.group(shard);
  return (
    group !== undefined && !group.isLeader && !group.raft.quiesced && group.raft.applied <= group.heldAtStart
  );
}

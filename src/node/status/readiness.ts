/**
 * Whether a node can serve, and why not, in words for people.
 */
import type { GroupId } from "../../base/ids.ts";
import { type ShardSet, shardsOf } from "../../placement/shard-map.ts";
import { quorumLoss } from "../../routing/group-quorum.ts";
import { wayBack } from "./loss-advice.ts";
import { ownHindrance, type ServingMember } from "./member-health.ts";

/** Shards that a ready node looks at each time: all of a cluster of the default size, a part of a larger one. */
const SHARDS_AT_ONCE = 64;

/** null when `node` is a member of its cluster, knows a leader of every shard, and has replayed the logs of those that it leads. */
export function notReadyReason(node: ServingMember): string | null {
  const { map } = node.control;
  return map === null ? reasonOfNode(node) : (reasonOfNode(node) ?? reasonOfShards(node, shardsOf(map)));
}

/** Notices that a node has become ready, or is not any more. It is asked ten times a second on every node, and looks no further than it must. */
export class ReadinessWatch {
  readonly #node: ServingMember;
  #wasReady = false;
  #nextShard = 0;

  constructor(node: ServingMember) {
    this.#node = node;
  }

  /** As it was found last. */
  get isReady(): boolean {
    return this.#wasReady;
  }

  /** Whether the node is ready, if that has changed since it was last asked; else null. A thousand shards take it 1.6 s. */
  change(): boolean | null {
    const ready = reasonOfNode(this.#node) === null && this.#hasLeaders();
    if (ready === this.#wasReady) return null;
    this.#wasReady = ready;
    return ready;
  }

  /** Of every shard, to become ready; of the next few, to stay so. */
  #hasLeaders(): boolean {
    const { groups } = shardsOf(this.#node.control.map);
    const count = this.#wasReady ? Math.min(SHARDS_AT_ONCE, groups.length) : groups.length;
    for (let rest = count; rest > 0; rest--) {
      // Where one is missing it is looked at first the next time.
      if (this.#nextShard >= groups.length) this.#nextShard = 0;
      const group = groups[this.#nextShard] as GroupId;
      if (lacksLeader(this.#node, group) || isReplaying(this.#node, group)) return false;
      this.#nextShard++;
    }
    return true;
  }
}

function reasonOfNode(node: ServingMember): string | null {
  return ownHindrance(node)?.reason ?? null;
}

/** Leader transfers and the elections of a split do not count: many nodes would report not ready at the same moment. */
function lacksLeader(node: ServingMember, group: GroupId): boolean {
  return (
    node.leaderOf(group) === null &&
    !node.splitWatch.excuses(group) &&
    !node.knownLeaders.isOnlyDoubted(group)
  );
}

function isReplaying(node: ServingMember, group: GroupId): boolean {
  return node.groups.get(group)?.isReplayingLeader === true && !node.splitWatch.excuses(group);
}

function reasonOfShards(node: ServingMember, shards: ShardSet): string | null {
  let without = 0;
  let lost = 0;
  for (const group of shards.groups) {
    if (!lacksLeader(node, group)) continue;
    without++;
    if (quorumLoss(node, group) !== null) lost++;
  }
  if (without === 0) {
    const replaying = shards.groups.filter((group) => isReplaying(node, group)).length;
    return replaying === 0 ? null : `replaying the logs of ${replaying} of ${shards.count} shards`;
  }
  const reason = `no leader known for ${without} of ${shards.count} shards`;
  return lost === 0
    ? reason
    : `${reason}; a majority of the voters of ${lost} is unreachable: ${wayBack(node)}`;
}

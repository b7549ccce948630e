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

/** null when `node` is a member of its cluster and knows a leader of every shard. */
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
      if (this.#node.leaderOf(groups[this.#nextShard] as GroupId) === null) return false;
      this.#nextShard++;
    }
    return true;
  }
}

function reasonOfNode(node: ServingMember): string | null {
  return ownHindrance(node)?.reason ?? null;
}

function reasonOfShards(node: ServingMember, shards: ShardSet): string | null {
  let without = 0;
  let lost = 0;
  for (const group of shards.groups) {
    if (node.leaderOf(group) !== null) continue;
    without++;
    if (quorumLoss(node, group) !== null) lost++;
  }
  if (without === 0) return null;
  const reason = `no leader known for ${without} of ${shards.count} shards`;
  return lost === 0
    ? reason
    : `${reason}; a majority of the voters of ${lost} is unreachable: ${wayBack(node)}`;
}

/** Follows splits and merges in the cluster map: emits their events, and knows when a missing leader is part of a split. */

import { type ClusterMap, findMember } from "../../fleet/cluster/cluster-map.ts";
import { isMerge } from "../../fleet/cluster/split-commands.ts";
import type { Member } from "../../fleet/member/member.ts";
import type { GroupId } from "../../foundation/base/ids.ts";
import { quorumLoss } from "../../requests/routing/group-quorum.ts";

/** An election takes milliseconds, but gossip needs seconds to announce hundreds of new leaders. */
const ELECTIONS_MS = 15_000;

export class SplitWatch {
  readonly #node: Member;
  #doubledAtMs = Number.NEGATIVE_INFINITY;

  constructor(node: Member) {
    this.#node = node;
  }

  /** Emits the events for a change of the map. A node may skip versions of the map, so one call can cover several steps. */
  mapChanged(map: ClusterMap, previous: ClusterMap | null): void {
    const { shardCount, split } = map;
    const { nodeId, boot, clock, events } = this.#node;
    // What happened before this process joined is not reported.
    if (previous === null || findMember(previous, nodeId)?.boot !== boot) return;
    const from = previous.shardCount;
    const target = split?.target ?? shardCount;
    if (shardCount > from) this.#doubledAtMs = clock.nowMs();
    const formerTarget = previous.split?.target ?? from;
    if (target > Math.max(from, formerTarget)) events.emit({ type: "split-started", target });
    if (target < Math.min(from, formerTarget)) events.emit({ type: "merge-started", target });
    if (shardCount < from) events.emit({ type: "shards-halved", shardCount, target });
    if (shardCount > from) events.emit({ type: "shards-doubled", shardCount, target });
    const wasMerge = isMerge(previous) || shardCount < from;
    if (wasMerge && !isMerge(map)) events.emit({ type: "merge-completed", shardCount });
    const wasSplit = (previous.split !== undefined && !isMerge(previous)) || shardCount > from;
    if (wasSplit && (split === undefined || isMerge(map)))
      events.emit({ type: "split-completed", shardCount });
  }

  /**
   * Whether the shard of `group` may lack a leader without that being a problem. After a doubling the new shards elect their first
   * leaders and the old ones transfer theirs for balance, while requests wait. A shard without a majority is always a problem.
   */
  mayLackLeader(group: GroupId): boolean {
    return (
      this.#node.clock.nowMs() - this.#doubledAtMs < ELECTIONS_MS && quorumLoss(this.#node, group) === null
    );
  }
}

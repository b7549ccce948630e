/**
 * Rounds of barriers: each asks the leader of every shard for a mark that includes all writes acknowledged before the round began.
 * They give cuts and heartbeats, keep the shards recording, and show which pieces of transactions will never arrive.
 */

import { RETRY_MS } from "../../../foundation/base/backoff.ts";
import type { NodeId, ShardId } from "../../../foundation/base/ids.ts";
import { childrenOf, countAtBirth, isHeldBy, rootCountOf } from "../../../foundation/sharding/shard-tree.ts";
import { type Barrier, readResponses } from "./protocol.ts";
import { FAILED, type StreamSession } from "./stream-session.ts";

/** While some shard has no leader, the others are asked again after this time, so that they go on recording. */
const ROUND_MS_MAX = 2_000;

/**
 * One round, over `shards` and all children that their responses reveal. Calls `onBarrier` for each shard as it responds, and returns
 * whether all did. `holdOf`: null unless writers are to wait.
 */
export async function askBarriers(
  session: StreamSession,
  shards: readonly ShardId[],
  holdOf: ((shard: ShardId) => number | null) | null,
  onBarrier: (shard: ShardId, barrier: Barrier) => void,
): Promise<boolean> {
  const { clock } = session.source;
  const deadlineMs = clock.nowMs() + ROUND_MS_MAX;
  const left = new Set(shards);
  const included = new Set(shards);
  const take = (shard: ShardId, barrier: Barrier): void => {
    for (const child of childrenOf(
      shard,
      countAtBirth(shard, rootCountOf(session.founding)),
      barrier.splitCount,
    )) {
      if (!included.has(child)) left.add(child);
      included.add(child);
    }
    // The barrier of a parent covers the children that it has absorbed.
    for (const other of left) if (isHeldBy(other, shard, barrier.splitCount)) left.delete(other);
    onBarrier(shard, barrier);
  };
  for (;;) {
    const includedBefore = included.size;
    const byNode = new Map<NodeId, ShardId[]>();
    for (const shard of left) {
      const node = session.routes.leaderOf(shard);
      if (node !== null)
        byNode
          .set(node, byNode.get(node) ?? [])
          .get(node)
          ?.push(shard);
    }
    const asked = Array.from(byNode, async ([node, own]) => {
      const result = await session.ask(node, {
        type: "barrier",
        shards: own,
        holds: holdOf && own.map(holdOf),
      });
      if (result === FAILED) for (const shard of own) session.routes.refused(shard, node, null);
      else
        for (const response of readResponses(result)) {
          if (response.status === "elsewhere") session.routes.refused(response.shard, node, response.leader);
          else if (response.status === "mark" && left.delete(response.shard)) take(response.shard, response);
        }
    });
    await Promise.all(asked);
    if (left.size === 0) return true;
    if (included.size === includedBefore) await session.sleep(RETRY_MS.request);
    if (session.isClosed || clock.nowMs() > deadlineMs) return false;
  }
}

/**
 * Delays a `not-leader` refusal until it can name the next leader. A client of release 0.2.0 needs that for a shard that its map no
 * longer lists: it knows no other replica to ask.
 */

import type { Member } from "../../../fleet/member/member.ts";
import { groupOfShard, type ShardId } from "../../../foundation/base/ids.ts";
import type { Replicas } from "../../../requests/replica/shard-service.ts";

const POLL_MS = 5;
const WAIT_MS_MAX = 3_000;

export interface LeaderWaitDeps extends Pick<Member, "clock" | "leaders" | "nodeId"> {
  readonly shards: Replicas;
}

/** Calls `refuse` once this node knows who leads `shard`, or has waited in vain. */
export function whenLeaderKnown(node: LeaderWaitDeps, shard: ShardId, refuse: () => void): void {
  const { clock, leaders, nodeId, shards } = node;
  const deadlineMs = clock.nowMs() + WAIT_MS_MAX;
  const check = (): void => {
    const { leader } = leaders.get(groupOfShard(shard));
    const isKnown = leader === nodeId ? shards.group(shard)?.isLeader === true : leader !== null;
    if (isKnown || clock.nowMs() >= deadlineMs) refuse();
    else clock.setTimer(POLL_MS, check);
  };
  check();
}

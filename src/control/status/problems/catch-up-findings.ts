/** Describes the replicas that catch up with the shards that a node leads, and the shards whose writes are delayed. */

import type { CatchUp } from "../../../consensus/host/catch-up/catch-up.ts";
import type { DelayCause } from "../../../consensus/host/catch-up/credit-source.ts";
import type { RaftGroup } from "../../../consensus/host/raft-group.ts";
import { type NodeId, SYSTEM_GROUP, shardOfGroup } from "../../../foundation/base/ids.ts";
import type { ShardService } from "../../../requests/replica/shard-service.ts";
import type { Finding } from "../../../servers/admin/problems.ts";

/** A younger catch-up is not listed, so that the moves of small shards do not flicker through the status. */
const AGE_MS_MIN = 2_000;
const MEBIBYTE = 1_024 ** 2;
const AWAITED: Readonly<Record<DelayCause, string>> = Object.freeze({
  copy: "its copy has caught up",
  merge: "its merge has caught up",
  consumer: "a consumer of the change stream has caught up",
  eviction: "eviction has caught up",
  split: "a split has brought in memory",
  follower: "a follower has made room",
  pending: "earlier writes show whether its node has room",
});

export function catchUpFindings(
  groups: Iterable<RaftGroup<unknown>>,
  shards: Pick<ShardService, "delayCause">,
): readonly Finding[] {
  const found: Finding[] = [];
  for (const { id, lagging } of groups) {
    if (id === SYSTEM_GROUP) continue;
    const shard = shardOfGroup(id);
    const noteCopy = (node: NodeId, state: string): number =>
      found.push({ kind: "catching-up", text: `the copy of shard ${shard} on ${node} ${state}` });
    for (const [node, catchUp] of lagging.catchUps)
      if (catchUp.ageMs >= AGE_MS_MIN) noteCopy(node, progressOf(catchUp));
    for (const node of lagging.abandoned)
      noteCopy(node, "was given up because it is slower than the writes, and is tried again");
    const cause = shards.delayCause(shard);
    if (cause !== null)
      found.push({
        kind: "writes-slowed",
        text: `writes to shard ${shard} are slowed until ${AWAITED[cause]}`,
      });
  }
  return found;
}

function progressOf({ phase, sentBytes, snapshotBytes, backlogBytes }: CatchUp): string {
  const mib = (bytes: number): number => Math.ceil(bytes / MEBIBYTE);
  const behind = `is ${mib(backlogBytes)} MiB of writes behind`;
  if (phase !== "snapshot") return behind;
  return `has received ${mib(sentBytes)} of about ${mib(Math.max(sentBytes, snapshotBytes))} MiB, and ${behind}`;
}

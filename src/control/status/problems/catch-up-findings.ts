/** Describes the replicas that catch up with the shards that a node leads, and the shards whose writers wait for a copy. */

import type { CatchUp } from "../../../consensus/host/catch-up/catch-up.ts";
import type { RaftGroup } from "../../../consensus/host/raft-group.ts";
import { SYSTEM_GROUP, shardOfGroup } from "../../../foundation/base/ids.ts";
import type { Finding } from "../../../servers/admin/problems.ts";

/** A younger catch-up is not listed, so that the moves of small shards do not flicker through the status. */
const AGE_MS_MIN = 2_000;
const MEBIBYTE = 1_024 ** 2;

export function catchUpFindings(groups: Iterable<RaftGroup<unknown>>): readonly Finding[] {
  const found: Finding[] = [];
  for (const { id, lagging, pacer } of groups) {
    if (pacer.isIdle || id === SYSTEM_GROUP) continue;
    const shard = `shard ${shardOfGroup(id)}`;
    for (const [node, catchUp] of lagging.catchUps)
      if (catchUp.ageMs >= AGE_MS_MIN)
        found.push({ kind: "catching-up", text: `the copy of ${shard} on ${node} ${progressOf(catchUp)}` });
    if (pacer.isSlowing)
      found.push({
        kind: "writes-slowed",
        text: `writes to ${shard} are slowed until its copy has caught up`,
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

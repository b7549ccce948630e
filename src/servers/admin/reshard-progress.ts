/** Describes a change of the shard count or replication factor, and detects its completion. The node and the CLI share this code. */
// @public
import type { MergeStatus, ReshardStatus, ReshardTarget, SplitStatus } from "./reshard-api.ts";

export interface ReshardProgress {
  /** `replaced`: another request has set a different target. */
  readonly state: "running" | "paused" | "complete" | "replaced";
  /** A human-readable description of the progress. */
  readonly text: string;
}

/** Describes a target, such as "split into 64 shards". `from`: the present number of shards, if it is known. */
export function reshardText({ shards, replicationFactor }: ReshardTarget, from?: number): string {
  const verb = from === undefined ? "change to" : `${Number(shards) < from ? "merge" : "split"} into`;
  const numbered = `${verb} ${shards} ${shards === 1 ? "shard" : "shards"}`;
  const parts = [
    ...(shards === undefined ? [] : [shards === "auto" ? "split and merge shards automatically" : numbered]),
    ...(replicationFactor === undefined ? [] : [`change the replication factor to ${replicationFactor}`]),
  ];
  return parts.join(" and ");
}

/** Returns the progress towards a target. `status` must come from a map that contains the change. `from` is the earlier shard count. */
export function reshardProgress(
  { shards, replicationFactor }: ReshardTarget,
  status: ReshardStatus,
  from = 0,
): ReshardProgress {
  const { shardCount, split, merge, shardsDone, eligibleMembers, paused } = status;
  if (replicationFactor !== undefined && replicationFactor !== status.replicationFactor)
    return {
      state: "replaced",
      text: `another request has changed the replication factor to ${status.replicationFactor}`,
    };
  const target = (merge ?? split)?.target ?? shardCount;
  const isMerge = typeof shards === "number" && shards < from;
  if (typeof shards === "number" && (isMerge ? target > shards : target < shards))
    return {
      state: "replaced",
      text: `another request has limited the ${isMerge ? "merge" : "split"} to ${target} shards`,
    };
  if (typeof shards === "number" && merge !== undefined && (shardCount > shards || !isMerge))
    return { state: merge.phase === "paused" ? "paused" : "running", text: mergeText(shardCount, merge) };
  // A later request may split further.
  if (
    typeof shards === "number" &&
    split !== null &&
    (isMerge
      ? shardCount > shards
      : shardCount < shards || (shardCount === shards && split.phase === "splitting"))
  )
    return { state: split.phase === "paused" ? "paused" : "running", text: splitText(shardCount, split) };
  const done = `${shardsDone} of ${shardCount} ${shardCount === 1 ? "shard" : "shards"} done`;
  if (replicationFactor === undefined || shardsDone === shardCount) return { state: "complete", text: done };
  if (paused) return { state: "paused", text: `${done}; rebalancing is paused` };
  const missing = replicationFactor - eligibleMembers;
  const waiting = missing > 0 ? `; waiting for ${missing} more ${missing === 1 ? "member" : "members"}` : "";
  return { state: "running", text: done + waiting };
}

export function splitText(shardCount: number, { target, phase, shardsReady }: SplitStatus): string {
  const reached = `${shardCount} of ${target} shards`;
  if (phase === "dividing") return `${reached}; ${shardsReady} have divided their keys`;
  if (phase === "splitting") return `${reached}; ${shardsReady} are serving`;
  return `${reached}; the split is paused`;
}

export function mergeText(
  shardCount: number,
  { target, phase, shardsReady, waitingFor }: MergeStatus,
): string {
  const reached = `${shardCount} shards, on the way to ${target}`;
  if (phase === "copying") return `${reached}; ${shardsReady / 2} of ${shardCount / 2} are copied`;
  if (phase === "merging") return `${reached}; ${shardsReady / 2} of ${shardCount / 2} pairs have merged`;
  return `${reached}; ${phase === "paused" ? "the merge is paused" : `waiting because ${waitingFor.join("; ")}`}`;
}

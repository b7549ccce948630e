/** How a change of the shards or of the replication factor is named, and when it is complete. The node and the CLI share it. */
import type { ReshardStatus, ReshardTarget, SplitStatus } from "./reshard-api.ts";

export interface ReshardProgress {
  /** `replaced`: another request has set a different target. */
  readonly state: "running" | "paused" | "complete" | "replaced";
  /** For people. */
  readonly text: string;
}

/** Such as "split into 64 shards". */
export function reshardText({ shards, replicationFactor }: ReshardTarget): string {
  const parts = [
    ...(shards === undefined
      ? []
      : [shards === "auto" ? "split shards automatically" : `split into ${shards} shards`]),
    ...(replicationFactor === undefined ? [] : [`change the replication factor to ${replicationFactor}`]),
  ];
  return parts.join(" and ");
}

/** `status` must be of a map that has the change. */
export function reshardProgress(
  { shards, replicationFactor }: ReshardTarget,
  status: ReshardStatus,
): ReshardProgress {
  const { shardCount, split, shardsDone, eligibleMembers, paused } = status;
  if (replicationFactor !== undefined && replicationFactor !== status.replicationFactor)
    return {
      state: "replaced",
      text: `another request has changed the replication factor to ${status.replicationFactor}`,
    };
  if (typeof shards === "number" && (split?.target ?? shardCount) < shards)
    return {
      state: "replaced",
      text: `another request has limited the split to ${split?.target ?? shardCount} shards`,
    };
  // A later request may split further.
  if (
    typeof shards === "number" &&
    split !== null &&
    (shardCount < shards || (shardCount === shards && split.phase !== "dividing" && split.phase !== "paused"))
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
  return phase === "paused"
    ? `${reached}; the split is paused`
    : `${reached}; waiting for clients of release 0.2.0 to follow`;
}

/** The texts of `crema reshard`: a plan, the present state, and the result. */

import type { ReplicaAmount, ReshardPlan, ReshardStatus, ReshardTarget } from "../../src/index.ts";
import { mergeText, splitText } from "../../src/servers/admin/reshard-progress.ts";
import { bytesText } from "../backup/transfer-view.ts";
import { counted } from "../sim/figures.ts";

const AUTOMATIC = "Shards split and merge automatically, until 'crema reshard --shards' is given a number.";

export function planLines(target: ReshardTarget, plan: ReshardPlan): readonly string[] {
  const { from, to, add, remove, paused } = plan;
  const amount = ({ replicas, bytes }: ReplicaAmount) =>
    `${counted(replicas, "replica")} (${bytesText(bytes)})`;
  const factors = `${from.replicationFactor} to ${to.replicationFactor}`;
  const shards = `Shards ${from.shards} to ${target.shards === "auto" ? "auto" : to.shards}`;
  const change =
    target.shards === undefined
      ? `Replication factor ${factors}`
      : `${shards}${target.replicationFactor === undefined ? "" : `, replication factor ${factors}`}`;
  const lines = [`${change}: add ${amount(add)}, remove ${amount(remove)}.`];
  if (target.shards !== undefined && to.shards > from.shards)
    lines.push("A split copies no data; rebalancing then spreads the new shards.");
  if (target.shards !== undefined && to.shards < from.shards)
    lines.push("Each halving copies half of the data, which takes half as much memory again until it ends.");
  if (to.replicationFactor < Math.min(3, from.replicationFactor))
    lines.push("With fewer than 3 replicas, the failure of one node can stop shards or lose data.");
  if (paused) lines.push("Rebalancing is paused: the replicas change after 'crema rebalance resume'.");
  return lines;
}

export function stateLines(status: ReshardStatus): readonly string[] {
  const { shardCount, replicationFactor, shardsDone, eligibleMembers, split, merge } = status;
  const lines = [`${counted(shardCount, "shard")}, replication factor ${replicationFactor}.`];
  if (status.autoShards) lines.push(AUTOMATIC);
  if (split !== null) lines.push(`Split: ${splitText(shardCount, split)}.`);
  if (merge !== undefined) lines.push(`Merge: ${mergeText(shardCount, merge)}.`);
  if ((merge ?? split)?.phase === "paused") lines.push("'crema reshard --resume' continues it.");
  if (eligibleMembers < replicationFactor)
    lines.push(`Only ${counted(eligibleMembers, "machine")} can hold replicas.`);
  else if (split === null && merge === undefined && shardsDone < shardCount)
    lines.push(`${shardsDone} of them have their planned replicas; see 'crema rebalance status'.`);
  return lines;
}

export function resultLines(target: ReshardTarget, status: ReshardStatus): readonly string[] {
  return [
    ...(target.shards === undefined ? [] : [`The cluster has ${counted(status.shardCount, "shard")}.`]),
    ...(target.shards === "auto" ? [AUTOMATIC] : []),
    ...(target.replicationFactor === undefined
      ? []
      : [`Every shard has ${counted(status.replicationFactor, "replica")}.`]),
  ];
}

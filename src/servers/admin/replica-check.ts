/** The report of a comparison of replicas, as `POST /admin/check-replicas` returns it. */
// @public
import type { NodeId, ShardId } from "../../foundation/base/ids.ts";

/**
 * The outcomes of a comparison, the worst first.
 *
 * - `no-majority`: replicas differ, and no majority agrees. Nothing was discarded.
 * - `differs`: replicas differed from an agreeing majority, and were told to discard their state.
 * - `incomplete`: no difference was found, but not all replicas were compared.
 * - `equal`: all replicas hold the same state.
 * - `unreplicated`: there is only one replica.
 */
export const CHECK_OUTCOMES = ["no-majority", "differs", "incomplete", "equal", "unreplicated"] as const;

export type CheckOutcome = (typeof CHECK_OUTCOMES)[number];

export interface CheckedReplica {
  readonly nodeId: NodeId;
  /** 16 hexadecimal digits, or `unreadable`. null if the replica gave none. */
  readonly digest: string | null;
  /** The time that the node spent on the digest. */
  readonly workMs: number;
}

export interface CheckedShard {
  readonly shard: ShardId;
  readonly outcome: CheckOutcome;
  /** The log index at which the states were compared, or 0 if they were not. */
  readonly index: number;
  readonly replicas: readonly CheckedReplica[];
  /** The replicas that differed from an agreeing majority. */
  readonly differing: readonly NodeId[];
  /** Whether a second comparison has found those replicas equal to the majority. */
  readonly isRepaired: boolean;
  /** Why not all replicas were compared, or null. */
  readonly obstacle: string | null;
}

export interface ReplicaCheckReport {
  readonly id: string;
  /** The worst outcome of any shard, or null while the check runs. */
  readonly outcome: CheckOutcome | null;
  /** The share of the comparisons that is done, from 0 to 1. At 1, a running check waits for repairs. */
  readonly progress: number;
  readonly durationMs: number;
  /** While the check runs, only the shards with the outcome `differs`. */
  readonly shards: readonly CheckedShard[];
}

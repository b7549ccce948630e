/** How a consumer reaches the cluster. A node and a client each provide one. */

import { CremaError, type CremaErrorCode } from "../../../foundation/base/errors.ts";
import type { ClusterId, NodeId, ShardId } from "../../../foundation/base/ids.ts";
import type { Clock } from "../../../foundation/ports/clock.ts";
import type { HashModulo, ShardLayout } from "../../../foundation/sharding/shard-map.ts";
import type { ChangeRequest } from "./protocol.ts";

export interface ChangeSource {
  readonly clock: Clock;
  readonly hashModulo: HashModulo;
  /** Returns the cluster's id and shard layout, or null until a cluster map is known. */
  cluster(): (ShardLayout & { readonly clusterId: ClusterId }) | null;
  /** The clusters that this one descends from by restores. */
  ancestors(): readonly string[];
  /** Returns the last known leader of a shard, which may be outdated. */
  leaderOf(shard: ShardId): NodeId | null;
  replicas(shard: ShardId): readonly NodeId[];
  ask(node: NodeId, request: ChangeRequest, timeoutMs: number): Promise<unknown>;
}

/** `CREMA_CLOSED` and the mismatches come from a node that is stopping, or that another one has replaced at its address. */
const TRANSIENT: ReadonlySet<CremaErrorCode> = new Set([
  "CREMA_BUSY",
  "CREMA_CLOSED",
  "CREMA_CLUSTER_MISMATCH",
  "CREMA_ID_CONFLICT",
  "CREMA_REMOVED",
  "CREMA_TIMEOUT",
  "CREMA_UNREACHABLE",
]);

/** Whether a failed request should be repeated, perhaps at another node. */
export function isTransient(error: unknown): boolean {
  return error instanceof CremaError && (error.retryable || TRANSIENT.has(error.code));
}

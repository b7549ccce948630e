/** How a consumer reaches the cluster. A node and a client each provide one. */

import type { VersionGate } from "../../../foundation/base/cluster-version.ts";
import { CremaError, type CremaErrorCode } from "../../../foundation/base/errors.ts";
import { type ClusterId, type NodeId, type ShardId, shardId } from "../../../foundation/base/ids.ts";
import type { Clock } from "../../../foundation/ports/clock.ts";
import type { HashModulo, ShardLayout } from "../../../foundation/sharding/shard-map.ts";
import type { ChangeRequest } from "./protocol.ts";

export interface ChangeSource {
  readonly clock: Clock;
  readonly version: VersionGate;
  readonly hashModulo: HashModulo;
  /** null until a cluster map is known. */
  cluster(): (ShardLayout & { readonly clusterId: ClusterId }) | null;
  /** The clusters that this one descends from by restores. */
  ancestors(): readonly string[];
  /** A hint. */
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

/** Finds the leaders of shards, from the source's hints, the nodes' responses, or by trying each replica. */
export class ShardRoutes {
  readonly #source: ChangeSource;
  readonly #routes = new Map<ShardId, { node: NodeId | null; hint: NodeId | null; tries: number }>();

  constructor(source: ChangeSource) {
    this.#source = source;
  }

  nodeOf(shard: ShardId): NodeId | null {
    const route = this.#routes.get(shard) ?? { node: null, hint: null, tries: 0 };
    this.#routes.set(shard, route);
    const hint = this.#source.leaderOf(shard);
    if (hint !== route.hint && hint !== null) route.node = hint;
    route.hint = hint;
    if (route.node === null) {
      const replicas = this.replicasOf(shard);
      route.node = replicas[route.tries++ % replicas.length] ?? null;
    }
    return route.node;
  }

  /** A child that the cluster map does not have yet is on the nodes of its parent. */
  replicasOf(shard: ShardId): readonly NodeId[] {
    return this.#source.replicas(shardId(shard % (this.#source.cluster()?.shardCount ?? 1)));
  }

  /** `node` could not serve `shard`, and named `leader` or nobody. */
  refused(shard: ShardId, node: NodeId, leader: NodeId | null): void {
    const route = this.#routes.get(shard);
    if (route?.node === node) route.node = leader === node ? null : leader;
  }
}

/** What a reader of logs has learnt about the replicas of each shard: which one leads, and which ones have fallen behind. */
import type { NodeId, ShardId } from "../../foundation/base/ids.ts";
import type { Clock } from "../../foundation/ports/clock.ts";

/** A replica on which a cursor has stalled is avoided for this long. */
const AVOID_MS = 30_000;
/** A transfer counts as running for this long after its last bytes. */
const TRANSFER_PAUSE_MS = 1_000;

export interface ReplicaHints {
  readonly clock: Pick<Clock, "nowMs">;
  /** Returns the nodes that hold a replica, the likeliest first. */
  replicas(shard: ShardId): readonly NodeId[];
  /** Returns the last known leader. A reader that accepts any replica needs no such hint. */
  leaderOf?(shard: ShardId): NodeId | null;
  /** Returns when a slow frame last advanced on the link to `node`, or undefined without a link. */
  movedAtMs?(node: NodeId): number | undefined;
}

export class ReplicaRoutes {
  readonly #hints: ReplicaHints;
  readonly #routes = new Map<ShardId, { node: NodeId | null; hint: NodeId | null; tries: number }>();
  /** By shard and node, the time until which a replica is avoided. */
  readonly #stalled = new Map<ShardId, Map<NodeId, number>>();

  constructor(hints: ReplicaHints) {
    this.#hints = hints;
  }

  replicasOf(shard: ShardId): readonly NodeId[] {
    return this.#hints.replicas(shard);
  }

  /** Returns the likely leader of `shard`: from a new hint, from the last redirection, or else each replica in turn. */
  leaderOf(shard: ShardId): NodeId | null {
    const route = this.#routes.get(shard) ?? { node: null, hint: null, tries: 0 };
    this.#routes.set(shard, route);
    const hint = this.#hints.leaderOf?.(shard) ?? null;
    if (hint !== route.hint && hint !== null) route.node = hint;
    route.hint = hint;
    if (route.node === null) {
      const replicas = this.replicasOf(shard);
      route.node = replicas[route.tries++ % replicas.length] ?? null;
    }
    return route.node;
  }

  /** Records that `node` could not serve `shard` as its leader. `leader` is the node to ask instead, if one is known. */
  refused(shard: ShardId, node: NodeId, leader: NodeId | null): void {
    const route = this.#routes.get(shard);
    if (route?.node === node) route.node = leader === node ? null : leader;
  }

  /** Records that `node` has not delivered a confirmed head. */
  stalled(shard: ShardId, node: NodeId): void {
    const nowMs = this.#hints.clock.nowMs();
    const others = [...(this.#stalled.get(shard) ?? [])].filter(([, untilMs]) => untilMs > nowMs);
    this.#stalled.set(shard, new Map(others).set(node, nowMs + AVOID_MS));
  }

  /** Whether a slow frame is crossing the link to `node`. Asking another replica would only begin that transfer again. */
  isTransferring(node: NodeId): boolean {
    const movedAtMs = this.#hints.movedAtMs?.(node) ?? Number.NEGATIVE_INFINITY;
    return this.#hints.clock.nowMs() - movedAtMs < TRANSFER_PAUSE_MS;
  }

  hasStalled(shard: ShardId, node: NodeId): boolean {
    const untilMs = this.#stalled.get(shard)?.get(node);
    return untilMs !== undefined && untilMs > this.#hints.clock.nowMs();
  }
}

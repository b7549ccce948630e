/** Executes the merge that the cluster map announces on the replicas of this node. */

import type { ClusterMap } from "../../fleet/cluster/cluster-map.ts";
import { ruleStateOf } from "../../fleet/cluster/settings/rule-state.ts";
import { settledHalvings } from "../../fleet/cluster/split-commands.ts";
import type { Member } from "../../fleet/member/member.ts";
import { type ShardId, shardId, shardOfGroup } from "../../foundation/base/ids.ts";
import type { CacheMachine } from "../../storage/shard/cache-machine.ts";
import type { DiscardCopyOp, MergeOp } from "../../storage/shard/merge/merge-ops.ts";
import type { ShardPlacement } from "../../storage/shard/placement/shard-placement.ts";
import type { ChangeServer } from "../../streams/changes/stream/change-server.ts";
import { ChildSender, type PairMerge, type SendingNode } from "./child-sender.ts";

/**
 * A consumer of the change stream counts as gone after this time without a request. A live consumer polls each of its shards more
 * often.
 */
const CONSUMER_SILENCE_MS = 4_000;
/**
 * A retired child is kept this long for consumers that have not read its last changes; they need a snapshot afterwards. A
 * consumer that applies backpressure to writers is waited for without a limit.
 */
const CONSUMER_WAIT_MS = 60_000;

export interface MergingNode extends Member, SendingNode {
  readonly changeServer: Pick<ChangeServer, "backlogOf" | "consumersOf" | "memory">;
}

export class ReplicaMerges {
  readonly #node: MergingNode;
  readonly #senders = new Map<ShardId, ChildSender>();
  /** Shards with an operation in flight. */
  readonly #proposed = new Set<ShardId>();
  /** The merged shards for which a background step is queued that combines the keys of parent and child. */
  readonly #uniting = new Set<ShardId>();
  /** When the map began the present halving, on the monotonic clock. */
  #halvingSinceMs: number | null = null;

  constructor(node: MergingNode) {
    this.#node = node;
  }

  /** How long the map has routed requests to the parents; 0 unless shards are halving. */
  get halvingMs(): number {
    return this.#halvingSinceMs === null ? 0 : this.#node.clock.nowMs() - this.#halvingSinceMs;
  }

  /** Whether an operation is in flight. */
  get isBusy(): boolean {
    return this.#proposed.size > 0;
  }

  /** Proposes the next merge step for each shard that this node leads. */
  reconcile(): void {
    const { control, clock, groups } = this.#node;
    const { map } = control;
    if (map === null) return;
    this.#halvingSinceMs =
      map.split?.mergePhase === "halving" ? (this.#halvingSinceMs ?? clock.nowMs()) : null;
    control.followMerges();
    for (const { id } of [...groups.groups()]) if (id !== 0) this.#advance(map, shardOfGroup(id));
  }

  /** Whether `shard`, which this node leads, is ready for the next step of the merge. */
  isReady(shard: ShardId): boolean {
    const { control, shards, changeServer, clock } = this.#node;
    const { map } = control;
    const cache = shards.machine(shard)?.cache;
    if (map?.split?.mergePhase === undefined || cache === undefined) return false;
    const isChild = 2 * shard >= map.shardCount;
    if (map.split.mergePhase === "copying") return !isChild || this.#senders.get(shard)?.isCopied === true;
    if (!isChild) return cache.merger.state.halvings === map.halvings;
    const consumers = changeServer.consumersOf(shard, clock.nowMs() - CONSUMER_SILENCE_MS);
    return !consumers.some(({ holds }) => this.halvingMs < CONSUMER_WAIT_MS || holds.has(shard));
  }

  #advance(map: ClusterMap, shard: ShardId): void {
    const { shards } = this.#node;
    const cache = shards.machine(shard)?.cache;
    if (cache === undefined) return;
    if (!cache.merger.isUnited) this.#uniteSoon(shard);
    if (shards.group(shard)?.isReadyLeader !== true || shard >= map.shardCount) return;
    const operation = nextOperation(map, shard, cache);
    if (operation !== null) this.#propose(shard, operation);
    if (this.#senders.has(shard) || this.#mergeOf(shard) === null) return;
    const sender = new ChildSender(this.#node, shard, cache, () => this.#mergeOf(shard));
    this.#senders.set(shard, sender);
    sender
      .run()
      .catch((error: unknown) =>
        this.#node.log("error", `copying shard ${shard} to its parent failed: ${String(error)}`),
      )
      .finally(() => this.#senders.delete(shard));
  }

  /** Returns the merge of `child` with its parent. Returns null unless this node leads the child and the map is merging it. */
  #mergeOf(child: ShardId): PairMerge | null {
    const { control, shards } = this.#node;
    const { map } = control;
    if (map?.split?.mergePhase === undefined || shards.group(child)?.isReadyLeader !== true) return null;
    const half = map.shardCount / 2;
    if (child < half || child >= map.shardCount) return null;
    return {
      halvings: settledHalvings(map) + 1,
      mapVersion: map.version,
      placement: placementAt(map, shardId(child - half), map.shardCount),
      merged: placementAt(map, shardId(child - half), half),
      isHalving: map.split.mergePhase === "halving",
    };
  }

  #propose(shard: ShardId, operation: MergeOp | DiscardCopyOp): void {
    const group = this.#node.shards.group(shard);
    if (group === undefined || this.#proposed.has(shard)) return;
    this.#proposed.add(shard);
    // If the proposal is lost, the next call of `reconcile` repeats it.
    const ended = (): void => {
      this.#proposed.delete(shard);
      this.#senders.get(shard)?.wake();
    };
    this.#node.shards.reshard(group, operation, { answered: ended, dropped: ended });
  }

  #uniteSoon(shard: ShardId): void {
    if (this.#uniting.has(shard)) return;
    this.#uniting.add(shard);
    this.#node.background.queue("uniting merged shards", () => {
      this.#uniting.delete(shard);
      if (this.#node.shards.machine(shard)?.cache.merger.unite() === false) this.#uniteSoon(shard);
    });
  }
}

/** Returns the operation that the leader of `shard` must propose next, or null if there is none. */
function nextOperation(
  map: ClusterMap,
  shard: ShardId,
  { merger, splitter }: CacheMachine,
): MergeOp | DiscardCopyOp | null {
  const { state, copyProgress, counters: child } = merger;
  const halvings = settledHalvings(map);
  if (state.pending !== null || state.isRetired) return null;
  if (map.split?.mergePhase === "halving" && 2 * shard >= map.shardCount) {
    const placement = placementAt(map, shard, map.shardCount);
    return { type: "merge", role: "retire", halvings: halvings + 1, placement, child, ticket: 0 };
  }
  if (state.halvings < halvings) {
    // A leader can miss a halving only through a forced recovery. If it has also missed splits, it catches up with those
    // afterwards.
    const own = Math.min(splitter.count || (map.foundingShards ?? map.shardCount), map.shardCount);
    const placement = placementAt(map, shard, shard < own ? own : map.shardCount);
    return { type: "merge", role: "salvage", halvings, placement, child, ticket: 0 };
  }
  const isAbandoned =
    copyProgress !== null && copyProgress.mapVersion <= map.version && map.split?.mergePhase === undefined;
  return isAbandoned ? { type: "discard-copy", ticket: copyProgress.ticket } : null;
}

function placementAt(map: ClusterMap, shard: ShardId, shardCount: number): ShardPlacement {
  const fewest = map.foundingShards ?? map.shardCount;
  const foundingShards = shardCount > fewest ? fewest : undefined;
  return { shard, shardCount, foundingShards, keyHash: map.keyHash, ...ruleStateOf(map.shared) };
}

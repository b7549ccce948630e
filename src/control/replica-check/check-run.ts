/** One check of all shards. It compares them, repeats what a failover, split or merge has disturbed, and confirms the repairs. */
import { holdersIn } from "../../fleet/cluster/holders.ts";
import { servingVersion } from "../../fleet/cluster/split-commands.ts";
import { type NodeId, type ShardId, shardId } from "../../foundation/base/ids.ts";
import {
  CHECK_OUTCOMES,
  type CheckedShard,
  type ReplicaCheckReport,
} from "../../servers/admin/replica-check.ts";
import { type ComparisonDeps, ShardComparisons, uncompared } from "./shard-comparisons.ts";

/** The pauses before the repetitions of disturbed comparisons. Together they outlast an election. */
const RETRY_PAUSES_MS = [250, 1_000, 2_000, 4_000] as const;
/** The check ends after this wait for repairs, which continue without it. */
const REPAIR_WAIT_MS = 600_000;
/** An allowance for the entry and the messages of one comparison. */
const SHARD_OVERHEAD_MS = 0.5;

export class CheckRun {
  readonly id: string;
  readonly #deps: ComparisonDeps;
  readonly #comparisons: ShardComparisons;
  /** The last comparison of each shard, with the layout in which it began. */
  readonly #latest = new Map<ShardId, { readonly layout: string; readonly result: CheckedShard }>();
  /** The comparisons that have quarantined a replica. They stay in the report, whatever follows. */
  readonly #differences = new Map<ShardId, CheckedShard>();
  readonly #progress = new Map<ShardId, number>();
  readonly #createdAtMs: number;
  #final: ReplicaCheckReport | null = null;

  constructor(id: string, deps: ComparisonDeps) {
    this.id = id;
    this.#deps = deps;
    this.#comparisons = new ShardComparisons(deps);
    this.#createdAtMs = deps.node.clock.nowMs();
  }

  get report(): ReplicaCheckReport {
    if (this.#final !== null) return this.#final;
    const shards = this.#shards;
    const progress = shards.reduce((sum, shard) => sum + (this.#progress.get(shard) ?? 0), 0) / shards.length;
    const durationMs = Math.round(this.#deps.node.clock.nowMs() - this.#createdAtMs);
    return { id: this.id, outcome: null, progress, durationMs, shards: [...this.#differences.values()] };
  }

  /** The time that the check has cost its busiest node. */
  get costMs(): number {
    return Math.max(0, ...this.#comparisons.workMs.values()) + SHARD_OVERHEAD_MS * this.#shards.length;
  }

  /** Runs the check to its end. If this node stops coordinating, the remaining shards are reported as incomplete. */
  async run(): Promise<ReplicaCheckReport> {
    await this.#compareAll();
    if (this.#differences.size > 0) {
      await this.#awaitRepairs();
      await this.#compareAll();
    }
    const ids = new Set([...this.#shards, ...this.#differences.keys()]);
    const shards = [...ids].map((shard) => this.#resultOf(shard));
    const outcome =
      CHECK_OUTCOMES.find((worst) => shards.some((each) => each.outcome === worst)) ?? "incomplete";
    this.#final = { ...this.report, outcome, progress: 1, shards };
    return this.#final;
  }

  get #shards(): readonly ShardId[] {
    return Array.from({ length: this.#deps.node.control.map?.shardCount ?? 1 }, (_, shard) => shardId(shard));
  }

  /** Changes when keys move between shards, because those keys may have escaped both comparisons. */
  get #layout(): string {
    const { map } = this.#deps.node.control;
    return map === null ? "" : `${map.shardCount}/${servingVersion(map)}`;
  }

  async #compareAll(): Promise<void> {
    const { node, isWanted } = this.#deps;
    await this.#compareOpen();
    for (const pauseMs of RETRY_PAUSES_MS) {
      if (!isWanted() || !this.#shards.some((shard) => this.#isOpen(shard))) return;
      await node.waitFor(() => !isWanted(), pauseMs);
      await this.#compareOpen();
    }
  }

  /** Compares so many shards at once that a node computes about one digest at a time. */
  async #compareOpen(): Promise<void> {
    const { node, isWanted } = this.#deps;
    const { map } = node.control;
    const open = this.#shards.filter((shard) => this.#isOpen(shard));
    const compareNext = async (): Promise<void> => {
      for (let shard = open.shift(); shard !== undefined && isWanted(); shard = open.shift())
        await this.#compare(shard);
    };
    const length = Math.max(1, Math.floor(holdersIn(map).length / (map?.replicationFactor ?? 1)));
    await Promise.all(Array.from({ length }, compareNext));
  }

  async #compare(shard: ShardId): Promise<void> {
    const layout = this.#layout;
    const result = await this.#comparisons.compare(shard, (share) => this.#progress.set(shard, share));
    this.#progress.set(shard, result.outcome === "incomplete" ? 0 : 1);
    this.#latest.set(shard, { layout, result });
    if (result.outcome === "differs") this.#differences.set(shard, result);
  }

  /** Whether a further comparison of `shard` could tell more. */
  #isOpen(shard: ShardId): boolean {
    const latest = this.#latest.get(shard);
    if (latest?.layout !== this.#layout) return true;
    const { outcome, replicas } = latest.result;
    if (outcome === "differs" || outcome === "unreplicated") return false;
    const { stalled } = this.#comparisons;
    return (
      replicas.length === 0 || replicas.some(({ nodeId, digest }) => digest === null && !stalled.has(nodeId))
    );
  }

  async #awaitRepairs(): Promise<void> {
    const { clock, control } = this.#deps.node;
    const deadlineMs = clock.nowMs() + REPAIR_WAIT_MS;
    for (const { shard, differing } of this.#differences.values()) {
      const isAwaited = (member: NodeId): boolean =>
        clock.nowMs() < deadlineMs && control.map?.shards[shard]?.wanted.includes(member) === true;
      for (const member of differing)
        await this.#comparisons.awaitRebuild(shard, member, () => isAwaited(member));
      this.#latest.delete(shard);
    }
  }

  #resultOf(shard: ShardId): CheckedShard {
    const { layout, result = uncompared(shard, "the check was interrupted") } = this.#latest.get(shard) ?? {};
    const difference = this.#differences.get(shard);
    if (result.outcome === "no-majority" || result.outcome === "differs") return result;
    if (difference !== undefined) {
      const compared = result.replicas.flatMap(({ nodeId, digest }) => (digest === null ? [] : nodeId));
      const isConfirmed =
        compared.length > difference.differing.length &&
        difference.differing.every((member) => compared.includes(member));
      return {
        ...difference,
        isRepaired: result.outcome === "equal" || isConfirmed,
        obstacle: result.obstacle,
      };
    }
    return result.outcome === "equal" && layout !== this.#layout
      ? uncompared(shard, "the shard was split or merged during the check")
      : result;
  }
}

/**
 * How full each node of a plan is, and how full it should be. Moves for balance stop at a lower fill than the one at which a node
 * sheds replicas, so that changing sizes do not move them back and forth.
 */
import type { PlacementMember } from "./placement-member.ts";
import type { Quota } from "./quotas.ts";
import type { NodeIndex, ReplicaTable } from "./replica-table.ts";
import {
  addUsage,
  type FleetSizes,
  fillOf,
  type MachineCapacity,
  NO_USAGE,
  scaleUsage,
  type Usage,
} from "./usage.ts";

/** Moves fill a machine to this share of its limit. The rest is for the writes that arrive meanwhile. */
export const FILL_MAX = 0.9;
/** A fuller machine evicts keys or refuses writes, or is about to. */
export const FULL = 0.95;
/** The factor from a node's share of the data to its fair fill, and again from there to an overload. */
export const TOLERANCE = 1.1;
/** A difference below this share of a limit is not worth a move. */
const NEGLIGIBLE = 0.03;

/** The memory of the nodes of a table. It starts with the table's replicas, and changes only by {@link add} and {@link free}. */
export class NodeFills {
  readonly nodes: readonly NodeIndex[];
  /** All shards. */
  readonly largestFirst: readonly number[];
  /** undefined: the node has not reported, and has room for no data. */
  readonly capacities: readonly (MachineCapacity | undefined)[];
  readonly #sizes: readonly Usage[];
  readonly #meanSize: Usage;
  readonly #fair: readonly number[];
  readonly #used: Usage[];

  /** `members` are the nodes of `table`, by index. */
  constructor(
    table: ReplicaTable,
    members: readonly PlacementMember[],
    quotas: readonly Quota[],
    sizes: FleetSizes,
  ) {
    this.#sizes = sizes.shards;
    this.nodes = members.map((_, node) => node);
    this.largestFirst = [...Array(table.shards).keys()].sort(
      (left, right) => this.bytesOf(right) - this.bytesOf(left),
    );
    this.capacities = members.map(({ id }) => sizes.machines.get(id));
    this.#meanSize = scaleUsage(this.#sum(NO_USAGE, this.largestFirst), 1 / table.shards);
    this.#fair = quotas.map(({ high }, node) =>
      Math.min(FILL_MAX, this.ofAverageShards(node, high) * TOLERANCE + NEGLIGIBLE),
    );
    this.#used = this.capacities.map((capacity, node) => this.#sum(capacity?.reserved, table.shardsOf(node)));
  }

  bytesOf(shard: number): number {
    return this.#sizes[shard]?.bytes ?? 0;
  }

  /** What `node` would use with the `added` shards. */
  usageOf(node: NodeIndex, added: Iterable<number>): Usage {
    return this.#sum(this.#used[node], added);
  }

  /** The share of its limit that `node` would use with the `added` shards. */
  of(node: NodeIndex, added: Iterable<number> = []): number {
    return fillOf(this.usageOf(node, added), this.capacities[node]?.limit);
  }

  /** The fill of `node` if it gave up `shard`. */
  without(node: NodeIndex, shard: number): number {
    return fillOf(this.#usageWithout(node, shard), this.capacities[node]?.limit);
  }

  /** The fill of `node` if it held exactly `shards`. */
  holding(node: NodeIndex, shards: Iterable<number>): number {
    const capacity = this.capacities[node];
    return fillOf(this.#sum(capacity?.reserved, shards), capacity?.limit);
  }

  /** The fill of `node` if it held `count` shards of average size. */
  ofAverageShards(node: NodeIndex, count: number): number {
    const capacity = this.capacities[node];
    return fillOf(addUsage(scaleUsage(this.#meanSize, count), capacity?.reserved), capacity?.limit);
  }

  /** A strict order by capacity, and among equals by index. */
  isLarger(node: NodeIndex, other: NodeIndex): boolean {
    const perShard = (at: NodeIndex): number => fillOf(this.#meanSize, this.capacities[at]?.limit);
    return (perShard(other) - perShard(node) || other - node) > 0;
  }

  /** `fill` in relation to what is fair for `node`: at most 1 if it is fair. Lack of memory ranks above any imbalance. */
  pressure(node: NodeIndex, fill = this.of(node)): number {
    return fill / (fill > FILL_MAX ? NEGLIGIBLE / TOLERANCE : (this.#fair[node] ?? FILL_MAX));
  }

  /** Whether `node` should shed replicas at `fill`. */
  isOverloaded(node: NodeIndex, fill = this.of(node)): boolean {
    return (
      this.capacities[node] !== undefined &&
      fill > Math.min(FULL, (this.#fair[node] ?? FILL_MAX) * TOLERANCE + NEGLIGIBLE)
    );
  }

  add(node: NodeIndex, shard: number): void {
    this.#used[node] = this.usageOf(node, [shard]);
  }

  free(node: NodeIndex, shard: number): void {
    this.#used[node] = this.#usageWithout(node, shard);
  }

  #usageWithout(node: NodeIndex, shard: number): Usage {
    return addUsage(scaleUsage(this.#sizes[shard] ?? NO_USAGE, -1), this.#used[node]);
  }

  #sum(base: Usage | undefined, shards: Iterable<number>): Usage {
    let sum = base ?? NO_USAGE;
    for (const shard of shards) sum = addUsage(sum, this.#sizes[shard]);
    return sum;
  }
}

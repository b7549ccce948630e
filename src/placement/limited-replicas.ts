/**
 * The steps of a plan when the ideal placement does not fit into memory. They start from the current replicas and go as far as the
 * limits allow: missing copies first, then zones, then balance. Memory that a move will free is not counted, so the moves can run
 * in any order. The next plan uses it. @see docs/decisions/0064-drains-and-memory.md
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
  SIMILAR_RATIO,
  type Usage,
} from "./usage.ts";

/** Moves fill a machine to this share of its limit. The rest is for the writes that arrive meanwhile. */
const FILL_MAX = 0.9;

/** Changes a table of the current replicas within the limits of its nodes. */
export class LimitedReplicas {
  /** Shards that get a missing copy on a node without room for it. */
  readonly overfilling = new Set<number>();
  readonly #table: ReplicaTable;
  readonly #nodes: readonly NodeIndex[];
  readonly #quotas: readonly Quota[];
  readonly #sizes: readonly Usage[];
  readonly #capacities: readonly (MachineCapacity | undefined)[];
  readonly #used: Usage[];
  readonly #receivers = new Set<NodeIndex>();

  /** `members` are the nodes of `table`, by index. */
  constructor(
    table: ReplicaTable,
    members: readonly PlacementMember[],
    quotas: readonly Quota[],
    sizes: FleetSizes,
  ) {
    this.#table = table;
    this.#nodes = members.map((_, node) => node);
    this.#quotas = quotas;
    this.#sizes = sizes.shards;
    this.#capacities = members.map(({ id }) => sizes.machines.get(id));
    this.#used = this.#capacities.map((capacity, node) =>
      this.#sum(capacity?.reserved ?? NO_USAGE, table.shardsOf(node)),
    );
  }

  /**
   * Whether every node has room for the replicas that `ideal` adds to it. Where memory is tight, no node may both gain and lose
   * replicas: such a chain of moves could stop fitting half-way, be undone by {@link plan}, and begin again.
   */
  hasRoomFor(ideal: ReplicaTable): boolean {
    let hasChain = false;
    for (const node of this.#nodes) {
      const added = [...ideal.shardsOf(node)].filter((shard) => !this.#table.holds(node, shard));
      if (added.length === 0) continue;
      if (this.#fillWith(node, added) > FILL_MAX) return false;
      hasChain ||= ideal.countOf(node) < this.#table.countOf(node) + added.length;
    }
    return !hasChain || !this.#isTight();
  }

  /** Whether some node could not hold its current or planned number of the largest shards, and one more in transit. */
  #isTight(): boolean {
    const largestFirst = this.#largestFirst();
    return this.#capacities.some((capacity, node) => {
      const shards = largestFirst.slice(
        0,
        Math.max(this.#quotas[node]?.high ?? 0, this.#table.countOf(node)) + 1,
      );
      return (
        capacity !== undefined && fillOf(this.#sum(capacity.reserved, shards), capacity.limit) > FILL_MAX
      );
    });
  }

  #largestFirst(): readonly number[] {
    const bytesOf = (shard: number): number => this.#sizes[shard]?.bytes ?? 0;
    return [...Array(this.#table.shards).keys()].sort((left, right) => bytesOf(right) - bytesOf(left));
  }

  /** Aims at `target` replicas of each shard. `former`: how many each has now, dead and draining ones included. */
  plan(target: number, former: readonly number[]): void {
    const table = this.#table;
    const largestFirst = this.#largestFirst();
    for (const shard of largestFirst)
      while (table.nodesOf(shard).length > target) table.remove(shard, this.#mostCrowded(shard));
    for (let copies = 0; copies < target; copies++)
      for (const shard of largestFirst)
        if (table.nodesOf(shard).length === copies) this.#addCopy(shard, copies < (former[shard] ?? 0));
    for (const shard of largestFirst) this.#spreadOverZones(shard);
    for (const shard of largestFirst) this.#balance(shard);
  }

  #addCopy(shard: number, isReplacement: boolean): void {
    const free = this.#nodes.filter((node) => !this.#table.holds(node, shard));
    const fill = (node: NodeIndex): number => this.#fillWith(node, [shard]);
    const mayFill = (node: NodeIndex): boolean => this.#mayFill(node, shard, isReplacement);
    const fitting = free.filter((node) => fill(node) <= FILL_MAX || (fill(node) <= 1 && mayFill(node)));
    // The fill is at most 1, so the zone decides first.
    const node =
      lowest(fitting, (at) => 2 * this.#table.inZoneOf(at, shard) + fill(at)) ??
      lowest(free.filter(mayFill), fill);
    if (node === undefined) return;
    if (fitting.length === 0) this.overfilling.add(shard);
    this.#add(shard, node);
  }

  /**
   * Whether a missing copy justifies filling `node` to its limit and beyond. A cache is always full, and must still be repaired. But
   * a node that is smaller than the shard's other nodes would impose its limit on them, and none may run out of memory.
   */
  #mayFill(node: NodeIndex, shard: number, isReplacement: boolean): boolean {
    const holders = this.#table.nodesOf(shard);
    const capacity = this.#capacities[node];
    const { bytes } = this.#sum(this.#used[node] ?? NO_USAGE, [shard]);
    if (holders.length === 0) return true;
    if (capacity === undefined || bytes > capacity.fatalBytes) return false;
    const isAsLarge = (holder: NodeIndex, ratio: number): boolean => {
      const other = this.#capacities[holder]?.limit;
      const { limit } = capacity;
      return (
        other !== undefined && limit.bytes >= other.bytes * ratio && limit.entries >= other.entries * ratio
      );
    };
    return isReplacement
      ? holders.some((holder) => isAsLarge(holder, SIMILAR_RATIO))
      : holders.every((holder) => isAsLarge(holder, 1));
  }

  #spreadOverZones(shard: number): void {
    const table = this.#table;
    while (table.isCrowded(shard)) {
      if (!this.#move(shard, this.#mostCrowded(shard), (to) => table.allows(shard, to))) return;
    }
  }

  /** A difference of one is tolerated: it may be a step towards the ideal placement, which must not be undone. */
  #balance(shard: number): void {
    const table = this.#table;
    const fullestFirst = [...table.nodesOf(shard)].sort(
      (left, right) => this.#surplus(right) - this.#surplus(left),
    );
    for (const from of fullestFirst) {
      // Its surplus may rest on moves that have not begun.
      if (this.#receivers.has(from)) continue;
      const keepsZones = (to: NodeIndex): boolean =>
        table.zoneOf[to] === table.zoneOf[from] ||
        this.#table.inZoneOf(to, shard) < this.#table.inZoneOf(from, shard);
      this.#move(shard, from, (to) => this.#surplus(from) - this.#surplus(to) >= 2 && keepsZones(to));
    }
  }

  /** Moves a replica to the least loaded node that suits and has room. Returns false if there is none. */
  #move(shard: number, from: NodeIndex, suits: (node: NodeIndex) => boolean): boolean {
    const candidates = this.#nodes.filter(
      (node) => suits(node) && !this.#table.holds(node, shard) && this.#fillWith(node, [shard]) <= FILL_MAX,
    );
    const to = lowest(candidates, (node) => this.#surplus(node));
    if (to === undefined) return false;
    this.#table.remove(shard, from);
    this.#add(shard, to);
    return true;
  }

  #add(shard: number, node: NodeIndex): void {
    this.#table.adopt(shard, node);
    this.#receivers.add(node);
    this.#used[node] = this.#sum(this.#used[node] ?? NO_USAGE, [shard]);
  }

  /** The most loaded node of `shard` in the zone with most of its replicas. */
  #mostCrowded(shard: number): NodeIndex {
    return this.#table.nodesOf(shard).reduce((most, node) => {
      const more = this.#table.inZoneOf(node, shard) - this.#table.inZoneOf(most, shard);
      return (more || this.#surplus(node) - this.#surplus(most)) >= 0 ? node : most;
    });
  }

  /** Replicas above the quota of `node`; negative below it. */
  #surplus(node: NodeIndex): number {
    const count = this.#table.countOf(node);
    const { low = 0, high = 0 } = this.#quotas[node] ?? {};
    return count - Math.min(high, Math.max(low, count));
  }

  #fillWith(node: NodeIndex, shards: Iterable<number>): number {
    return fillOf(this.#sum(this.#used[node] ?? NO_USAGE, shards), this.#capacities[node]?.limit);
  }

  #sum(base: Usage, shards: Iterable<number>): Usage {
    let sum = base;
    for (const shard of shards) sum = addUsage(sum, this.#sizes[shard]);
    return sum;
  }
}

/** The first of `nodes` with the lowest cost. */
function lowest(nodes: readonly NodeIndex[], costOf: (node: NodeIndex) => number): NodeIndex | undefined {
  const costs = nodes.map(costOf);
  return nodes[costs.indexOf(Math.min(...costs))];
}

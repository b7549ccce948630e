/**
 * The steps of a plan when a placement by numbers of replicas does not suit the sizes. They start from the current replicas and go as
 * far as the limits allow: missing copies first, then zones, numbers, and bytes. Only a missing copy waits for memory that another
 * move frees; the other moves can run in any order. @see docs/decisions/0064-drains-and-memory.md
 */
import { FILL_MAX, FULL, type NodeFills, TOLERANCE } from "./node-fills.ts";
import type { Quota } from "./quotas.ts";
import type { NodeIndex, ReplicaTable } from "./replica-table.ts";
import { SIMILAR_RATIO } from "./usage.ts";

/** Moves off overloaded nodes in one plan. The next plan continues. */
const SIZE_MOVES_MAX = 16;
/** Nodes that a search for room considers. */
const CANDIDATES_MAX = 16;
/** Only a full node sheds a shard below this share of its average one. */
const TINY_SHARE = 0.1;

interface Move {
  readonly shard: number;
  readonly to: NodeIndex;
}

/** Changes a table of the current replicas within the limits of its nodes. */
export class LimitedReplicas {
  /** Shards that get a missing copy on a node without room for it. */
  readonly overfilling = new Set<number>();
  /** Shards that move to make room for a missing copy. No later step changes them. */
  readonly displaced = new Set<number>();
  readonly #table: ReplicaTable;
  readonly #quotas: readonly Quota[];
  readonly #fills: NodeFills;
  readonly #receivers = new Set<NodeIndex>();
  /** Shards with a copy that waits for displaced ones. They are not displaced themselves, so that no moves wait for each other. */
  readonly #waiting = new Set<number>();
  /** By node, the bytes of the last shard for which no room could be made. */
  readonly #noRoomFor = new Map<NodeIndex, number>();

  constructor(table: ReplicaTable, quotas: readonly Quota[], fills: NodeFills) {
    this.#table = table;
    this.#quotas = quotas;
    this.#fills = fills;
  }

  /**
   * Whether `ideal` overloads no node, and gives none more than fits or is fair. Where sizes matter, no node may both gain and lose
   * replicas: such a chain of moves could stop fitting half-way, be undone by {@link plan}, and begin again.
   */
  accepts(ideal: ReplicaTable): boolean {
    const fills = this.#fills;
    let hasChain = false;
    for (const node of fills.nodes) {
      const fill = fills.holding(node, ideal.shardsOf(node));
      if (fills.isOverloaded(node, fill)) return false;
      const added = [...ideal.shardsOf(node)].filter((shard) => !this.#table.holds(node, shard));
      if (added.length === 0) continue;
      if (fills.of(node, added) > FILL_MAX || fills.pressure(node, fill) > 1) return false;
      hasChain ||= ideal.countOf(node) < this.#table.countOf(node) + added.length;
    }
    return !hasChain || !fills.nodes.some((node) => this.#isTight(node));
  }

  /** Whether the largest shards would be unfair to `node`, or leave it no room for one more in transit. */
  #isTight(node: NodeIndex): boolean {
    const fills = this.#fills;
    const { high = 0 } = this.#quotas[node] ?? {};
    const ofLargest = (count: number): number => fills.holding(node, fills.largestFirst.slice(0, count));
    return (
      fills.capacities[node] !== undefined &&
      (fills.pressure(node, ofLargest(high)) > 1 ||
        ofLargest(Math.max(high, this.#table.countOf(node)) + 1) > FILL_MAX)
    );
  }

  /** Aims at `target` replicas of each shard. `former`: how many each has now, dead and draining ones included. */
  plan(target: number, former: readonly number[]): void {
    const table = this.#table;
    const { largestFirst } = this.#fills;
    for (const shard of largestFirst)
      while (table.nodesOf(shard).length > target) table.remove(shard, this.#mostCrowded(shard));
    for (let copies = 0; copies < target; copies++) {
      const lacking = (): readonly number[] =>
        largestFirst.filter((shard) => table.nodesOf(shard).length === copies);
      const isReplacement = (shard: number): boolean => copies < (former[shard] ?? 0);
      for (const shard of lacking()) this.#addFittingCopy(shard, isReplacement(shard));
      for (const shard of lacking().filter(isReplacement)) this.#addCopyByDisplacing(shard, target);
      for (const shard of lacking()) this.#addOverfillingCopy(shard, isReplacement(shard));
    }
    // Other moves could take the room that is being made.
    if (this.displaced.size > 0) return;
    for (const shard of largestFirst) this.#spreadOverZones(shard);
    const surpluses = this.#fills.nodes.map((node) => this.#surplus(node));
    if (Math.max(...surpluses) - Math.min(...surpluses) >= 2)
      for (const shard of largestFirst) this.#balance(shard);
    this.#relieveOverloaded();
  }

  #addFittingCopy(shard: number, isReplacement: boolean): void {
    const fill = (node: NodeIndex): number => this.#fills.of(node, [shard]);
    const fitting = this.#nodesWithout(shard).filter((node) => fill(node) <= 1);
    // The fill is at most 1, so host and zone decide first.
    const cost = (node: NodeIndex): number => 2 * this.#table.crowdingAt(node, shard) + fill(node);
    const node =
      lowest(
        fitting.filter((at) => fill(at) <= FILL_MAX),
        cost,
      ) ??
      lowest(
        fitting.filter((at) => this.#mayFill(at, shard, isReplacement)),
        cost,
      );
    if (node !== undefined) this.#add(shard, node);
  }

  /** The nodes with room may all have `shard` already. They can still take other shards from a node that lacks it. */
  #addCopyByDisplacing(shard: number, target: number): void {
    const bytes = this.#fills.bytesOf(shard);
    for (const node of this.#emptiest(this.#nodesWithout(shard))) {
      // In a full cache every search fails.
      if (bytes * TOLERANCE >= (this.#noRoomFor.get(node) ?? Number.POSITIVE_INFINITY)) continue;
      if (this.#makeRoom(node, shard, target)) {
        this.#waiting.add(shard);
        this.#add(shard, node);
        return;
      }
      this.#noRoomFor.set(node, bytes);
    }
  }

  /** Moves shards that have their `target` of copies away from `node` until `wanted` fits. If it cannot, changes nothing and returns false. */
  #makeRoom(node: NodeIndex, wanted: number, target: number): boolean {
    const table = this.#table;
    const fills = this.#fills;
    // Only towards larger nodes: otherwise two nodes could take turns in making room for one copy.
    const receivers = this.#emptiest(
      fills.nodes.filter((to) => fills.isLarger(to, node) && fills.of(to) < FILL_MAX),
    );
    const moves: Move[] = [];
    if (receivers.length === 0) return false;
    for (const shard of fills.largestFirst) {
      if (fills.of(node, [wanted]) <= FILL_MAX || fills.bytesOf(shard) === 0) break;
      if (!table.holds(node, shard) || table.nodesOf(shard).length < target) continue;
      if (this.displaced.has(shard) || this.#waiting.has(shard)) continue;
      const fitting = receivers.filter((at) => !table.holds(at, shard) && fills.of(at, [shard]) <= FILL_MAX);
      const to = fitting.find((at) => table.keepsSpread(shard, node, at)) ?? fitting[0];
      if (to === undefined) continue;
      fills.free(node, shard);
      fills.add(to, shard);
      moves.push({ shard, to });
    }
    const fits = fills.of(node, [wanted]) <= (this.#mayFill(node, wanted, true) ? 1 : FILL_MAX);
    for (const { shard, to } of moves) {
      if (fits) {
        table.remove(shard, node);
        table.adopt(shard, to);
        this.displaced.add(shard);
      } else {
        fills.free(to, shard);
        fills.add(node, shard);
      }
    }
    return fits;
  }

  #addOverfillingCopy(shard: number, isReplacement: boolean): void {
    const allowed = this.#nodesWithout(shard).filter((node) => this.#mayFill(node, shard, isReplacement));
    const node = lowest(allowed, (at) => this.#fills.of(at, [shard]));
    if (node === undefined) return;
    // While room is being made, the copy waits: the next plan may find more.
    if (this.displaced.size === 0) this.overfilling.add(shard);
    this.#add(shard, node);
  }

  /**
   * Whether a missing copy justifies filling `node` to its limit and beyond. A cache is always full, and must still be repaired. But
   * a node that is smaller than the shard's other nodes would impose its limit on them, and none may run out of memory.
   */
  #mayFill(node: NodeIndex, shard: number, isReplacement: boolean): boolean {
    const holders = this.#table.nodesOf(shard);
    const capacity = this.#fills.capacities[node];
    const { bytes } = this.#fills.usageOf(node, [shard]);
    if (holders.length === 0) return true;
    if (capacity === undefined || bytes > capacity.fatalBytes) return false;
    const isAsLarge = (holder: NodeIndex, ratio: number): boolean => {
      const other = this.#fills.capacities[holder]?.limit;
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
      const isFair = (to: NodeIndex): boolean => this.#fills.pressure(to, this.#fills.of(to, [shard])) <= 1;
      this.#move(
        shard,
        from,
        (to) =>
          this.#surplus(from) - this.#surplus(to) >= 2 && table.keepsSpread(shard, from, to) && isFair(to),
      );
    }
  }

  /** Each move lowers the higher pressure of its two nodes, so the moves come to an end. It is the last step, because it frees memory. */
  #relieveOverloaded(): void {
    const fills = this.#fills;
    const overloaded = fills.nodes.filter((node) => fills.isOverloaded(node));
    const receivers = fills.nodes.filter((node) => !fills.isOverloaded(node) && fills.of(node) < FILL_MAX);
    // The load of a node that gains or loses replicas is judged by the next plan.
    const isUnchanged = (node: NodeIndex): boolean =>
      !this.#receivers.has(node) && fills.holding(node, this.#table.shardsOf(node)) === fills.of(node);
    let moves = 0;
    for (const from of overloaded
      .filter(isUnchanged)
      .sort((left, right) => fills.pressure(right) - fills.pressure(left))) {
      for (; moves < SIZE_MOVES_MAX && fills.isOverloaded(from); moves++) {
        const move = this.#bestRelief(from, receivers);
        if (move === null) break;
        this.#table.remove(move.shard, from);
        fills.free(from, move.shard);
        this.#add(move.shard, move.to);
      }
    }
  }

  #bestRelief(from: NodeIndex, receivers: readonly NodeIndex[]): Move | null {
    const table = this.#table;
    const fills = this.#fills;
    const fill = fills.of(from);
    const gainMin = fill > FULL ? 0 : (TINY_SHARE * fill) / table.countOf(from);
    const pressure = fills.pressure(from);
    let best: Move | null = null;
    let lowestPeak = pressure;
    for (const shard of table.shardsOf(from)) {
      const rest = fills.without(from, shard);
      if (fill - rest <= gainMin || fills.pressure(from, rest) >= lowestPeak) continue;
      for (const to of receivers) {
        if (table.holds(to, shard)) continue;
        const grown = fills.of(to, [shard]);
        if (grown > FILL_MAX || fills.pressure(to, grown) * TOLERANCE > pressure) continue;
        const peak = Math.max(fills.pressure(from, rest), fills.pressure(to, grown));
        if (peak >= lowestPeak || !table.keepsSpread(shard, from, to)) continue;
        best = { shard, to };
        lowestPeak = peak;
      }
    }
    return best;
  }

  /** Moves a replica to the least loaded node that suits and has room. Returns false if there is none. */
  #move(shard: number, from: NodeIndex, suits: (node: NodeIndex) => boolean): boolean {
    const candidates = this.#fills.nodes.filter(
      (node) => suits(node) && !this.#table.holds(node, shard) && this.#fills.of(node, [shard]) <= FILL_MAX,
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
    this.#fills.add(node, shard);
  }

  /** The most loaded node of `shard` on the host or in the zone with most of its replicas. */
  #mostCrowded(shard: number): NodeIndex {
    const crowded = this.#table.crowdedNodes(shard);
    return (crowded.length > 0 ? crowded : this.#table.nodesOf(shard)).reduce((most, node) => {
      const more = this.#table.crowdingAt(node, shard) - this.#table.crowdingAt(most, shard);
      return (more || this.#surplus(node) - this.#surplus(most)) >= 0 ? node : most;
    });
  }

  /** Replicas above the quota of `node`; negative below it. */
  #surplus(node: NodeIndex): number {
    const count = this.#table.countOf(node);
    const { low = 0, high = 0 } = this.#quotas[node] ?? {};
    return count - Math.min(high, Math.max(low, count));
  }

  #nodesWithout(shard: number): readonly NodeIndex[] {
    return this.#fills.nodes.filter((node) => !this.#table.holds(node, shard));
  }

  #emptiest(nodes: readonly NodeIndex[]): readonly NodeIndex[] {
    const filled = nodes.map((node) => ({ node, fill: this.#fills.of(node) }));
    return filled
      .sort((left, right) => left.fill - right.fill)
      .slice(0, CANDIDATES_MAX)
      .map(({ node }) => node);
  }
}

/** The first of `nodes` with the lowest cost. */
function lowest(nodes: readonly NodeIndex[], costOf: (node: NodeIndex) => number): NodeIndex | undefined {
  const costs = nodes.map(costOf);
  return nodes[costs.indexOf(Math.min(...costs))];
}

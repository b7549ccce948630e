/**
 * Places replicas when their sizes matter. The search starts from the current replicas and pursues these goals in order: all copies,
 * spread over hosts and zones, room on every node, a replica that is willing to lead, and even numbers. A step for one goal never
 * worsens an earlier one, so repeated plans come to an end.
 *
 * A missing copy is a lesser harm than evicted keys or refused writes. Only the last copy of a shard, and the copies of a cluster that
 * is at its limits already, may exceed a limit.
 *
 * A replica that moves away takes memory until its move is complete. Moves are therefore planned to fit in any order, except for a
 * copy that waits for the room that {@link LimitedReplicas.displaced} shards free.
 * @see docs/decisions/0064-planner.md
 */
import { evenOut } from "./load-balance.ts";
import type { PlacementMember } from "./placement-member.ts";
import type { Quota } from "./quotas.ts";
import type { NodeIndex, ReplicaTable } from "./replica-table.ts";
import { Replicas } from "./replicas.ts";
import {
  addUsage,
  FILL_MAX,
  type FleetSizes,
  FULL,
  fillOf,
  type MachineCapacity,
  NO_USAGE,
  PARTIAL_REPAIR_FILL,
  SIMILAR_RATIO,
  scaleUsage,
  sizeRatio,
  type Usage,
} from "./usage.ts";

/** Up to this fill, sizes do not influence placement. */
const LOW_FILL = 0.2;
/** Up to this fill, the operator's weights and the preference for willing nodes count more than even fills. */
const PREFERENCE_FILL = 0.7;
/** A move for memory must leave its receiver emptier than its giver was by this factor, so that changing sizes do not undo it. */
const TOLERANCE = 1.1;
/** The most moves off full nodes in one plan. The next plan continues. */
const SIZE_MOVES_MAX = 16;
/** The most searches in one plan for room that other shards can make. They are expensive, and in a full cache they all fail. */
const EXCHANGES_MAX = 4;
/** The most nodes, and the most shards, that a search for room considers. */
const CANDIDATES_MAX = 16;
/** A bound above every result of `ReplicaTable.crowdingAt`. */
const CROWDING_MAX = 100;
/** Only a full node sheds a shard below this share of its average one. */
const TINY_SHARE = 0.1;

/** A node that refuses writes has a fill in this range, because the leaders of its shards stop at slightly different times. */
const REFUSING_FILL = Object.freeze({ min: 0.99, max: 1.05 });

/** Fills that differ by less than this count as equal. */
const FILL_NOISE = 0.005;

/** Whether replicas are replaced because their node has failed, or because it leaves in order. */
export type Departure = "failure" | "leave";

/** Whether a repair may bring `node` to `fill` with a copy of `shard`, which has `copies` without it. */
type Admits = (node: NodeIndex, shard: number, fill: number, copies: number) => boolean;

/** How well all copies would fit into the memory of the nodes, including the copies that the plan leaves out. */
export interface Fit {
  /** The fill of the fullest node. Above 1, that node evicts keys or refuses writes. */
  readonly peak: number;
  /** The data, counted once, that exceeds the limits of the nodes that receive replicas. */
  readonly excess: Usage;
  /** The number of shards with a copy that no node could take, even beyond its limit. */
  readonly lacking: number;
  /** The shard of each copy that the plan leaves out for lack of memory. */
  readonly missing: readonly number[];
}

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
  readonly #members: readonly PlacementMember[];
  readonly #quotas: readonly Quota[];
  readonly #sizes: readonly Usage[];
  /** The capacity of each node. It is undefined if the node has not reported, and that node then has room for no data. */
  readonly #capacities: readonly (MachineCapacity | undefined)[];
  readonly #largestFirst: readonly number[];
  /** The nodes that hold each shard before the plan. */
  readonly #original: readonly (readonly NodeIndex[])[];
  readonly #originalFills: readonly number[];
  readonly #followsWeights: boolean;
  readonly #isCache: boolean;
  readonly #wasFull: boolean;
  /** Caches the results of `#relativeSize`. */
  readonly #relativeSizes: number[] = [];
  /** The nodes that may hold replicas. */
  #nodes: readonly NodeIndex[];
  /** The usage of each node once the plan is carried out, and before any replica has left it. */
  readonly #planned: Usage[];
  readonly #transient: Usage[];
  /** Functions that revert the changes so far, the latest last. */
  readonly #undo: (() => void)[] = [];

  /** `members` are the nodes of `table`, by index. `followsWeights` says that an operator has given them different weights. */
  constructor(
    table: ReplicaTable,
    members: readonly PlacementMember[],
    quotas: readonly Quota[],
    sizes: FleetSizes,
    followsWeights: boolean,
  ) {
    this.#table = table;
    this.#members = members;
    this.#quotas = quotas;
    this.#followsWeights = followsWeights;
    this.#nodes = members.map((_, node) => node);
    this.#sizes = Array.from({ length: table.shards }, (_, shard) => sizes.shards[shard] ?? NO_USAGE);
    this.#capacities = members.map(({ id }) => sizes.machines.get(id));
    this.#largestFirst = [...this.#sizes.keys()].sort(
      (left, right) => this.#bytesOf(right) - this.#bytesOf(left),
    );
    this.#original = this.#sizes.map((_, shard) => [...table.nodesOf(shard)]);
    this.#planned = this.#nodes.map((node) => this.#usageOf(node, table.shardsOf(node)));
    this.#transient = [...this.#planned];
    this.#originalFills = this.#nodes.map((node) => this.fillOf(node));
    this.#isCache = sizes.isCache === true;
    this.#wasFull = sizes.wasFull === true;
  }

  /** Whether every node stays nearly empty on the way to the placement `other`, and all nodes are equally willing to lead. */
  isIndifferentTo(other: ReplicaTable): boolean {
    return this.#nodes.every((node) => {
      const shards = new Set([...this.#table.shardsOf(node), ...other.shardsOf(node)]);
      const fill = fillOf(this.#usageOf(node, shards), this.#capacities[node]?.limit);
      return fill <= LOW_FILL && this.#isWilling(node) === this.#isWilling(0);
    });
  }

  /** Plans `target` replicas of each shard. */
  plan(target: number, departure: Departure): Fit {
    const table = this.#table;
    for (const shard of this.#largestFirst)
      while (table.nodesOf(shard).length > target) this.#remove(shard, this.#mostCrowded(shard));
    const shortfall = this.#repair(target, departure);
    // Other moves could take the room that is being made.
    if (this.displaced.size > 0) return shortfall ?? this.#fit(target);
    for (const shard of this.#largestFirst) this.#spreadOverZones(shard);
    this.#relieve();
    if (this.#nodes.some((node) => !this.#isWilling(node)))
      for (const shard of this.#largestFirst) this.#preferWilling(shard);
    this.#evenOut();
    return shortfall ?? this.#fit(target);
  }

  /** Returns how the data would fit after {@link plan} has replaced the replicas of the `lost` nodes. The table stays as it is. */
  fitWithout(lost: readonly NodeIndex[], replicationFactor: number, departure: Departure): Fit {
    const [nodes, mark] = [this.#nodes, this.#undo.length];
    this.#nodes = nodes.filter((node) => !lost.includes(node));
    for (const node of lost) for (const shard of [...this.#table.shardsOf(node)]) this.#remove(shard, node);
    const target = Math.min(replicationFactor, this.#nodes.length);
    const fit = this.#repair(target, departure) ?? this.#fit(target);
    this.#revertTo(mark);
    this.#nodes = nodes;
    this.overfilling.clear();
    this.displaced.clear();
    return fit;
  }

  /** Returns the share of its limit that `node` uses once the plan is carried out. */
  fillOf(node: NodeIndex): number {
    return fillOf(this.#planned[node] ?? NO_USAGE, this.#capacities[node]?.limit);
  }

  /** Whether `node` has fewer replicas than its quota, and too little memory for that many of average size. */
  lacksRoomForQuota(node: NodeIndex): boolean {
    const low = this.#quotas[node]?.low ?? 0;
    if (this.#table.countOf(node) >= low) return false;
    const share = scaleUsage(this.#sizes.reduce(addUsage), low / this.#sizes.length);
    const capacity = this.#capacities[node];
    return fillOf(addUsage(share, capacity?.reserved), capacity?.limit) > FILL_MAX;
  }

  /** Adds the missing copies that do no harm. Returns how all copies would fit if it has held some back, and otherwise null. */
  #repair(target: number, departure: Departure): Fit | null {
    const mark = this.#undo.length;
    this.#addCopies(
      target,
      (node, shard, fill, copies) => copies === 0 || this.#isHarmless(node, shard, fill, departure),
    );
    const missing = this.#missing(target);
    if (missing.length === 0 || this.#isCache) return null;

    for (const shard of missing) this.#addOverfillingCopy(shard, () => true);
    const fit = this.#fit(target);
    this.#revertTo(mark);
    this.overfilling.clear();
    this.displaced.clear();
    // The next failure stops some shard anyway, so the remaining copies are not worth the memory that writes need.
    const fillMax = this.#partialRepairFill(target);
    this.#addCopies(target, (node, shard, fill, copies) => {
      if (copies !== 1) return copies === 0 || fill <= fillMax;
      // A second copy may make its node about as full as the node of the first.
      const isAsFull = fill * this.#relativeSize(node) <= this.#highestFillOf(shard) + FILL_NOISE;
      return fill <= FILL_MAX || (isAsFull && this.#isHarmless(node, shard, fill, departure));
    });
    return { ...fit, missing: this.#missing(target) };
  }

  /** Whether a copy of `shard` that brings `node` to `fill` costs no keys or writes that the cluster would otherwise keep. */
  #isHarmless(node: NodeIndex, shard: number, fill: number, departure: Departure): boolean {
    if (fill <= FULL) return true;
    const evicts = this.#capacities[node]?.evicts === true;
    if (evicts && (this.#isCache || (departure === "leave" && fill <= 1))) return true;
    const nominalFill = fill * this.#relativeSize(node);
    // A full cluster that has got a new machine is full again once the old one is gone.
    if (this.#wasFull && (evicts ? nominalFill <= 1 : fill < REFUSING_FILL.min)) return true;
    // A slightly smaller machine takes what the others of its type would, as long as it still accepts writes.
    const judgedFill = fill < REFUSING_FILL.min ? nominalFill : fill;
    if (judgedFill <= FULL) return true;
    // The fullest node of a shard limits its growth. Every shard on `node` must keep half of that headroom.
    return [shard, ...this.#table.shardsOf(node)].every((each) => {
      const before = this.#highestFillOf(each);
      if (!evicts && before >= REFUSING_FILL.min) return fill <= Math.max(before, REFUSING_FILL.max);
      return judgedFill <= Math.min(1, (1 + before) / 2);
    });
  }

  /** Returns the fill that the fullest node of `shard` had before the plan. */
  #highestFillOf(shard: number): number {
    return Math.max(0, ...this.#table.nodesOf(shard).map((node) => this.#originalFills[node] ?? 0));
  }

  /** Returns the size of `node` as a share of the largest node that counts as equal to it. */
  #relativeSize(node: NodeIndex): number {
    this.#relativeSizes[node] ??= Math.min(
      1,
      ...this.#capacities
        .map((other) => sizeRatio(this.#capacities[node], other))
        .filter((ratio) => ratio >= SIMILAR_RATIO),
    );
    return this.#relativeSizes[node];
  }

  /** Returns how far a repair that cannot make all copies fills a node. */
  #partialRepairFill(target: number): number {
    const limit = this.#nodes.reduce((sum, node) => addUsage(sum, this.#capacities[node]?.limit), NO_USAGE);
    // If the memory suffices as a whole, later plans may still find room for all copies.
    if (fillOf(scaleUsage(this.#sizes.reduce(addUsage), target), limit) <= FILL_MAX) return FILL_MAX;
    return Math.min(FILL_MAX, Math.max(PARTIAL_REPAIR_FILL, ...this.#nodes.map((node) => this.fillOf(node))));
  }

  /** Returns the shard of each copy that the table lacks. */
  #missing(target: number): readonly number[] {
    return this.#largestFirst.flatMap((shard) =>
      Array<number>(Math.max(0, target - this.#table.nodesOf(shard).length)).fill(shard),
    );
  }

  /** Adds missing copies: where they fit, or else where room can be made, or else beyond a limit. Second copies precede third ones. */
  #addCopies(target: number, admits: Admits): void {
    /** Shards whose new copy waits for displaced ones. They are not displaced themselves, so that no two moves wait for each other. */
    const waiting = new Set<number>();
    const incomplete = this.#largestFirst.filter((shard) => this.#table.nodesOf(shard).length < target);
    for (let copies = 0; copies < target; copies++) {
      const lacking = (): readonly number[] =>
        incomplete.filter((shard) => this.#table.nodesOf(shard).length === copies);
      for (const shard of lacking()) this.#addFittingCopy(shard, FULL, admits);
      // Room that an earlier plan has made may be just enough. A search for more would undo the moves of that plan, without end.
      for (const shard of lacking()) this.#addFittingCopy(shard, 1, admits);
      let failedBytes = Number.POSITIVE_INFINITY;
      for (const shard of lacking()) {
        // In a full cache every search fails, so it is repeated only for a clearly smaller shard.
        if (this.#bytesOf(shard) * TOLERANCE >= failedBytes) continue;
        const isMovable = (other: number): boolean =>
          this.#table.nodesOf(other).length >= target && !this.displaced.has(other) && !waiting.has(other);
        const moves = this.#addByDisplacing(shard, null, isMovable, admits);
        if (moves === null) failedBytes = this.#bytesOf(shard);
        else waiting.add(shard);
        for (const move of moves ?? []) this.displaced.add(move.shard);
      }
      for (const shard of lacking()) this.#addOverfillingCopy(shard, admits);
    }
  }

  #addFittingCopy(shard: number, fillMax: number, admits: Admits): void {
    const copies = this.#table.nodesOf(shard).length;
    let node: NodeIndex | undefined;
    let lowestCost = Number.POSITIVE_INFINITY;
    for (const candidate of this.#nodes) {
      const fill = this.#fillWith(candidate, shard);
      if (fill > fillMax || this.#table.holds(candidate, shard)) continue;
      if (fill > FILL_MAX && !this.#mayFill(candidate, shard)) continue;
      if (!admits(candidate, shard, fill, copies)) continue;
      // The fill is at most 1, so host and zone decide before it. The number of replicas only breaks ties.
      const crowding = this.#table.crowdingAt(candidate, shard) + (fill > FILL_MAX ? CROWDING_MAX : 0);
      const cost = 2 * crowding + Math.max(LOW_FILL, fill) + this.#surplus(candidate) / 1e6;
      if (cost < lowestCost) [node, lowestCost] = [candidate, cost];
    }
    if (node !== undefined) this.#add(shard, node);
  }

  /**
   * Adds a replica of `shard` on a node that has room only after other shards have left it. `from` is the node that gives the replica up, or
   * null for a missing copy. Returns the moves that make the room, or null, with nothing changed, if there are none.
   */
  #addByDisplacing(
    shard: number,
    from: NodeIndex | null,
    isMovable: (other: number) => boolean,
    admits: Admits = () => true,
  ): readonly Move[] | null {
    const table = this.#table;
    const copies = table.nodesOf(shard).length;
    const receivers = this.#emptiest(this.#nodes.filter((node) => this.fillOf(node) < FILL_MAX));
    if (receivers.length === 0) return null;
    const candidates = this.#nodesWithout(shard).filter(
      (node) => from === null || table.keepsSpread(shard, from, node),
    );
    for (const node of this.#emptiest(candidates, shard)) {
      // A node that could take the copy right away is no better for moves that leave it full.
      const repairFill = this.#fillWith(node, shard) > 1 ? 1 : FULL;
      const fillMax = from === null && this.#mayFill(node, shard) ? repairFill : FILL_MAX;
      const mark = this.#undo.length;
      const moves: Move[] = [];
      this.#add(shard, node);
      for (const other of this.#shardsOf(node)) {
        if (this.fillOf(node) <= FILL_MAX || this.#bytesOf(other) === 0) break;
        if (other === shard || !isMovable(other)) continue;
        const fitting = receivers.filter(
          (at) => this.#canTake(at, other, FILL_MAX) && admits(at, other, this.#fillWith(at, other), copies),
        );
        // A missing copy is more important than the spread of another shard.
        const to =
          fitting.find((at) => table.keepsSpread(other, node, at)) ??
          (from === null ? fitting[0] : undefined);
        if (to === undefined) continue;
        this.#move(other, node, to);
        moves.push({ shard: other, to });
      }
      if (this.fillOf(node) <= fillMax && admits(node, shard, this.fillOf(node), copies)) return moves;
      this.#revertTo(mark);
    }
    return null;
  }

  #addOverfillingCopy(shard: number, admits: Admits): void {
    const copies = this.#table.nodesOf(shard).length;
    const allowed = this.#nodesWithout(shard).filter(
      (node) => this.#mayFill(node, shard) && admits(node, shard, this.#fillWith(node, shard), copies),
    );
    const node = lowest(allowed, (at) => this.#fillWith(at, shard));
    if (node === undefined) return;
    // While room is being made, the copy waits: the next plan may find more.
    if (this.displaced.size === 0) this.overfilling.add(shard);
    this.#add(shard, node);
  }

  /**
   * Whether `node` is large enough to be filled to its limit with a copy of `shard`. A node that is clearly smaller than the shard's
   * other nodes would impose its limit on them, and none may run out of memory.
   */
  #mayFill(node: NodeIndex, shard: number): boolean {
    const holders = this.#table.nodesOf(shard);
    const capacity = this.#capacities[node];
    if (holders.length === 0) return true;
    const bytes = (this.#planned[node]?.bytes ?? 0) + this.#bytesOf(shard);
    if (capacity === undefined || bytes > capacity.fatalBytes) return false;
    return holders.some((holder) => sizeRatio(capacity, this.#capacities[holder]) >= SIMILAR_RATIO);
  }

  #spreadOverZones(shard: number): void {
    const table = this.#table;
    while (table.isCrowded(shard)) {
      const fitting = this.#nodes.filter(
        (to) => table.allows(shard, to) && this.#canTake(to, shard, FILL_MAX),
      );
      const to = lowest(fitting, (node) => this.#surplus(node));
      if (to === undefined) return;
      this.#move(shard, this.#mostCrowded(shard), to);
    }
  }

  /** Moves replicas off the fullest nodes. Each move lowers the higher fill of its two nodes. */
  #relieve(): void {
    // The fill of a node that receives a replica rests on a move that has not begun. The next plan judges it.
    const givers = this.#nodes.filter(
      (node) => this.#capacities[node] !== undefined && !this.#receives(node),
    );
    let exchanges = 0;
    for (let moves = 0; moves < SIZE_MOVES_MAX && givers.length > 0;) {
      const from = lowest(givers, (node) => -this.fillOf(node)) ?? 0;
      if (this.fillOf(from) <= LOW_FILL * TOLERANCE) return;
      const exchange = (): boolean =>
        this.fillOf(from) > FULL && exchanges++ < EXCHANGES_MAX && this.#exchange(from);
      if (!this.#receives(from) && (this.#shed(from) || exchange())) moves++;
      else givers.splice(givers.indexOf(from), 1);
    }
  }

  /** Moves one replica off `from`, and returns whether it did. */
  #shed(from: NodeIndex): boolean {
    const table = this.#table;
    const fill = this.fillOf(from);
    const gainMin = fill > FULL ? 0 : (TINY_SHARE * fill) / table.countOf(from);
    const fillMax = fill > 1 ? FULL : Math.min(FILL_MAX, fill / TOLERANCE);
    const isPreferred = (to: NodeIndex): boolean =>
      this.#followsWeights || (this.#isWilling(from) && !this.#isWilling(to));
    const receivers = this.#nodes.filter(
      (to) => this.fillOf(to) < fillMax && (fill > PREFERENCE_FILL * TOLERANCE || !isPreferred(to)),
    );
    const shards = receivers.length === 0 ? [] : this.#shardsOf(from);
    let best: Move | null = null;
    let lowestPeak = fill;
    for (const shard of shards) {
      const rest = this.#fillWithout(from, shard);
      if (fill - rest <= gainMin || rest >= lowestPeak) continue;
      for (const to of receivers) {
        if (!this.#canTake(to, shard, fillMax) || !table.keepsSpread(shard, from, to)) continue;
        const peak = Math.max(rest, this.#fillWith(to, shard));
        if (peak >= lowestPeak) continue;
        best = { shard, to };
        lowestPeak = peak;
      }
    }
    if (best !== null) this.#move(best.shard, from, best.to);
    return best !== null;
  }

  /** Moves one replica off `from` to a node on which other shards make room for it. Returns whether it did. */
  #exchange(from: NodeIndex): boolean {
    const table = this.#table;
    const isUnmoved = (shard: number): boolean =>
      table.nodesOf(shard).every((node) => this.#original[shard]?.includes(node));
    const exchanged = this.#shardsOf(from)
      .filter((shard) => this.#bytesOf(shard) > 0 && isUnmoved(shard))
      .slice(-CANDIDATES_MAX)
      .findLast((shard) => this.#addByDisplacing(shard, from, isUnmoved) !== null);
    if (exchanged !== undefined) this.#remove(exchanged, from);
    return exchanged !== undefined;
  }

  /** Moves replicas of `shard` from nodes that should not lead to willing ones: within their quotas, or if the shard has no willing node. */
  #preferWilling(shard: number): void {
    const table = this.#table;
    for (const from of table.nodesOf(shard).filter((node) => !this.#isWilling(node))) {
      const isLed = table.nodesOf(shard).some((node) => this.#isWilling(node));
      if (isLed && table.countOf(from) <= (this.#quotas[from]?.low ?? 0)) continue;
      const fillMax = Math.min(FILL_MAX, Math.max(PREFERENCE_FILL, this.fillOf(from)));
      const suits = (to: NodeIndex): boolean =>
        this.#isWilling(to) &&
        (!isLed || this.#surplus(to) < 0) &&
        this.#canTake(to, shard, fillMax) &&
        table.keepsSpread(shard, from, to);
      const to = lowest(this.#nodes.filter(suits), (node) => this.#surplus(node));
      if (to !== undefined) this.#move(shard, from, to);
    }
  }

  /** Brings the numbers of replicas within the quotas, as far as no receiver becomes fuller than its giver was. */
  #evenOut(): void {
    const table = this.#table;
    const replicas = new Replicas(table, this.#members);
    const takers = this.#nodes.filter((node) => this.#surplus(node) < 0 && this.fillOf(node) < FILL_MAX);
    const lowFill = this.#followsWeights ? PREFERENCE_FILL : LOW_FILL;
    const staysLed = (shard: number, from: NodeIndex, to: NodeIndex): boolean =>
      this.#isWilling(to) ||
      !this.#isWilling(from) ||
      table.nodesOf(shard).some((node) => node !== from && this.#isWilling(node));
    evenOut(
      {
        nodes: table.nodes,
        countOf: (node) => table.countOf(node),
        itemsOf: (node) => table.shardsOf(node),
        receiversOf: () => takers,
        canMove: (shard, from, to) =>
          this.#surplus(to) < 0 &&
          this.#canTake(to, shard, Math.min(FILL_MAX, Math.max(lowFill, this.fillOf(from)))) &&
          replicas.canMove(shard, from, to) &&
          table.keepsSpread(shard, from, to) &&
          staysLed(shard, from, to),
        preference: (shard, from, to) => replicas.preference(shard, from, to),
        move: (shard, from, to) => this.#move(shard, from, to),
      },
      this.#quotas,
    );
  }

  #fit(target: number): Fit {
    const table = this.#table;
    let peak = 0;
    /** The share of each shard that its fullest receiving node cannot keep. */
    const shares = new Map<number, number>();
    for (const node of this.#nodes) {
      const capacity = this.#capacities[node];
      if (capacity === undefined) continue;
      const fill = this.fillOf(node);
      peak = Math.max(peak, fill);
      // A replica lies in the heap of one worker.
      if ((capacity.workers ?? 1) > 1)
        for (const shard of table.shardsOf(node)) {
          const heapBytes = (this.#sizes[shard]?.heapBytes ?? 0) * (capacity.workers ?? 1);
          peak = Math.max(peak, fillOf({ ...NO_USAGE, heapBytes }, capacity.limit));
        }
      if (fill > 1 && this.#receives(node))
        for (const shard of table.shardsOf(node))
          shares.set(shard, Math.max(shares.get(shard) ?? 0, 1 - 1 / fill));
    }
    let excess = NO_USAGE;
    for (const [shard, share] of shares)
      excess = addUsage(excess, scaleUsage(this.#sizes[shard] ?? NO_USAGE, share));
    const missing = this.#missing(target);
    return { peak, excess, lacking: new Set(missing).size, missing };
  }

  #move(shard: number, from: NodeIndex, to: NodeIndex): void {
    this.#remove(shard, from);
    this.#add(shard, to);
  }

  #add(shard: number, node: NodeIndex): void {
    this.#table.adopt(shard, node);
    this.#account(shard, node, 1, () => this.#table.remove(shard, node));
  }

  #remove(shard: number, node: NodeIndex): void {
    this.#table.remove(shard, node);
    this.#account(shard, node, -1, () => this.#table.adopt(shard, node));
  }

  /** Updates the usage of `node` after it has gained (1) or lost (-1) `shard`, and records how to revert the change. */
  #account(shard: number, node: NodeIndex, sign: 1 | -1, revertTable: () => void): void {
    const size = this.#sizes[shard] ?? NO_USAGE;
    const [planned = NO_USAGE, transient = NO_USAGE] = [this.#planned[node], this.#transient[node]];
    this.#planned[node] = addUsage(planned, scaleUsage(size, sign));
    if (!this.#original[shard]?.includes(node))
      this.#transient[node] = addUsage(transient, scaleUsage(size, sign));
    this.#undo.push(() => {
      revertTable();
      this.#planned[node] = planned;
      this.#transient[node] = transient;
    });
  }

  #revertTo(mark: number): void {
    while (this.#undo.length > mark) this.#undo.pop()?.();
  }

  /** Whether `node` lacks `shard`, and stays within `fillMax` if the shard arrives before any other has left. */
  #canTake(node: NodeIndex, shard: number, fillMax: number): boolean {
    return !this.#table.holds(node, shard) && this.#fillWith(node, shard) <= fillMax;
  }

  /** Returns the fill of `node` if `shard` arrives before any other has left. */
  #fillWith(node: NodeIndex, shard: number): number {
    return fillOf(this.#transient[node] ?? NO_USAGE, this.#capacities[node]?.limit, this.#sizes[shard]);
  }

  #fillWithout(node: NodeIndex, shard: number): number {
    const rest = addUsage(scaleUsage(this.#sizes[shard] ?? NO_USAGE, -1), this.#planned[node]);
    return fillOf(rest, this.#capacities[node]?.limit);
  }

  #usageOf(node: NodeIndex, shards: Iterable<number>): Usage {
    let usage = this.#capacities[node]?.reserved ?? NO_USAGE;
    for (const shard of shards) usage = addUsage(usage, this.#sizes[shard]);
    return usage;
  }

  #bytesOf(shard: number): number {
    return this.#sizes[shard]?.bytes ?? 0;
  }

  #isWilling(node: NodeIndex): boolean {
    return this.#members[node]?.isReluctant !== true;
  }

  #receives(node: NodeIndex): boolean {
    return [...this.#table.shardsOf(node)].some((shard) => !this.#original[shard]?.includes(node));
  }

  /** Returns the most loaded node of `shard` on the host or in the zone with most of its replicas. */
  #mostCrowded(shard: number): NodeIndex {
    const crowded = this.#table.crowdedNodes(shard);
    return (crowded.length > 0 ? crowded : this.#table.nodesOf(shard)).reduce((most, node) => {
      const more = this.#table.crowdingAt(node, shard) - this.#table.crowdingAt(most, shard);
      return (more || this.#surplus(node) - this.#surplus(most)) >= 0 ? node : most;
    });
  }

  /** Returns the number of replicas of `node` minus the upper end of its quota. */
  #surplus(node: NodeIndex): number {
    return this.#table.countOf(node) - (this.#quotas[node]?.high ?? 0);
  }

  /** Returns the shards of `node`, the largest first. */
  #shardsOf(node: NodeIndex): readonly number[] {
    return [...this.#table.shardsOf(node)].sort(
      (left, right) => this.#bytesOf(right) - this.#bytesOf(left) || left - right,
    );
  }

  #nodesWithout(shard: number): readonly NodeIndex[] {
    return this.#nodes.filter((node) => !this.#table.holds(node, shard));
  }

  /** Returns the few of `nodes` that are emptiest, with `shard` if one is given. */
  #emptiest(nodes: readonly NodeIndex[], shard = this.#table.shards): readonly NodeIndex[] {
    return nodes
      .map((node) => ({ node, fill: this.#fillWith(node, shard) }))
      .sort((left, right) => left.fill - right.fill)
      .slice(0, CANDIDATES_MAX)
      .map(({ node }) => node);
  }
}

/** Returns the first of `nodes` with the lowest cost. */
function lowest(nodes: readonly NodeIndex[], costOf: (node: NodeIndex) => number): NodeIndex | undefined {
  const costs = nodes.map(costOf);
  return nodes[costs.indexOf(Math.min(...costs))];
}

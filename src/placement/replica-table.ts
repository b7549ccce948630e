/**
 * Who holds which shard while a plan is being made, in both directions, and the rules that a placement must
 * never break. A replica may only go where `allows` says so; everything else is a matter of balance.
 */
import { assert } from "../base/assert.ts";

/** A node as the planner sees it: an index into its list. */
export type NodeIndex = number;

export class ReplicaTable {
  readonly shards: number;
  readonly nodes: number;
  /** Zone of each node: 0, 1, 2, ... */
  readonly zoneOf: readonly number[];
  /** Most replicas of one shard in one zone. */
  readonly zoneMax: number;
  readonly #nodesOf: NodeIndex[][];
  readonly #shardsOf: Set<number>[];

  constructor(shards: number, zoneOf: readonly number[], zoneMax: number) {
    this.shards = shards;
    this.nodes = zoneOf.length;
    this.zoneOf = zoneOf;
    this.zoneMax = zoneMax;
    this.#nodesOf = Array.from({ length: shards }, () => []);
    this.#shardsOf = Array.from({ length: zoneOf.length }, () => new Set());
  }

  /** Nodes of `shard`, in the order in which they were added. */
  nodesOf(shard: number): readonly NodeIndex[] {
    return this.#nodesOf[shard] ?? [];
  }

  shardsOf(node: NodeIndex): ReadonlySet<number> {
    return this.#shardsOf[node] ?? new Set();
  }

  countOf(node: NodeIndex): number {
    return this.#shardsOf[node]?.size ?? 0;
  }

  holds(node: NodeIndex, shard: number): boolean {
    return this.#shardsOf[node]?.has(shard) ?? false;
  }

  /** Whether `node` may join `shard` once `leaving` has left it (-1: nobody leaves). */
  allows(shard: number, node: NodeIndex, leaving: NodeIndex = -1): boolean {
    if (this.holds(node, shard)) return false;
    const zone = this.zoneOf[node];
    let inZone = 0;
    for (const other of this.nodesOf(shard)) if (other !== leaving && this.zoneOf[other] === zone) inZone++;
    return inZone < this.zoneMax;
  }

  /** The number of replicas of `shard` in the zone of `node`. */
  inZoneOf(node: NodeIndex, shard: number): number {
    return this.nodesOf(shard).filter((other) => this.zoneOf[other] === this.zoneOf[node]).length;
  }

  /** Whether `shard` is spread over the zones at least as well after a replica has moved. */
  keepsZones(shard: number, from: NodeIndex, to: NodeIndex): boolean {
    return this.zoneOf[to] === this.zoneOf[from] || this.inZoneOf(to, shard) < this.inZoneOf(from, shard);
  }

  /** Whether some zone has more replicas of `shard` than it should. */
  isCrowded(shard: number): boolean {
    return this.nodesOf(shard).some((node) => this.inZoneOf(node, shard) > this.zoneMax);
  }

  /** Takes over an existing replica, even where no new one would be allowed. */
  adopt(shard: number, node: NodeIndex): void {
    assert(!this.holds(node, shard), "replicas of a shard are on distinct nodes", { shard, node });
    this.#nodesOf[shard]?.push(node);
    this.#shardsOf[node]?.add(shard);
  }

  add(shard: number, node: NodeIndex): void {
    assert(this.allows(shard, node), "a replica goes only where it may", { shard, node });
    this.adopt(shard, node);
  }

  remove(shard: number, node: NodeIndex): void {
    const nodes = this.#nodesOf[shard] ?? [];
    const at = nodes.indexOf(node);
    assert(at >= 0, "only a replica that exists is removed", { shard, node });
    nodes.splice(at, 1);
    this.#shardsOf[node]?.delete(shard);
  }
}

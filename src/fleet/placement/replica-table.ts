/**
 * Who holds which shard while a plan is being made, in both directions, and the rules that a placement must
 * never break. A replica may only go where `allows` says so; everything else is a matter of balance.
 */
import { assert } from "../../foundation/base/assert.ts";
import { REPLICATION_FACTOR_MAX } from "../../foundation/base/limits.ts";
import type { FailureDomains } from "./zones.ts";

/** A node as the planner sees it: an index into its list. */
export type NodeIndex = number;

export class ReplicaTable {
  readonly shards: number;
  readonly nodes: number;
  readonly #domains: FailureDomains;
  readonly #nodesOf: NodeIndex[][];
  readonly #shardsOf: Set<number>[];

  constructor(shards: number, domains: FailureDomains) {
    const { zoneOf } = domains;
    this.shards = shards;
    this.nodes = zoneOf.length;
    this.#domains = domains;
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
    const { zoneOf, zoneMax, hostOf, hostMax } = this.#domains;
    return (
      this.#count(zoneOf, node, shard, leaving) < zoneMax &&
      this.#count(hostOf, node, shard, leaving) < hostMax
    );
  }

  /** Rises with the replicas of `shard` on the host of `node`, and then with those in its zone. */
  crowdingAt(node: NodeIndex, shard: number): number {
    const { zoneOf, hostOf } = this.#domains;
    return this.#count(hostOf, node, shard) * (REPLICATION_FACTOR_MAX + 1) + this.#count(zoneOf, node, shard);
  }

  /** Whether `shard` is spread over hosts and zones at least as well after a replica has moved. */
  keepsSpread(shard: number, from: NodeIndex, to: NodeIndex): boolean {
    return [this.#domains.hostOf, this.#domains.zoneOf].every(
      (domainOf) =>
        domainOf[to] === domainOf[from] ||
        this.#count(domainOf, to, shard) < this.#count(domainOf, from, shard),
    );
  }

  /** The nodes of `shard` on hosts that have more of its replicas than they should, or else those in such zones. */
  crowdedNodes(shard: number): readonly NodeIndex[] {
    const { zoneOf, zoneMax, hostOf, hostMax } = this.#domains;
    const nodes = this.nodesOf(shard);
    const onHosts = nodes.filter((node) => this.#count(hostOf, node, shard) > hostMax);
    return onHosts.length > 0 ? onHosts : nodes.filter((node) => this.#count(zoneOf, node, shard) > zoneMax);
  }

  /** Whether some host or zone has more replicas of `shard` than it should. */
  isCrowded(shard: number): boolean {
    return this.crowdedNodes(shard).length > 0;
  }

  /** The replicas of `shard` in the domain of `node`, without that on `except`. */
  #count(domainOf: readonly number[], node: NodeIndex, shard: number, except: NodeIndex = -1): number {
    let count = 0;
    for (const other of this.nodesOf(shard))
      if (other !== except && domainOf[other] === domainOf[node]) count++;
    return count;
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

/**
 * The shard map by which a router sends. Its number of shards changes only in {@link RoutingLayout.adopt}, so the router can hand over
 * its requests in the same step. It may be ahead of the cluster map, because a shard that has split says so in its responses.
 */
import {
  type HashModulo,
  type ShardLayout,
  type ShardMap,
  ShardMapCache,
} from "../../placement/shard-map.ts";
import { isDoubled } from "../../placement/shard-tree.ts";
import { notReady } from "../pending-request.ts";

/** The fields of the cluster map that routing needs. */
export interface KnownLayout extends ShardLayout {
  /** Of the cluster map. */
  readonly version?: number;
  readonly split?: { readonly isDoubling: boolean };
}

export class RoutingLayout {
  /** The number of shards once the cluster has split; 0 before. */
  splitCount = 0;
  readonly #source: () => KnownLayout | null;
  readonly #maps: ShardMapCache;
  #known: KnownLayout | null = null;
  #map: ShardMap | null = null;
  #heard = 0;

  constructor(source: () => KnownLayout | null, hashModulo: HashModulo) {
    this.#source = source;
    this.#maps = new ShardMapCache(hashModulo);
  }

  /** Throws CREMA_NOT_READY until the cluster map is known. */
  get map(): ShardMap {
    const known = this.#source();
    if (known === null) throw notReady();
    if (known === this.#known && this.#map !== null) return this.#map;
    return this.#use(known, this.#map?.count ?? this.#newestCount(known));
  }

  /** Whether some shard may not have split into {@link splitCount} yet. */
  get isDoubling(): boolean {
    const known = this.#source();
    return known !== null && (known.split?.isDoubling === true || known.shardCount < this.splitCount);
  }

  /** A shard has said that it is one of `count`. Returns whether that is news. */
  hear(count: number): boolean {
    if (count <= this.#heard) return false;
    this.#heard = count;
    return true;
  }

  /** Changes to the newest number of shards. Returns the former one, or null if nothing has changed. */
  adopt(): number | null {
    const known = this.#source();
    const former = this.#map?.count;
    if (known === null || former === undefined || this.#newestCount(known) <= former) return null;
    this.#use(known, this.#newestCount(known));
    return former;
  }

  #newestCount({ shardCount }: KnownLayout): number {
    return isDoubled(shardCount, this.#heard) ? this.#heard : shardCount;
  }

  #use(known: KnownLayout, shardCount: number): ShardMap {
    const founding = known.foundingShards ?? known.shardCount;
    const foundingShards = shardCount > founding ? founding : undefined;
    this.splitCount = foundingShards === undefined ? 0 : shardCount;
    this.#known = known;
    this.#map = this.#maps.of({
      shardCount,
      foundingShards,
      keyHash: known.keyHash,
      keyRules: known.keyRules,
    });
    return this.#map;
  }
}

/**
 * The shard map by which a router sends. Its number of shards changes only in {@link RoutingLayout.adopt}, so the router can hand over
 * its requests in the same step. It may be ahead of the cluster map, because a shard that has split or merged says so in its responses.
 */

import { layoutAt, type MapLayout, servingVersion } from "../../../fleet/cluster/split-commands.ts";
import { notReady } from "../../../foundation/base/errors.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import { shardCountIn } from "../../../foundation/sharding/layout-version.ts";
import { type HashModulo, type ShardMap, ShardMapCache } from "../../../foundation/sharding/shard-map.ts";
import { rootCountOf } from "../../../foundation/sharding/shard-tree.ts";

/** The fields of the cluster map that routing needs. */
export interface KnownLayout extends MapLayout {
  /** The version of the cluster map. */
  readonly version?: number;
}

export class RoutingLayout {
  /** The layout version once the cluster has split or merged; 0 before. */
  version = 0;
  readonly #source: () => KnownLayout | null;
  readonly #whyUnknown: () => string | undefined;
  readonly #maps: ShardMapCache;
  #known: KnownLayout | null = null;
  #map: ShardMap | null = null;
  #reportedVersion = 0;

  constructor(
    source: () => KnownLayout | null,
    hashModulo: HashModulo,
    whyUnknown: () => string | undefined,
  ) {
    this.#whyUnknown = whyUnknown;
    this.#source = source;
    this.#maps = new ShardMapCache(hashModulo);
  }

  /** Throws CREMA_NOT_READY until the cluster map is known. */
  get map(): ShardMap {
    const known = this.#source();
    if (known === null) throw notReady(this.#whyUnknown());
    if (known === this.#known && this.#map !== null) return this.#map;
    return this.#use(known, this.#map?.version ?? this.#newestVersion(known));
  }

  /** Whether the cluster map lacks a split or a merge that a shard has announced. */
  get isAhead(): boolean {
    const known = this.#source();
    return known !== null && this.#newestVersion(known) > servingVersion(known);
  }

  /** Whether `shard` is known to have reached {@link version}. */
  hasArrived(shard: ShardId): boolean {
    const known = this.#source();
    if (known === null || this.version === 0) return true;
    const { count, layout } = this.map;
    if (shard >= count || layout.halvings !== known.halvings || known.split?.mergePhase === "halving")
      return false;
    // A child cannot exist before its split.
    return (known.split?.isDoubling !== true && known.shardCount >= count) || 2 * shard >= count;
  }

  /** Whether a merge gives the keys of `shard` to its parent, or has done so. */
  isMerged(shard: ShardId): boolean {
    return this.#map?.layout.halvings !== undefined && shard >= this.#map.count;
  }

  /** Whether the merge of `shard` is complete, so that it has no replicas any more. */
  hasEnded(shard: ShardId): boolean {
    return this.isMerged(shard) && shard >= (this.#source()?.shardCount ?? 0);
  }

  /** Records a layout version that a shard has reported. Returns whether it is newer than all earlier reports. */
  hear(version: number): boolean {
    if (version <= this.#reportedVersion) return false;
    this.#reportedVersion = version;
    return true;
  }

  /** Changes to the newest layout. Returns the former number of shards, or null if nothing has changed. */
  adopt(): number | null {
    const known = this.#source();
    const former = this.#map;
    if (known === null || former === null || this.#newestVersion(known) <= former.version) return null;
    this.#use(known, this.#newestVersion(known));
    return former.count;
  }

  #newestVersion(known: KnownLayout): number {
    const fits =
      this.#reportedVersion !== 0 &&
      rootCountOf(shardCountIn(this.#reportedVersion)) === rootCountOf(known.shardCount);
    return Math.max(servingVersion(known), fits ? this.#reportedVersion : 0);
  }

  #use(known: KnownLayout, version: number): ShardMap {
    this.#known = known;
    this.#map = this.#maps.of(layoutAt(known, version));
    this.version = this.#map.hasChanged ? version : 0;
    return this.#map;
  }
}

/** Reports what the replicas of this node hold and may hold, and how a split would divide the shards that it leads. */

import type { MultiRaft } from "../../../consensus/host/multi-raft.ts";
import { FillHistory } from "../../../fleet/cluster/capacity/fill-history.ts";
import type { MemberUsage, ReplicaUsage } from "../../../fleet/cluster/capacity/member-usage.ts";
import type { ClusterMap } from "../../../fleet/cluster/cluster-map.ts";
import type { ShardSample } from "../../../fleet/placement/usage.ts";
import { type GroupId, SHARDS_MAX, type ShardId, shardOfGroup } from "../../../foundation/base/ids.ts";
import { type HashModulo, ShardMap } from "../../../foundation/sharding/shard-map.ts";
import type { CacheMachine } from "../../../storage/shard/cache-machine.ts";
import { ShardMachine } from "../shard-machine.ts";
import type { Capacity } from "./capacity.ts";

const SAMPLE_KEYS = 256;
/** The most shards that are sampled for one report. The others follow with the next reports. */
const SAMPLES_PER_REPORT = 8;
/** A sample is renewed when its shard has changed by this share of its size, or has reached this age. */
const RENEWAL = Object.freeze({ share: 0.1, ageMs: 60_000 });
/** A group of keys is reported if it holds at least this fraction of its shard. Smaller groups spread almost evenly. */
const GROUP_SHARE_MIN = 1 / 32;
/** In a partial sample, a group needs at least this many keys. Fewer may share a shard by chance. */
const GROUP_KEYS_MIN = 4;

interface KeptSample {
  readonly sample: ShardSample;
  readonly shardCount: number;
  readonly bytes: number;
  readonly atMs: number;
}

/** Builds the usage reports of this node. */
export class OwnUsage {
  readonly #groups: MultiRaft;
  readonly #capacity: Capacity;
  readonly #hashModulo: HashModulo;
  readonly #fills = new FillHistory();
  #samples = new Map<GroupId, KeptSample>();

  constructor(groups: MultiRaft, capacity: Capacity, hashModulo: HashModulo) {
    this.#groups = groups;
    this.#capacity = capacity;
    this.#hashModulo = hashModulo;
  }

  report(map: ClusterMap | null, nowMs: number): MemberUsage {
    const shards = new Map<ShardId, ReplicaUsage>();
    const before = this.#samples;
    this.#samples = new Map();
    let budget = SAMPLES_PER_REPORT;
    for (const { id, machine, isReadyLeader } of this.#groups.groups()) {
      if (!(machine instanceof ShardMachine)) continue;
      const { accountedBytes: bytes, entryCount: entries, heapBytes, statistics, revision } = machine.cache;
      // While shards split or merge, a replica may hold the keys of another layout than that of the map.
      if (isReadyLeader && map !== null && map.split === undefined && entries > 0) {
        const { shardCount } = map;
        let kept = before.get(id)?.shardCount === shardCount ? before.get(id) : undefined;
        const isCurrent =
          kept !== undefined &&
          Math.abs(bytes - kept.bytes) <= RENEWAL.share * kept.bytes &&
          nowMs - kept.atMs < RENEWAL.ageMs;
        if (!isCurrent && budget-- > 0)
          kept = { sample: sampleOf(machine.cache, this.#finestLayout(map)), shardCount, bytes, atMs: nowMs };
        if (kept !== undefined) this.#samples.set(id, kept);
      }
      const { evictions } = statistics;
      const sample = this.#samples.get(id)?.sample;
      shards.set(shardOfGroup(id), { bytes, entries, heapBytes, evictions, revision, sample });
    }
    const { shardLimit: limit, ofMachine: machine } = this.#capacity;
    return this.#fills.observe({ limit, shards, machine }, map);
  }

  #finestLayout(map: ClusterMap): ShardMap {
    const doublings = Math.floor(Math.log2(SHARDS_MAX / map.shardCount));
    return new ShardMap(map, this.#hashModulo).doubledTo(map.shardCount * 2 ** doublings);
  }
}

/** Finds the large groups of keys of `cache` that share a shard even in the `finest` layout. */
function sampleOf(cache: CacheMachine, finest: ShardMap): ShardSample {
  const groups = new Map<number, { keys: number; bytes: number }>();
  const total = { keys: 0, bytes: 0 };
  cache.sampleKeys((key, bytes) => {
    const position = finest.shardOf(key);
    const group = groups.get(position) ?? { keys: 0, bytes: 0 };
    groups.set(position, group);
    for (const sum of [group, total]) {
      sum.keys++;
      sum.bytes += bytes;
    }
    return total.keys < SAMPLE_KEYS;
  });
  const keysMin = total.keys < cache.entryCount ? GROUP_KEYS_MIN : 1;
  const explained = Math.min(1, (total.bytes * cache.entryCount) / total.keys / cache.accountedBytes);
  return {
    explained,
    groups: [...groups]
      .filter(([, { keys, bytes }]) => keys >= keysMin && bytes >= GROUP_SHARE_MIN * total.bytes)
      .map(([position, { bytes }]) => ({ position, share: (explained * bytes) / total.bytes })),
  };
}

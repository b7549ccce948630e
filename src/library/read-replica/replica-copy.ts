/**
 * The data of a read replica. Reads see one consistent position, which each batch advances in one turn.
 *
 * While a shard is sent again, the stream's positions are not consistent. Reads then stay at the last consistent one: the new shard is
 * built beside the old, and the changes of the other shards wait. All of it takes effect in the turn in which consistency returns.
 */

import type { ClusterId, ShardId } from "../../foundation/base/ids.ts";
import { NO_RULES } from "../../foundation/sharding/key-rules.ts";
import {
  type HashModulo,
  type ShardLayout,
  ShardMap,
  shardsOf,
} from "../../foundation/sharding/shard-map.ts";
import { childrenOf } from "../../foundation/sharding/shard-tree.ts";
import type { CacheMachine } from "../../storage/shard/cache-machine.ts";
import {
  type ChangeRecord,
  isMerge,
  type MergeRecord,
  mergedChildOf,
  type SplitRecord,
} from "../../storage/shard/changes/change-record.ts";
import type { ShardPlacement } from "../../storage/shard/placement/shard-placement.ts";
import { plainBytesOf } from "../../storage/store/value-table.ts";
import { Mirror } from "../../streams/changes/stream/mirror.ts";
import { INHERITED, type Position, type ShardPosition } from "../../streams/changes/stream/position.ts";
import type { StreamBatch, StreamEvent } from "../../streams/changes/stream/stream-batch.ts";
import { PartialShardMap } from "./partial-shard-map.ts";

/** The memory of a waiting record, excluding its strings. */
const RECORD_BYTES = 128;

/** The cluster that a copy was made of. Its map may have more or fewer shards than the copy. */
export interface SourceFacts extends ShardLayout {
  readonly clusterId: ClusterId;
  readonly replicationFactor: number;
  /** The addresses of the source's members, as `host:port`. */
  readonly addresses: readonly string[];
}

/** The snapshots and changes received since the last consistent position. */
interface Staged {
  readonly mirror: Mirror;
  /** The shards that `mirror` holds. */
  readonly resent: Set<ShardId>;
  /** The changes of all other shards. */
  readonly waiting: ChangeRecord[];
  waitingBytes: number;
}

export class ReplicaCopy {
  source: SourceFacts | null = null;
  /** The position at which the stream resumes, or null if it must begin with a snapshot. */
  position: Position | null = null;
  /** The position that {@link shard} shows; null: the shards must not be read. */
  served: Position | null = null;
  /** Whether the copy was ever complete. From then on it may be the only one, and is given up only for a restore of its cluster. */
  wasComplete = false;
  /** The highest version and the latest time that the source is known to have used. */
  versionMax = 0;
  timeMsMax = 0;
  readonly #createShard: () => CacheMachine;
  #mirror: Mirror;
  #staged: Staged | null = null;
  /** The position that each shard of {@link #mirror} has reached. */
  #watermarks: Position["shards"] = [];
  /** How often keys have moved to a parent in {@link #mirror}. Each time, scans begin again. */
  #merges = 0;
  readonly #hashModulo: HashModulo;
  /** The shard map, and the position at which it was last found to be right. */
  #routing: { at: Position | null; readonly name: string; readonly map: ShardMap } | null = null;

  constructor(createShard: () => CacheMachine, hashModulo: HashModulo) {
    this.#hashModulo = hashModulo;
    this.#createShard = createShard;
    this.#mirror = new Mirror(createShard);
  }

  /** Returns the state machine of a shard. Do not keep it across turns, because it may be replaced. */
  shard(shard: ShardId): CacheMachine {
    return this.#mirror.shard(shard);
  }

  get shards(): readonly CacheMachine[] {
    return shardsOf(this.layout).ids.map((shard) => this.#mirror.shard(shard));
  }

  /** The shards of the copy, without placement rules; null until the source is known. */
  get layout(): ShardLayout | null {
    if (this.source === null) return null;
    const { keyHash, shardCount: sourceCount, foundingShards = sourceCount } = this.source;
    const shardCount = this.#watermarks.length || foundingShards;
    let fewest = Math.min(shardCount, foundingShards);
    while (this.#watermarks.slice(0, fewest).includes(INHERITED)) fewest /= 2;
    const halvings = (this.source.halvings ?? 0) + this.#merges;
    return {
      shardCount,
      foundingShards: shardCount > fewest ? fewest : undefined,
      keyHash,
      ...(halvings === 0 ? {} : { halvings }),
    };
  }

  /** The newest placement rules. They come with the data, since the source's map may be older or newer. */
  get placement(): ShardPlacement | null {
    let newest: ShardPlacement | null = null;
    for (const { fence } of this.shards)
      if (fence !== null && fence.placement.epoch > (newest?.epoch ?? 0)) newest = fence.placement;
    return newest;
  }

  /** The shard map of the served keys; null until the source is known. It is another object after each split or merge. */
  get shardMap(): ShardMap | null {
    const { served } = this;
    if (served !== null && this.#routing?.at === served) return this.#routing.map;
    if (this.layout === null) return null;
    const layout = { ...this.layout, keyRules: this.placement?.rules };
    const inherited = this.#watermarks.flatMap((mark, shard) => (mark === INHERITED ? [shard] : []));
    const name = JSON.stringify([layout, inherited]);
    if (this.#routing?.name !== name) {
      const map =
        inherited.length === 0
          ? new ShardMap(layout, this.#hashModulo)
          : new PartialShardMap(layout, this.#hashModulo, this.#watermarks);
      this.#routing = { at: null, name, map };
    }
    this.#routing.at = served;
    return this.#routing.map;
  }

  get isStaging(): boolean {
    return this.#staged !== null;
  }

  /** Accounted bytes, including what is staged: in all, and on the heap. */
  get size(): { readonly bytes: number; readonly heapBytes: number } {
    const staged = this.#staged;
    const resent = staged === null ? [] : Array.from(staged.resent, (shard) => staged.mirror.shard(shard));
    const size = { bytes: staged?.waitingBytes ?? 0, heapBytes: staged?.waitingBytes ?? 0 };
    for (const { accountedBytes, heapBytes, order } of [...this.shards, ...resent]) {
      size.bytes += accountedBytes + order.bytes;
      size.heapBytes += heapBytes;
    }
    return size;
  }

  /**
   * Returns whether `batch` alone leads from the previous served position to the new one. Throws `CREMA_PROTOCOL` if a record does
   * not fit; the stream must then start again from a snapshot.
   */
  apply({ events, position }: Pick<StreamBatch, "events" | "position">): boolean {
    const isWhole = position.isConsistent && events.every(({ type }) => type === "commit");
    const continues = this.served !== null && this.#staged === null && isWhole;
    if (this.served !== null && !continues)
      this.#staged ??= {
        mirror: new Mirror(this.#createShard),
        resent: new Set(),
        waiting: [],
        waitingBytes: 0,
      };
    if (this.#staged === null) this.served = null;
    this.position = null;
    for (const event of events) {
      this.#noteCounters(event);
      if (event.type === "commit" && event.records.some((record) => this.#joinsStaged(record)))
        this.unstage();
      if (this.#staged === null) this.#mirror.applyEvent(event);
      else this.#stage(this.#staged, event);
    }
    if (position.isConsistent) {
      this.unstage();
      this.served = position;
      this.wasComplete = true;
    }
    if (this.#staged === null) this.#moveTo(position.shards);
    this.position = position;
    return continues;
  }

  /** One short step of the work that `split`, which is in the next batch, would otherwise cause at once. Returns true when none is left. */
  prepareSplit(split: SplitRecord): boolean {
    const staged = this.#staged;
    if (staged?.resent.has(split.shard) === true) return staged.mirror.prepareSplit(split);
    return this.#mirror.prepareSplit(split);
  }

  /** As {@link prepareSplit}, for a merge. */
  prepareMerge(merge: MergeRecord): boolean {
    return this.#staged !== null || this.#mirror.prepareMerge(merge);
  }

  /** As {@link prepareSplit}, for all served shards and a doubling to `shardCount` that the source has only announced. */
  prepareDoubling(shardCount: number): boolean {
    const { layout } = this;
    if (layout === null || this.served === null) return true;
    const { keyHash, foundingShards = layout.shardCount } = layout;
    const rules = this.placement ?? NO_RULES;
    const formerCount = shardCount / 2;
    return shardsOf(layout).ids.every((shard) => {
      const placement = { ...rules, shard, shardCount, foundingShards, keyHash };
      const exists = shard < formerCount && this.#watermarks[shard] !== INHERITED;
      return !exists || this.#mirror.prepareSplit({ shard, formerCount, placement });
    });
  }

  /** Applies what is staged, which frees the old shards. Nothing is served until the next consistent position. */
  unstage(): void {
    const staged = this.#staged;
    if (staged === null) return;
    const { position } = this;
    this.#staged = null;
    this.served = null;
    this.position = null;
    // This includes the records of a shard that was sent again later, because a child may have split off it before.
    for (const record of staged.waiting) this.#mirror.applyRecord(record);
    for (const shard of staged.resent) this.#mirror.replace(shard, staged.mirror.shard(shard));
    this.#moveTo(position?.shards ?? this.#watermarks);
    this.position = position;
  }

  /** Begins an empty copy of `source`. */
  reset(source: SourceFacts): void {
    this.source = source;
    this.position = null;
    this.served = null;
    this.#staged = null;
    this.#watermarks = [];
    this.#mirror = new Mirror(this.#createShard);
  }

  #moveTo(watermarks: Position["shards"]): void {
    const hasEnded = (mark: ShardPosition, shard: number): boolean =>
      mark !== INHERITED && (shard >= watermarks.length || watermarks[shard] === INHERITED);
    if (this.#watermarks.some(hasEnded)) this.#merges++;
    this.#watermarks = watermarks;
  }

  /** Whether `record` merges a shard that was sent again with one that is served. */
  #joinsStaged(record: ChangeRecord): boolean {
    const resent = this.#staged?.resent;
    return (
      resent !== undefined &&
      isMerge(record) &&
      resent.has(record.shard) !== resent.has(mergedChildOf(record))
    );
  }

  #stage(staged: Staged, event: StreamEvent): void {
    if (event.type === "snapshot-begin") {
      staged.resent.add(event.shard);
      staged.mirror.applyEvent(event);
      // SCAN cursors are revisions. A scan that spans the replacement then repeats keys instead of missing them.
      staged.mirror.shard(event.shard).raiseRevision(this.shard(event.shard).revision);
    }
    for (const record of "records" in event ? event.records : []) {
      if (staged.resent.has(record.shard)) {
        staged.mirror.applyRecord(record);
        if (record.type !== "split") continue;
        const children = childrenOf(record.shard, record.formerCount, record.placement.shardCount);
        for (const child of children) staged.resent.add(child);
      } else {
        staged.waiting.push(record);
        staged.waitingBytes += bytesOf(record);
      }
    }
  }

  #noteCounters(event: StreamEvent): void {
    if ("timeMs" in event && event.timeMs > this.timeMsMax) this.timeMsMax = event.timeMs;
    if ("records" in event)
      for (const record of event.records)
        if ("version" in record && record.version > this.versionMax) this.versionMax = record.version;
  }
}

function bytesOf(record: ChangeRecord): number {
  let bytes = RECORD_BYTES + ("key" in record ? record.key.length : 0);
  if ("value" in record) bytes += plainBytesOf(record.value);
  if (record.type === "command") for (const { length } of record.commands.flat()) bytes += length;
  return bytes;
}

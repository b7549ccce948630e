/**
 * The one place that knows which shards a cluster has and which of them holds a key or a slot.
 * Other code never counts up to the number of shards or divides by it.
 * For a given layout the results must never change: they decide where stored data is found.
 */
import { assert } from "../base/assert.ts";
import { GUARD_PREFIX, guardedKeyOf } from "../base/computed-keys.ts";
import { keyOf, keyStart } from "../base/databases.ts";
import { type GroupId, groupOfShard, SHARDS_MAX, type ShardId, SYSTEM_GROUP, shardId } from "../base/ids.ts";
import { type KeyHashName, SLOTS, slotOf } from "../base/slots.ts";
import { KeyRules } from "./key-rules.ts";
import { layoutVersionOf } from "./layout-version.ts";
import { isDoubled, rootCountOf, treeOrder } from "./shard-tree.ts";

/** A process needs a few layouts at a time. */
const CACHED_LAYOUTS_MAX = 16;

/** @see ShardSet, ShardMap */
interface ShardLists {
  readonly ids: readonly ShardId[];
  readonly groups: readonly GroupId[];
  readonly allGroups: readonly GroupId[];
  readonly ordered: readonly ShardId[];
  /** By shard, its position in `ordered`. */
  readonly ranks: readonly number[];
}

const listsByLayout = new Map<string, ShardLists>();

/** The lists that enumerate the shards of a layout. Every replica has a shard map, so copies would take memory in the square of the shards. */
function shardLists(founding: number, count: number): ShardLists {
  const name = `${founding} ${count}`;
  const known = listsByLayout.get(name);
  if (known !== undefined) return known;
  const ids = Array.from({ length: count }, (_, shard) => shardId(shard));
  const groups = ids.map(groupOfShard);
  const ordered = treeOrder(founding, count);
  const ranks: number[] = [...ids];
  for (const [rank, shard] of ordered.entries()) ranks[shard] = rank;
  const lists = { ids, groups, allGroups: [SYSTEM_GROUP, ...groups], ordered, ranks };
  if (listsByLayout.size >= CACHED_LAYOUTS_MAX) listsByLayout.clear();
  listsByLayout.set(name, lists);
  return lists;
}

/** The stored form of a shard map: fields of the cluster map, and of a script's log entry. */
export interface ShardLayout {
  /** The number of shards, from 1 to 4,096. */
  readonly shardCount: number;
  /** The fewest shards that the cluster has had. Absent if that equals `shardCount`. @see shard-tree.ts */
  readonly foundingShards?: number | undefined;
  /** How often the cluster has halved its shards. Absent: never. */
  readonly halvings?: number | undefined;
  /** The hash function for keys. Absent means xxhash64. */
  readonly keyHash?: "crc16" | undefined;
  /** The placement rules. Absent or empty: none. @see key-rules.ts */
  readonly keyRules?: string | undefined;
}

/** The xxhash64 of a key, or of its hash tag, modulo `divisor`. With `start` and `end`, the key is that part of `text`. @see KeyHash.modulo */
export type HashModulo = (text: string, divisor: number, start?: number, end?: number) => number;

/** The shards of a cluster and their Raft groups, for code that enumerates them and maps no keys. Immutable. */
export class ShardSet {
  /** The ids of all shards, in ascending order. */
  readonly ids: readonly ShardId[];
  /** The Raft group of each shard, in the order of {@link ids}. */
  readonly groups: readonly GroupId[];
  /** The system group, followed by {@link groups}. */
  readonly allGroups: readonly GroupId[];
  readonly count: number;

  constructor(count: number, founding = count) {
    const lists = shardLists(founding, count);
    this.ids = lists.ids;
    this.groups = lists.groups;
    this.allGroups = lists.allGroups;
    this.count = count;
  }

  /** Whether `shard`, which may come from a client, is the id of a shard. */
  has(shard: number): shard is ShardId {
    return this.ids[shard] !== undefined;
  }
}

let latestSet = new ShardSet(0);
const NO_SHARDS = latestSet;

/** The shards of `layout`; none for null, when no cluster map is known yet. Does not allocate for a repeated layout. */
export function shardsOf(layout: ShardLayout | null): ShardSet {
  if (layout === null) return NO_SHARDS;
  if (latestSet.count !== layout.shardCount) latestSet = new ShardSet(layout.shardCount);
  return latestSet;
}

/** SCAN cursors of a cluster that has split begin here. Clients that parse cursors as doubles still read them exactly. */
const SPLIT_CURSORS = 2n ** 52n;

/** After a merge, the lowest 12 bits of a cursor name its layout instead of its shard, by a number from here on. */
const MERGED_TAGS = SHARDS_MAX / 2;
/** A prime, so that the tags of layouts which are a power of two apart differ. */
const HALVINGS_TAGGED = 127;

/** The position of a scan over all keys. */
export interface ScanPosition {
  readonly shard: ShardId;
  readonly position: number;
}

/** Maps keys, slots and cursors to the shards of one layout. Immutable. */
export class ShardMap extends ShardSet {
  readonly layout: ShardLayout;
  /** The version number of the layout. @see layout-version.ts */
  readonly version: number;
  /** Whether the shards are no longer those of the founding. */
  readonly hasChanged: boolean;
  readonly hashName: KeyHashName;
  /** The shard at which a scan over all shards begins. @see next */
  readonly first: ShardId = shardId(0);
  /** The shards in the order of their slots, which is also the order of scans. */
  readonly ordered: readonly ShardId[];
  /** By shard, its position in {@link ordered}. */
  readonly #ranks: readonly number[];
  readonly #hashModulo: HashModulo;
  readonly #rules: KeyRules | null;

  constructor(layout: ShardLayout, hashModulo: HashModulo) {
    const { shardCount, foundingShards, halvings, keyHash, keyRules } = layout;
    const isValid = Number.isInteger(shardCount) && shardCount >= 1 && shardCount <= SHARDS_MAX;
    assert(isValid, "there are 1..4096 shards", { shards: shardCount });
    assert(isDoubled(foundingShards ?? shardCount, shardCount), "shards split by doubling");
    super(shardCount, foundingShards);
    this.layout = { shardCount, foundingShards, keyHash, keyRules, ...(halvings ? { halvings } : {}) };
    this.version = layoutVersionOf(halvings ?? 0, shardCount);
    this.hasChanged = foundingShards !== undefined || this.version !== shardCount;
    // A merge can lower `foundingShards`, which nodes learn at different times. With crc16 it cannot.
    const orderedFrom = halvings && keyHash !== "crc16" ? rootCountOf(shardCount) : foundingShards;
    const { ordered, ranks } = shardLists(orderedFrom ?? shardCount, shardCount);
    this.ordered = ordered;
    this.#ranks = ranks;
    this.#rules = keyRules ? new KeyRules(keyRules) : null;
    this.hashName = keyHash ?? "xxhash64";
    this.#hashModulo = hashModulo;
  }

  /** The shard of `key`, a binary string. Honours `{hash tags}` and placement rules. A key has the same shard in every database. */
  shardOf(key: string): ShardId {
    if (this.count === 1) return this.ids[0] as ShardId;
    if (this.#rules !== null) return this.#shardByRules(this.#rules, key, keyStart(key), key.length);
    if (this.hashName === "crc16") return this.shardOfSlot(slotOf(keyOf(key)));
    return this.ids[this.#hashModulo(key, this.count)] as ShardId;
  }

  /** {@link shardOf} for the key of database 0 from `start` to `end` of `text`. */
  shardOfKeyIn(text: string, start: number, end: number): ShardId {
    return this.#rules === null
      ? this.#shardByHash(text, start, end)
      : this.#shardByRules(this.#rules, text, start, end);
  }

  #shardByRules(rules: KeyRules, text: string, start: number, end: number): ShardId {
    const prefixEnd = rules.prefixEnd(text, start, end);
    if (prefixEnd >= 0) return this.#shardByHash(text, start, prefixEnd);
    // A load guard lives on the shard of its key.
    const guarded = text.startsWith(GUARD_PREFIX, start) ? guardedKeyOf(text.slice(start, end)) : null;
    const guardedEnd = guarded === null ? -1 : rules.prefixEnd(guarded, 0, guarded.length);
    return guarded !== null && guardedEnd >= 0
      ? this.#shardByHash(guarded, 0, guardedEnd)
      : this.#shardByHash(text, start, end);
  }

  #shardByHash(text: string, start: number, end: number): ShardId {
    if (this.hashName === "crc16") return this.shardOfSlot(slotOf(text.slice(start, end)));
    return this.ids[this.#hashModulo(text, this.count, start, end)] as ShardId;
  }

  /** The shard that runs the script or function `name` when the call declares no keys. */
  shardOfKeylessScript(name: string): ShardId {
    return this.shardOfSlot(slotOf(name));
  }

  /** Shards divide the slots of Redis Cluster evenly, in the order of {@link ordered}. Keys follow their slots only with crc16. */
  shardOfSlot(slot: number): ShardId {
    return this.ordered[Math.floor((slot * this.count) / SLOTS)] as ShardId;
  }

  /** The slots of `shard`, both ends included. */
  slotsOf(shard: ShardId): { readonly first: number; readonly last: number } {
    const start = (at: number): number => Math.ceil((at * SLOTS) / this.count);
    const rank = this.rankOf(shard);
    return { first: start(rank), last: start(rank + 1) - 1 };
  }

  rankOf(shard: ShardId): number {
    return this.#ranks[shard] as number;
  }

  /** This map after doublings to `shardCount`. */
  doubledTo(shardCount: number): ShardMap {
    const { foundingShards = this.count } = this.layout;
    return new ShardMap({ ...this.layout, shardCount, foundingShards }, this.#hashModulo);
  }

  /** Whether shards have merged since `earlier`. A scan must then begin again, because keys have moved to shards that it has passed. */
  hasMergedSince(earlier: ShardMap): boolean {
    return this.layout.halvings !== earlier.layout.halvings;
  }

  /** The shard that a scan visits after `shard`; null after the last. A scan that spans a split may repeat keys, but misses none. */
  next(shard: ShardId): ShardId | null {
    return this.ordered[this.rankOf(shard) + 1] ?? null;
  }

  /** The SCAN cursor, in decimal, for `position` within `shard`. Until the first merge, the start of the first shard is "0". */
  formatCursor(shard: ShardId, position: number): string {
    const { halvings } = this.layout;
    if (halvings !== undefined) {
      const doublings = Math.log2(this.count / rootCountOf(this.count));
      const tag = MERGED_TAGS + doublings * HALVINGS_TAGGED + (halvings % HALVINGS_TAGGED);
      const place = BigInt(position) * BigInt(this.count) + BigInt(shard);
      return String(SPLIT_CURSORS + place * BigInt(SHARDS_MAX) + BigInt(tag));
    }
    if (this.layout.foundingShards !== undefined && (shard !== this.first || position !== 0))
      return String(SPLIT_CURSORS + BigInt(position) * BigInt(SHARDS_MAX) + BigInt(shard));
    const cursor = position * this.count + shard;
    if (Number.isSafeInteger(cursor)) return String(cursor);
    return String(BigInt(position) * BigInt(this.count) + BigInt(shard));
  }

  /**
   * The inverse of {@link formatCursor} for a cursor that is not negative, also for one from before a split. One from before a merge
   * leads to the start. null if its position is too large.
   */
  parseCursor(cursor: bigint): ScanPosition | null {
    const { foundingShards, halvings } = this.layout;
    const isSplit = this.hasChanged && cursor >= SPLIT_CURSORS;
    const count = BigInt(isSplit ? SHARDS_MAX : (foundingShards ?? this.count));
    const [rest, shard] = [(isSplit ? cursor - SPLIT_CURSORS : cursor) / count, Number(cursor % count)];
    if (halvings === undefined && shard < Math.max(MERGED_TAGS, this.count))
      return this.#positionAt(shard, rest);
    const tag = shard - MERGED_TAGS;
    if (!isSplit || tag < 0 || halvings === undefined || tag % HALVINGS_TAGGED !== halvings % HALVINGS_TAGGED)
      return { shard: this.first, position: 0 };
    const formerCount = BigInt(rootCountOf(this.count) * 2 ** Math.floor(tag / HALVINGS_TAGGED));
    return this.#positionAt(Number(rest % formerCount), rest / formerCount);
  }

  #positionAt(shard: number, position: bigint): ScanPosition | null {
    if (!Number.isSafeInteger(Number(position))) return null;
    // Another node may know of a split first. The ancestor of its shard precedes it, and holds its keys.
    return { shard: shardId(shard % this.count), position: shard < this.count ? Number(position) : 0 };
  }
}

/** Keeps the shard map of the latest layout, so that a map is built once per layout and not per request. */
export class ShardMapCache {
  readonly #hashModulo: HashModulo;
  #latest: ShardMap | null = null;

  constructor(hashModulo: HashModulo) {
    this.#hashModulo = hashModulo;
  }

  of(layout: ShardLayout): ShardMap {
    const latest = this.#latest;
    if (
      latest?.count === layout.shardCount &&
      latest.layout.foundingShards === layout.foundingShards &&
      latest.layout.halvings === layout.halvings &&
      latest.layout.keyHash === layout.keyHash &&
      latest.layout.keyRules === layout.keyRules
    )
      return latest;
    this.#latest = new ShardMap(layout, this.#hashModulo);
    return this.#latest;
  }
}

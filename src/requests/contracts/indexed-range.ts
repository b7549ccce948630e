/**
 * Merges the ordered indexes of all shards. The position in a range is a key, so it stays valid through splits, merges and failovers.
 * Keys are binary strings.
 * @see docs/decisions/0084-ordered-ranges.md
 */
import type { ShardId } from "../../foundation/base/ids.ts";
import type { ShardMap } from "../../foundation/sharding/shard-map.ts";
import type { KeyRangeQuery } from "../../storage/shard/queries/key-range.ts";
import { type CountReply, RANGE_DELAY, type RangeReply } from "../../storage/shard/queries/range-replies.ts";
import type { Query } from "../../storage/shard/query.ts";
import type { Reply } from "../../storage/shard/reply.ts";

/** The keys that all shards together index in one step, and the fewest for one shard. */
const EFFORT = Object.freeze({ total: 16_384, min: 256 });
const PAGE_KEYS_MAX = 4_096;
const LOGGED_ATTEMPTS_MAX = 8;

export interface ShardReads {
  readonly router: { readonly shardMap: ShardMap };
  /** Reads linearizably. */
  read(shard: ShardId, query: Query): Promise<Reply>;
  /** Resolves in a later turn of the event loop. */
  pause(): Promise<void>;
}

export type KeyRange = Pick<KeyRangeQuery, "database" | "prefix" | "after" | "reverse"> & {
  readonly content: "keys" | "entries";
};

/** @see RangeReply */
export interface RangeRow {
  readonly key: string;
  readonly version: number;
  readonly value: string | null;
}

/** Reads one range, page by page. Its methods return null if some shard cannot use an index. */
export class IndexedRange {
  /** All keys up to this one have been returned. */
  after: string | null;
  isDone = false;
  /** The revision at which each shard has answered for the first page. */
  readonly revisions = new Map<ShardId, number>();
  readonly #reads: ShardReads;
  readonly #range: KeyRange;
  /** The shards that have further keys, which holds as long as the map has that version. */
  #unfinished: { readonly mapVersion: number; readonly shards: readonly ShardId[] } | null = null;

  constructor(reads: ShardReads, range: KeyRange) {
    this.#reads = reads;
    this.#range = range;
    this.after = range.after;
  }

  /** Returns the next keys in order. They may be more or fewer than `wanted`. */
  async next(wanted: number): Promise<RangeRow[] | null> {
    const asked = await this.#ask<RangeReply>(this.#range.content, Math.min(wanted, PAGE_KEYS_MAX));
    if (asked === null) return null;
    const { mapVersion, shards, replies } = asked;
    // Beyond the earliest end of a page, the keys of that shard are not known yet.
    let horizon: string | null = null;
    for (const [, end] of replies)
      if (end !== null && (horizon === null || this.isBefore(end, horizon))) horizon = end;
    const rows: RangeRow[] = [];
    const unfinished: ShardId[] = [];
    for (const [index, [revision, end, keys, versions, values]] of replies.entries()) {
      const shard = shards[index] as ShardId;
      if (this.#unfinished === null) this.revisions.set(shard, revision);
      let at = 0;
      for (; at < keys.length && (horizon === null || !this.isBefore(horizon, keys[at] as string)); at++)
        rows.push({ key: keys[at] as string, version: versions[at] as number, value: values[at] ?? null });
      if (end !== null || at < keys.length) unfinished.push(shard);
    }
    this.#unfinished = { mapVersion, shards: unfinished };
    this.after = horizon ?? this.after;
    this.isDone = horizon === null;
    return rows.sort((one, other) => (this.isBefore(one.key, other.key) ? -1 : 1));
  }

  async count(): Promise<CountReply | null> {
    const replies = (await this.#ask<CountReply>("count", 0))?.replies;
    if (replies === undefined) return null;
    return [replies.reduce((sum, [count]) => sum + count, 0), replies.flatMap(([, unsure]) => unsure)];
  }

  isBefore(key: string, other: string): boolean {
    return this.#range.reverse ? key > other : key < other;
  }

  /** Asks the unfinished shards, and all shards again if the map changes meanwhile, because keys may have moved between them. */
  async #ask<Answer>(content: KeyRangeQuery["content"], wanted: number) {
    const { router } = this.#reads;
    for (;;) {
      const { version: mapVersion, ids } = router.shardMap;
      const shards = this.#unfinished?.mapVersion === mapVersion ? this.#unfinished.shards : ids;
      // Three standard deviations above a shard's share, so that one round nearly always suffices.
      const share = wanted / shards.length;
      const limit = Math.min(wanted, Math.ceil(share + 3 * Math.sqrt(share)) + 2);
      const effort = Math.max(EFFORT.min, Math.ceil(EFFORT.total / shards.length));
      const query = { ...this.#range, type: "key-range", content, after: this.after, limit, effort } as const;
      const replies = await Promise.all(shards.map((shard) => this.#askShard(shard, query)));
      if (replies.includes(null)) return null;
      if (router.shardMap.version === mapVersion) return { mapVersion, shards, replies: replies as Answer[] };
    }
  }

  async #askShard(shard: ShardId, query: KeyRangeQuery): Promise<Reply> {
    for (let logged = 0; logged < LOGGED_ATTEMPTS_MAX; await this.#reads.pause()) {
      const reply = await this.#reads.read(shard, query);
      if (typeof reply !== "number") return reply;
      if (reply === RANGE_DELAY.unaffordable) break;
      if (reply === RANGE_DELAY.logged) logged++;
    }
    return null;
  }
}

/** Tracks what a node with a volatile policy can still evict, and from which shards. */
import type { ShardId } from "../../../foundation/base/ids.ts";
import type { CacheMachine } from "../../../storage/shard/cache-machine.ts";
import type { Holding } from "./capacity-limits.ts";

/** Above the limit and without an eviction for this long, the remaining keys with an expiry count as not evictable, as lock leases are. */
const STUCK_MS = 1_000;

export class ExpiringKeys {
  readonly #byShard = new Map<ShardId, { readonly keys: number; readonly evictions: number }>();
  #keys = 0;
  #hasEvicted = false;
  #progressMs = 0;
  #isStuck = false;

  /** The number of keys with an expiry, over all replicas. */
  get count(): number {
    return this.#keys;
  }

  /** Whether eviction cannot make room, so growth has to be refused. */
  get isExhausted(): boolean {
    return this.#keys === 0 || this.#isStuck;
  }

  update(shard: ShardId, { expiring: keys, statistics: { evictions } }: CacheMachine): void {
    const before = this.#byShard.get(shard);
    this.#byShard.set(shard, { keys, evictions });
    this.#keys += keys - (before?.keys ?? 0);
    this.#hasEvicted ||= evictions > (before?.evictions ?? evictions);
  }

  /** Forgets the shards that are not `present` on this node any more, and checks whether eviction is stuck. Runs with every sweep. */
  sweep(present: ReadonlySet<ShardId>, isOver: boolean, nowMs: number): void {
    for (const [shard, { keys }] of this.#byShard) {
      if (present.has(shard)) continue;
      this.#byShard.delete(shard);
      this.#keys -= keys;
    }
    if (this.#hasEvicted || !isOver) this.#progressMs = nowMs;
    this.#hasEvicted = false;
    this.#isStuck = nowMs - this.#progressMs >= STUCK_MS;
  }

  /** Yields the size that each shard may keep so that `excess` is freed. Shards contribute in proportion to their keys with an expiry. */
  *targets(
    sizes: Iterable<readonly [ShardId, Holding]>,
    excess: Holding,
  ): Generator<readonly [ShardId, Holding]> {
    for (const [shard, size] of sizes) {
      const keys = this.#byShard.get(shard)?.keys ?? 0;
      if (keys === 0) continue;
      const kept = (unit: keyof Holding): number =>
        excess[unit] > 0
          ? Math.max(0, size[unit] - Math.ceil((excess[unit] * keys) / this.#keys))
          : Number.POSITIVE_INFINITY;
      yield [shard, { bytes: kept("bytes"), entries: kept("entries") }];
    }
  }
}

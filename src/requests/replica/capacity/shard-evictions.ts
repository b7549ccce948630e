/**
 * Brings shards that this node leads down to a target by committed removals, however far that is: one proposal at a
 * time per shard, of a bounded number of keys, and the next one as soon as the last is applied.
 *
 * A target says how much a shard may hold, not how much is to be removed. So asking twice, or three nodes asking at
 * once, removes once; and a removal that was lost on the way is simply proposed again.
 */

import type { OutcomeSink } from "../../../consensus/host/state-machine.ts";
import type { VolatilePolicy } from "../../../foundation/base/eviction-policy.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import type { Clock } from "../../../foundation/ports/clock.ts";
import type { EvictItem, EvictOp } from "../../../storage/shard/ops/evict.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import type { ShardService } from "../shard-service.ts";
import type { Holding } from "./capacity-limits.ts";

/** Keys that one entry removes, at most, unless many requests wait in the log. */
export const EVICTIONS_PER_ENTRY_MAX = 1_000;
/**
 * The next removal is proposed only when this one has passed the requests that wait in the log. To keep pace with those, it may remove so
 * many keys for each of them, up to the maximum.
 */
const BEHIND_REQUESTS = Object.freeze({ keysEach: 2, keysMax: 8_000 });
/** A target that could not be reached by then is forgotten: what was asked of it has changed. */
const TARGET_KEPT_MS = 5_000;

interface Target extends Holding {
  readonly untilMs: number;
  readonly volatile: VolatilePolicy | null;
}

export class ShardEvictions {
  readonly #service: ShardService;
  readonly #clock: Clock;
  readonly #targets = new Map<ShardId, Target>();
  /** Shards with a removal under way, or with a search for victims that continues in the next turn. */
  readonly #proposed = new Set<ShardId>();
  readonly counters = { proposals: 0 };

  constructor(service: ShardService, clock: Clock) {
    this.#service = service;
    this.#clock = clock;
  }

  /** `shard`, which this node leads, is to hold no more than `target`. Of two targets the lower one counts, unless their policies differ. */
  shrink(shard: ShardId, target: Holding, volatile: VolatilePolicy | null = null): void {
    const nowMs = this.#clock.nowMs();
    const before = this.#targets.get(shard);
    const known = before !== undefined && before.untilMs > nowMs && before.volatile === volatile;
    this.#targets.set(shard, {
      bytes: known ? Math.min(before.bytes, target.bytes) : target.bytes,
      entries: known ? Math.min(before.entries, target.entries) : target.entries,
      untilMs: nowMs + TARGET_KEPT_MS,
      volatile,
    });
    this.#advance(shard);
  }

  /** Removes keys of `shard` that nobody uses, unless a removal is under way there. */
  removeIdle(shard: ShardId, choose: () => EvictItem[]): void {
    if (!this.#proposed.has(shard)) this.#propose(shard, { type: "evict", reason: "idle", items: choose() });
  }

  #advance(shard: ShardId): void {
    const target = this.#targets.get(shard);
    if (target === undefined || this.#proposed.has(shard)) return;
    const cache = this.#service.machine(shard)?.cache;
    const leads = this.#service.group(shard)?.isReadyLeader === true;
    const bytes = (cache?.accountedBytes ?? 0) - target.bytes;
    const entries = (cache?.entryCount ?? 0) - target.entries;
    if (
      cache === undefined ||
      !leads ||
      target.untilMs <= this.#clock.nowMs() ||
      (bytes <= 0 && entries <= 0)
    ) {
      this.#targets.delete(shard);
      return;
    }
    const { volatile } = target;
    const waiting = this.#service.group(shard)?.waiting ?? 0;
    const keysMax = Math.max(
      EVICTIONS_PER_ENTRY_MAX,
      Math.min(BEHIND_REQUESTS.keysMax, BEHIND_REQUESTS.keysEach * waiting),
    );
    const items = cache.victims.coldest({ bytes, entries }, keysMax, volatile);
    if (items.length === 0 && cache.victims.wasInterrupted) {
      this.#proposed.add(shard);
      this.#clock.defer(() => {
        this.#proposed.delete(shard);
        this.#advance(shard);
      });
      return;
    }
    // Otherwise keys that get an expiry later would be evicted for a need that has passed.
    if (volatile !== null && items.length === 0) this.#targets.delete(shard);
    this.#propose(shard, {
      type: "evict",
      reason: "memory",
      // An entry spares locked keys, so it would be proposed again and again for as long as their transaction lasts.
      items: items.filter(({ key }) => !cache.isLocked(key)),
      ...(volatile === null ? {} : { onlyExpiring: true }),
    });
  }

  #propose(shard: ShardId, op: EvictOp): void {
    if (op.items.length === 0) return;
    this.#proposed.add(shard);
    this.counters.proposals++;
    const ended = (): void => {
      this.#proposed.delete(shard);
    };
    const sink: OutcomeSink<Reply> = {
      answered: () => {
        ended();
        this.#advance(shard);
      },
      // Not at once again: whoever wants the shard smaller asks again, if this node still leads by then.
      dropped: ended,
    };
    this.#service.evict(shard, op, sink);
  }
}

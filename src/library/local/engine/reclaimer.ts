/**
 * Decides which stripe gives up memory, and how. The limits belong to the whole store, so a write to one stripe may evict
 * from another. Expired keys go first, then garbage, and live keys only if the policy allows it.
 */
import {
  compact,
  EXPIRY_SCANS,
  GARBAGE_BEFORE_EVICTION,
  GARBAGE_BEFORE_REFUSAL,
  sweepExpired,
} from "./cleaning.ts";
import { Counter, Field } from "./control.ts";
import { evictEntry, evictSegment, PROBATION_SHARE } from "./eviction.ts";
import type { Key } from "./key.ts";
import { NONE, offsetOf, PAYLOAD_BYTES, Queue } from "./layout.ts";
import type { Stripe, StripeContext } from "./stripe.ts";

const ALL_SEGMENTS = Number.POSITIVE_INFINITY;
/** Segments in a row whose used records get a second chance. Each further one demands one more use, which bounds the pause. */
const SPARED_SEGMENTS_MAX = 32;
/** The maximum attempts of a write to free space, which other threads may take first. */
const ATTEMPTS_MAX = 10_000;

/** The stripes of an engine, and its synchronization. */
export interface LockedStripes {
  readonly context: StripeContext;
  readonly stripes: readonly Stripe[];
  read(key: Key, reader: (stripe: Stripe, record: number) => void, argument: undefined): void;
  exclusive<Result>(stripe: Stripe, work: (stripe: Stripe) => Result): Result;
}

export class Reclaimer {
  readonly #engine: LockedStripes;

  constructor(engine: LockedStripes) {
    this.#engine = engine;
  }

  /** Makes room for a write to `key`: `blocks` blocks, or with 0 one entry. Returns whether to try the write again. */
  makeRoom(key: Key, blocks: number, attempts: number): boolean {
    if (attempts >= ATTEMPTS_MAX) return false;
    if (blocks === 0) return this.#limitEntries(this.#engine.context.entriesMax - 1);
    const { pool } = this.#engine.context;
    let steps = 0;
    for (let free = pool.free, spared = 0; steps === 0 || free < blocks; steps++) {
      const usesMin = 1 + Math.max(0, spared - SPARED_SEGMENTS_MAX);
      // A growing collection or session must not be evicted to make room for itself.
      this.#engine.read(key, touch, undefined);
      // Another thread may have freed memory meanwhile, and compaction may have left room in the tail.
      if (!this.#freeMemory(usesMin)) return steps > 0 || (attempts === 0 && pool.free >= blocks);
      spared = pool.free > free ? 0 : spared + 1;
      free = pool.free;
    }
    return true;
  }

  /** Evicts until a store that was loaded beyond its limits is within them, if the policy allows it. */
  enforceLimits(): void {
    const { pool, entriesMax } = this.#engine.context;
    this.#limitEntries(entriesMax);
    while (pool.free < 0 && this.#freeMemory(Number.POSITIVE_INFINITY));
    pool.trim();
  }

  /** Does one step of the maintenance that a stripe needs at `nowMs`. Returns false if it needs none. */
  maintain(stripe: Stripe, nowMs: number): boolean {
    return this.#engine.exclusive(
      stripe,
      () =>
        sweepExpired(stripe, nowMs, ALL_SEGMENTS) ||
        compact(stripe, GARBAGE_BEFORE_EVICTION) ||
        shrink(stripe),
    );
  }

  /** Removes keys until at most `entries` remain. Returns false if that is impossible. */
  #limitEntries(entries: number): boolean {
    while (this.#engine.context.control.total(Field.ENTRIES) > entries) if (!this.#freeEntry()) return false;
    return true;
  }

  #freeEntry(): boolean {
    const { stripes, context } = this.#engine;
    if (context.usesMax === 0) return stripes.some((stripe) => this.#sweep(stripe, ALL_SEGMENTS));
    let fullest = stripes[0] as Stripe;
    for (const stripe of stripes)
      if (stripe.state.get(Field.ENTRIES) > fullest.state.get(Field.ENTRIES)) fullest = stripe;
    if (!this.#sweep(fullest, EXPIRY_SCANS)) this.#engine.exclusive(fullest, evictEntry);
    return true;
  }

  /** Does one step towards a free block. Returns false if nothing is left to do. */
  #freeMemory(usesMin: number): boolean {
    const engine = this.#engine;
    const queue = this.#queueToEvictFrom();
    const victim = engine.context.usesMax === 0 ? null : this.#stripeWithOldestSegment(queue);
    if (victim === null) return engine.stripes.some((stripe) => this.#freeWithoutEviction(stripe));
    if (!this.#sweep(victim, EXPIRY_SCANS))
      engine.exclusive(
        victim,
        () =>
          shrink(victim) || compact(victim, GARBAGE_BEFORE_EVICTION) || evictSegment(victim, queue, usesMin),
      );
    return true;
  }

  #freeWithoutEviction(stripe: Stripe): boolean {
    const work = (): boolean => compact(stripe, GARBAGE_BEFORE_REFUSAL) || shrink(stripe);
    return this.#sweep(stripe, ALL_SEGMENTS) || this.#engine.exclusive(stripe, work);
  }

  #sweep(stripe: Stripe, scansMax: number): boolean {
    const earliest = stripe.state.counter(Counter.EARLIEST_EXPIRY);
    if (earliest === Number.POSITIVE_INFINITY) return false;
    const nowMs = stripe.context.nowMs();
    return earliest <= nowMs && this.#engine.exclusive(stripe, () => sweepExpired(stripe, nowMs, scansMax));
  }

  #queueToEvictFrom(): Queue {
    const { control, pool } = this.#engine.context;
    if (control.states.every((state) => state.get(Field.OLDEST + Queue.MAIN) === NONE))
      return Queue.PROBATION;
    const bytes = control.states.reduce((sum, state) => sum + state.counter(Counter.PROBATION_BYTES), 0);
    return bytes > PROBATION_SHARE * pool.limit * PAYLOAD_BYTES ? Queue.PROBATION : Queue.MAIN;
  }

  /** Finds the stripe to evict from. It takes no locks, because stale data only selects a slightly younger segment. */
  #stripeWithOldestSegment(queue: Queue): Stripe | null {
    let oldest: Stripe | null = null;
    let oldestSerial = Number.POSITIVE_INFINITY;
    for (const stripe of this.#engine.stripes) {
      const segment = stripe.state.get(Field.OLDEST + queue);
      if (segment === NONE) continue;
      const serial = stripe.log.serialOf(segment);
      if (oldest !== null && !(serial < oldestSerial)) continue;
      oldest = stripe;
      oldestSerial = serial;
    }
    return oldest;
  }
}

function touch(stripe: Stripe, record: number): void {
  if (record !== NONE) stripe.touch(stripe.memory.view(record), offsetOf(record));
}

function shrink(stripe: Stripe): boolean {
  const page = stripe.index.shrink();
  if (page !== NONE) stripe.context.pool.release(stripe.state, page);
  return page !== NONE;
}

/**
 * Evicts from the queues of one stripe. All functions need the stripe's lock.
 *
 * A cursor, the hand, visits the oldest record of a queue. An unused one is evicted; a used one moves to the end of the main
 * queue with a quarter of its uses. `lru` has only the main queue, which makes this CLOCK. With `lfu`, new keys begin in a
 * small probation queue, so keys that are never used again leave early.
 * @see Yang et al., "FIFO queues are all you need for cache eviction" (S3-FIFO), SOSP 2023
 */
import { Field } from "./control.ts";
import { advance, BLOCK_HEADER_BYTES, Block, NONE, offsetOf, Queue } from "./layout.ts";
import { DEAD, flagsOf, sizeOf } from "./record.ts";
import { segmentOf } from "./segment-log.ts";
import type { Stripe } from "./stripe.ts";

/** The highest count of uses. More than one bit, so that the hottest keys stand out even when every key has been used. */
export const USES_MAX = 15;
/** Eviction takes from the probation queue while that queue exceeds this share of the keys or of the memory. */
export const PROBATION_SHARE = 0.1;
/** Records that the eviction of one key passes before it also takes used ones, which bounds the pause. */
const SECOND_CHANCES_MAX = 16_384;
/** Beyond {@link SECOND_CHANCES_MAX}, the use count that saves a record from eviction rises by one per this many steps. */
const STEPS_PER_USE = 256;

/** Evicts one key, unless the stripe has none. */
export function evictEntry(stripe: Stripe): void {
  const { state } = stripe;
  const entries = state.get(Field.ENTRIES);
  for (let steps = 0; entries > 0 && state.get(Field.ENTRIES) === entries; steps++) {
    const queue =
      state.get(Field.PROBATION_ENTRIES) > PROBATION_SHARE * entries ? Queue.PROBATION : Queue.MAIN;
    advanceHand(stripe, queue, 1 + Math.max(0, steps - SECOND_CHANCES_MAX) / STEPS_PER_USE);
  }
}

/** Moves the hand over the oldest segment of a queue, or until an eviction has freed extents. Records with `usesMin` uses stay. */
export function evictSegment(stripe: Stripe, queue: Queue, usesMin: number): void {
  const { state } = stripe;
  const segment = state.get(Field.OLDEST + queue);
  if (segment === NONE) return;
  const blocks = state.get(Field.BLOCKS);
  stripe.log.seal(segment);
  while (state.get(Field.OLDEST + queue) === segment && state.get(Field.BLOCKS) >= blocks)
    advanceHand(stripe, queue, usesMin);
}

function advanceHand(stripe: Stripe, queue: Queue, usesMin: number): void {
  const { state, memory, context } = stripe;
  const segment = state.get(Field.OLDEST + queue);
  const hand = state.get(Field.HAND + queue);
  if (hand === memory.field(segment, Block.USED_BYTES)) {
    stripe.log.release(segment);
    return;
  }
  const record = advance(segment, BLOCK_HEADER_BYTES + hand);
  const view = memory.view(record);
  state.add(Field.HAND + queue, sizeOf(view, offsetOf(record)));
  if ((flagsOf(view, offsetOf(record)) & DEAD) !== 0) return;
  const owner = stripe.fragments.ownerOf(record);
  const isExpired = stripe.isExpired(owner);
  const uses = stripe.usesOf(owner);
  const stays = uses >= usesMin || (owner !== record && !mayEvictOwner(stripe, owner, segment));
  if (!isExpired && stays && stripe.relocate(record, Queue.MAIN, uses >> 2)) return;
  const key = stripe.keyOf(owner);
  if (queue === Queue.PROBATION) context.ghosts?.add(key.hash, context.control.total(Field.ENTRIES));
  stripe.drop(key, owner, isExpired ? "expired" : "evicted");
}

/**
 * Whether the hand at a fragment in `segment` may evict its owner. Fragments usually lie just before their owner. If compaction has
 * separated them, the hand may have reduced the owner's uses only a moment ago.
 */
function mayEvictOwner({ log, memory }: Stripe, owner: number, segment: number): boolean {
  const home = segmentOf(owner);
  return (
    home === segment || home === memory.field(segment, Block.NEWER) || log.queueOf(home) === Queue.PROBATION
  );
}

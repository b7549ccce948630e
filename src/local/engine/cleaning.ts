/**
 * Frees the memory of a stripe, about one segment at a time: expiry, compaction and eviction. All functions need the
 * stripe's lock. Writes pay for this work, so a store has no timer and no background thread.
 */
import { assert } from "../../base/assert.ts";
import { Counter, Field } from "./control.ts";
import { advance, BLOCK_HEADER_BYTES, Block, NONE, offsetOf, PAYLOAD_BYTES } from "./layout.ts";
import { DEAD, expiryOf, flagsOf, NEVER, sizeOf } from "./record.ts";
import type { Stripe } from "./stripe.ts";

/** Shares of dead bytes at which a stripe is compacted: after any write, instead of evicting, and instead of refusing. */
export const GARBAGE_ROUTINE = 1 / 4;
export const GARBAGE_BEFORE_EVICTION = 1 / 8;
export const GARBAGE_BEFORE_REFUSAL = 1 / 64;

/** Segments that a write examines for expired keys, and that it sweeps, for each segment that it opens. */
export const EXPIRY_LOOKS = 64;
const EXPIRY_SWEEPS = 3;
/** Used records that one eviction skips. It then takes the next record, which bounds the pause. */
const SECOND_CHANCES_MAX = 16_384;

/** The share of cleaning that follows a write. */
export function cleanAfterWrite(stripe: Stripe): void {
  const { log, state } = stripe;
  if (log.hasGrown) {
    log.hasGrown = false;
    const nowMs = stripe.context.nowMs();
    for (let sweeps = 0; sweeps < EXPIRY_SWEEPS && sweepExpired(stripe, nowMs, EXPIRY_LOOKS); ) sweeps++;
  }
  if (state.counter(Counter.DEAD_BYTES) > 2 * PAYLOAD_BYTES) compact(stripe, GARBAGE_ROUTINE);
}

/** Removes the expired keys of the next segment that may have some. Returns false if none of `looksMax` segments does. */
export function sweepExpired(stripe: Stripe, nowMs: number, looksMax: number): boolean {
  const { log, state, memory } = stripe;
  if (state.counter(Counter.EARLIEST_EXPIRY) > nowMs) return false;
  const segments = state.get(Field.SEGMENTS);
  let earliest = NEVER;
  for (let looks = Math.min(segments, looksMax); looks > 0; looks--) {
    const segment = log.next(Field.EXPIRY_CURSOR);
    earliest = Math.min(earliest, log.earliestExpiry(segment));
    if (earliest > nowMs) continue;
    log.setEarliestExpiry(segment, NEVER);
    log.eachLive(segment, (record) => {
      if (expiryOf(memory.view(record), offsetOf(record)) > nowMs) log.noteExpiry(record);
      else drop(stripe, record, Counter.EXPIRATIONS);
    });
    return true;
  }
  if (segments <= looksMax) state.setCounter(Counter.EARLIEST_EXPIRY, earliest);
  return false;
}

/** Empties one segment if at least `garbageShare` of the stripe's records are dead. Returns whether it did. */
export function compact(stripe: Stripe, garbageShare: number): boolean {
  const { log, state, memory } = stripe;
  const deadBytes = state.counter(Counter.DEAD_BYTES);
  const recordBytes = state.counter(Counter.RECORD_BYTES);
  if (deadBytes === 0 || deadBytes < garbageShare * recordBytes || !log.ensureSpare()) return false;
  // Some segment has at least the average share of garbage.
  for (let looks = state.get(Field.SEGMENTS); looks > 0; looks--) {
    const segment = log.next(Field.COMPACTION_CURSOR);
    const usedBytes = memory.field(segment, Block.USED_BYTES);
    if (memory.field(segment, Block.DEAD_BYTES) * recordBytes < deadBytes * usedBytes) continue;
    evacuate(stripe, segment);
    return true;
  }
  return false;
}

/** Moves the live records of a segment to the tail and frees it. They must fit the tail or the spare block. */
export function evacuate(stripe: Stripe, segment: number): void {
  const { log } = stripe;
  log.seal(segment);
  log.eachLive(segment, (record) =>
    assert(stripe.relocate(record, stripe.usesOf(record)), "compaction has room"),
  );
  log.release(segment);
  stripe.state.count(Counter.COMPACTIONS, 1);
}

/** Evicts one key. Returns false if the stripe has none. */
export function evictEntry(stripe: Stripe): boolean {
  const { state } = stripe;
  const entries = state.get(Field.ENTRIES);
  for (let steps = 0; entries > 0 && state.get(Field.ENTRIES) === entries; steps++)
    advanceHand(stripe, steps < SECOND_CHANCES_MAX);
  return entries > 0;
}

/** Moves the hand over the oldest segment, or until an eviction has freed extents. Returns false if there is no segment. */
export function evictSegment(stripe: Stripe, sparesUsed: boolean): boolean {
  const { state } = stripe;
  const segment = state.get(Field.OLDEST);
  if (segment === NONE) return false;
  const blocks = state.get(Field.BLOCKS);
  stripe.log.seal(segment);
  while (state.get(Field.OLDEST) === segment && state.get(Field.BLOCKS) >= blocks)
    advanceHand(stripe, sparesUsed);
  return true;
}

/**
 * One step of the CLOCK algorithm, with the log as its ring. The oldest record is evicted, unless it was used: then it
 * moves to the tail with one use less. LRU counts one use and LFU several, as in the cluster.
 */
function advanceHand(stripe: Stripe, sparesUsed: boolean): void {
  const { state, memory } = stripe;
  const segment = state.get(Field.OLDEST);
  const hand = state.get(Field.HAND);
  if (hand === memory.field(segment, Block.USED_BYTES)) {
    stripe.log.release(segment);
    return;
  }
  const record = advance(segment, BLOCK_HEADER_BYTES + hand);
  const view = memory.view(record);
  state.add(Field.HAND, sizeOf(view, offsetOf(record)));
  if ((flagsOf(view, offsetOf(record)) & DEAD) !== 0) return;
  const uses = sparesUsed ? stripe.usesOf(record) : 0;
  if (stripe.isExpired(record)) drop(stripe, record, Counter.EXPIRATIONS);
  else if (uses === 0 || !stripe.relocate(record, uses - 1)) drop(stripe, record, Counter.EVICTIONS);
}

function drop(stripe: Stripe, record: number, counter: number): void {
  stripe.remove(stripe.keyOf(record), record);
  stripe.state.count(counter, 1);
}

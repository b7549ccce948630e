/**
 * Frees the memory of a stripe, about one segment at a time: expiry and compaction. All functions need the
 * stripe's lock. Writes do this work, so a store has no timer and no background thread.
 */
import { assert } from "../../../foundation/base/assert.ts";
import { Counter, Field } from "./control.ts";
import { Block, offsetOf, PAYLOAD_BYTES } from "./layout.ts";
import { expiryOf, NEVER } from "./record.ts";
import type { Stripe } from "./stripe.ts";

/** Shares of dead bytes at which a stripe is compacted: after any write, instead of evicting, and instead of refusing. */
export const GARBAGE_ROUTINE = 1 / 4;
export const GARBAGE_BEFORE_EVICTION = 1 / 8;
export const GARBAGE_BEFORE_REFUSAL = 1 / 64;

/** Segments that a write examines for expired keys, and that it sweeps, for each segment that it opens. */
export const EXPIRY_SCANS = 64;
const EXPIRY_SWEEPS = 3;

/** Does the bounded amount of expiry and compaction that follows a write. */
export function cleanAfterWrite(stripe: Stripe): void {
  const { log, state } = stripe;
  if (log.hasGrown) {
    log.hasGrown = false;
    const nowMs = stripe.context.nowMs();
    for (let sweeps = 0; sweeps < EXPIRY_SWEEPS && sweepExpired(stripe, nowMs, EXPIRY_SCANS);) sweeps++;
  }
  if (state.counter(Counter.DEAD_BYTES) > 2 * PAYLOAD_BYTES) compact(stripe, GARBAGE_ROUTINE);
}

/** Removes the expired keys of the next segment that may have some. Returns false if none of `scansMax` segments does. */
export function sweepExpired(stripe: Stripe, nowMs: number, scansMax: number): boolean {
  const { log, state, memory } = stripe;
  if (state.counter(Counter.EARLIEST_EXPIRY) > nowMs) return false;
  const segments = state.get(Field.SEGMENTS);
  let earliest = NEVER;
  for (let left = Math.min(segments, scansMax); left > 0; left--) {
    const segment = log.next(Field.EXPIRY_CURSOR);
    earliest = Math.min(earliest, log.earliestExpiry(segment));
    if (earliest > nowMs) continue;
    log.setEarliestExpiry(segment, NEVER);
    log.eachLive(segment, (record) => {
      if (expiryOf(memory.view(record), offsetOf(record)) > nowMs) log.noteExpiry(record);
      else stripe.drop(stripe.keyOf(record), record, "expired");
    });
    return true;
  }
  if (segments <= scansMax) state.setCounter(Counter.EARLIEST_EXPIRY, earliest);
  return false;
}

/** Empties one segment if at least `garbageShare` of the stripe's records are dead. Returns whether it did. */
export function compact(stripe: Stripe, garbageShare: number): boolean {
  const { log, state, memory } = stripe;
  const deadBytes = state.counter(Counter.DEAD_BYTES);
  const recordBytes = state.counter(Counter.RECORD_BYTES);
  if (deadBytes === 0 || deadBytes < garbageShare * recordBytes || !log.ensureSpare()) return false;
  // Some segment has at least the average share of garbage.
  for (let left = state.get(Field.SEGMENTS); left > 0; left--) {
    const segment = log.next(Field.COMPACTION_CURSOR);
    const usedBytes = memory.field(segment, Block.USED_BYTES);
    if (memory.field(segment, Block.DEAD_BYTES) * recordBytes < deadBytes * usedBytes) continue;
    evacuate(stripe, segment);
    return true;
  }
  return false;
}

/** Moves the live records of a segment to the tail of its queue and frees it. They must fit the tail or the spare block. */
export function evacuate(stripe: Stripe, segment: number): void {
  const { log } = stripe;
  log.seal(segment);
  log.eachLive(segment, (record) =>
    assert(stripe.relocate(record, log.queueOf(segment), stripe.usesOf(record)), "compaction has room"),
  );
  log.release(segment);
  stripe.state.count(Counter.COMPACTIONS, 1);
}

/** Checks the memory of a store against itself: every block has one purpose, and all counters and indexes are exact. */
import assert from "node:assert/strict";
import { Counter, Field } from "../../../src/library/local/engine/control.ts";
import { Block, NONE, offsetOf, PAYLOAD_BYTES, Queue } from "../../../src/library/local/engine/layout.ts";
import {
  expiryOf,
  extentsOf,
  fragmentsOf,
  isFragment,
  keyLengthOf,
  sizeOf,
} from "../../../src/library/local/engine/record.ts";

export function checkInvariants(store): void {
  const { engine } = store.core;
  for (const stripe of engine.stripes) engine.exclusive(stripe, checkStripe);
}

function checkStripe(stripe): void {
  const { state, memory, log, index } = stripe;
  const pages = [...new Set<number>(state.directory.subarray(0, 2 ** state.get(Field.DEPTH)))];
  const blocks = [...pages, state.get(Field.SPARE)].filter((block) => block !== NONE);
  const totals = { entries: 0, segments: 0, recordBytes: 0, deadBytes: 0, keyBytes: 0 };
  const [fragments, owned] = [new Map(), new Map()];
  const probation = [0, 0];
  for (const [queue, segment] of segmentsOf(stripe)) {
    assert.equal(log.queueOf(segment), queue);
    let deadBytes = memory.field(segment, Block.USED_BYTES);
    log.eachLive(segment, (record) => {
      const [view, at] = [memory.view(record), offsetOf(record)];
      const keys = isFragment(view, at) ? 0 : 1;
      if (keys === 0) fragments.set(record, stripe.fragments.ownerOf(record));
      else assert.equal(index.find(stripe.keyOf(record)), record);
      for (const fragment of fragmentsOf(view, at)) owned.set(fragment, record);
      assert.ok(
        expiryOf(view, at) >= Math.max(log.earliestExpiry(segment), state.counter(Counter.EARLIEST_EXPIRY)),
      );
      blocks.push(...extentsOf(view, at));
      deadBytes -= sizeOf(view, at);
      totals.entries += keys;
      totals.keyBytes += keyLengthOf(view, at);
      if (queue === Queue.MAIN) return;
      probation[0] += keys;
      probation[1] += sizeOf(view, at) + extentsOf(view, at).length * PAYLOAD_BYTES;
    });
    assert.equal(memory.field(segment, Block.DEAD_BYTES), deadBytes);
    blocks.push(segment);
    totals.segments++;
    totals.recordBytes += memory.field(segment, Block.USED_BYTES);
    totals.deadBytes += deadBytes;
  }
  assert.deepEqual(probation, [state.get(Field.PROBATION_ENTRIES), state.counter(Counter.PROBATION_BYTES)]);
  assert.deepEqual(fragments, owned);
  assert.deepEqual(totals, {
    keyBytes: state.counter(Counter.KEY_BYTES),
    entries: state.get(Field.ENTRIES),
    segments: state.get(Field.SEGMENTS),
    recordBytes: state.counter(Counter.RECORD_BYTES),
    deadBytes: state.counter(Counter.DEAD_BYTES),
  });
  assert.equal(
    pages.reduce((sum, page) => sum + memory.field(page, Block.SLOTS_USED), 0),
    totals.entries,
  );
  assert.equal(pages.length, state.get(Field.PAGES));
  assert.deepEqual(
    blocks.sort((left, right) => left - right),
    stripe.context.pool.blocksOf(state),
  );
  assert.equal(blocks.length, state.get(Field.BLOCKS));
}

function* segmentsOf({ state, memory }) {
  for (const queue of Object.values(Queue))
    for (let at = state.get(Field.OLDEST + queue); at !== NONE; at = memory.field(at, Block.NEWER))
      yield [queue, at];
}

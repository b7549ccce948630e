/**
 * Rebuilds a stripe from its segments: index, counters, and the set of its blocks. This repairs whatever a terminated
 * thread left behind. It also creates and clears a stripe.
 *
 * A rebuild may itself be interrupted at any point. It changes no key or value, so the next one reaches the same result.
 */
import { assert } from "../../../foundation/base/assert.ts";
import { evacuate } from "./cleaning.ts";
import { Counter, Field } from "./control.ts";
import { Block, NONE, offsetOf, PAYLOAD_BYTES, Queue } from "./layout.ts";
import { extentsOf, isExtended, isFragment, versionOf } from "./record.ts";
import type { Stripe } from "./stripe.ts";

/** Makes a stripe consistent after a write to it was interrupted. That write takes effect completely or not at all. */
export function repair(stripe: Stripe): void {
  stripe.undo();
  rebuild(stripe);
  stripe.state.count(Counter.REPAIRS, 1);
}

export function clear(stripe: Stripe): void {
  stripe.state.set(Field.IS_CLEARING, 1);
  rebuild(stripe);
}

export function rebuild(stripe: Stripe): void {
  const { memory, state, log, index } = stripe;
  const { pool } = stripe.context;
  const blocks = pool.blocksOf(state);
  state.set(Field.BLOCKS, blocks.length);
  if (state.get(Field.IS_CLEARING) === 1)
    for (const block of blocks) memory.setField(block, Block.IS_SEGMENT, 0);
  state.set(Field.IS_CLEARING, 0);

  const segments = blocks.filter((block) => memory.field(block, Block.IS_SEGMENT) === 1);
  segments.sort((left, right) => log.serialOf(left) - log.serialOf(right));
  log.reset();
  for (const segment of segments) log.adopt(segment);

  // The unused blocks include the former index pages. The same keys never need more pages, so a full store can be rebuilt too.
  const unused = unusedBlocks(stripe, blocks, segments);
  const takeBlock = (): number => unused.pop() ?? pool.claim(state);
  const firstPage = takeBlock();
  assert(firstPage !== NONE, "a stripe has a block for its index");
  index.reset(firstPage);
  const fragments: number[] = [];
  for (const segment of segments)
    log.eachLive(segment, (record) => {
      if (isFragment(memory.view(record), offsetOf(record))) fragments.push(record);
      else indexRecord(stripe, record, takeBlock);
    });
  stripe.fragments.repair(segments, fragments);
  state.set(Field.SPARE, takeBlock());

  // Find the unused blocks again, because a superseded record may have had extents.
  const kept = new Set([state.get(Field.SPARE), ...state.directory.subarray(0, 2 ** state.get(Field.DEPTH))]);
  for (const block of unusedBlocks(stripe, blocks, segments))
    if (!kept.has(block)) pool.release(state, block);
  resumeCompaction(stripe);
}

/** Blocks that are neither segments nor extents of live records, highest first. */
function unusedBlocks(stripe: Stripe, blocks: readonly number[], segments: readonly number[]): number[] {
  const used = new Set(segments);
  for (const segment of segments)
    stripe.log.eachLive(segment, (record) => {
      const view = stripe.memory.view(record);
      if (isExtended(view, offsetOf(record)))
        for (const extent of extentsOf(view, offsetOf(record))) used.add(extent);
    });
  return blocks.filter((block) => !used.has(block)).reverse();
}

/**
 * Adds a record to the index. If a key has two live records, the later one wins: its write was interrupted just before marking
 * the other dead. Records in different queues have no order, but they are equal copies.
 */
function indexRecord(stripe: Stripe, record: number, takeBlock: () => number): void {
  const { index, memory } = stripe;
  const key = stripe.keyOf(record);
  const earlier = index.find(key);
  if (earlier === NONE) {
    assert(index.makeRoom(key.hash, takeBlock), "a rebuilt index fits the blocks of the former one");
    index.insert(key.hash, record);
    return;
  }
  assert(
    versionOf(memory.view(earlier), offsetOf(earlier)) <= versionOf(memory.view(record), offsetOf(record)),
    "the records of a key lie in the order of their versions",
  );
  stripe.log.kill(earlier);
  index.replace(key.hash, earlier, record);
}

/**
 * An interrupted compaction may have turned the spare block into the tail. Without a spare, a full stripe could never
 * compact again. The rest of the half-emptied segment fits that tail, so emptying it restores the spare. A store with a
 * probation queue evicts, which restores the spare too.
 */
function resumeCompaction(stripe: Stripe): void {
  const { state, memory } = stripe;
  const tail = state.get(Field.TAIL + Queue.MAIN);
  if (state.get(Field.SPARE) !== NONE || tail === NONE) return;
  const roomBytes = PAYLOAD_BYTES - memory.field(tail, Block.USED_BYTES);
  for (
    let segment = state.get(Field.OLDEST + Queue.MAIN);
    segment !== tail;
    segment = memory.field(segment, Block.NEWER)
  ) {
    if (memory.field(segment, Block.USED_BYTES) - memory.field(segment, Block.DEAD_BYTES) > roomBytes)
      continue;
    evacuate(stripe, segment);
    return;
  }
}

import { expect, test } from "vitest";
import { Random } from "../../../../src/foundation/base/random.ts";
import { ExpiryHeap } from "../../../../src/storage/store/engine/expiry-heap.ts";
import { initRecord, NOT_EXPIRING, recordBytesFor } from "../../../../src/storage/store/engine/record.ts";
import { SEGMENT_BYTES, SegmentPool } from "../../../../src/storage/store/engine/segment.ts";

test("each record finds its expiry in a heap with more positions than a record can store", () => {
  const [pool, random, bytes] = [new SegmentPool(), new Random(1, 0), recordBytesFor(0, 0)];
  const segment = pool.allocate(bytes, SEGMENT_BYTES);
  const heap = new ExpiryHeap(pool, 7);
  const records = Array.from({ length: 60 }, () => ({ at: segment.take(bytes), timeMs: null }));
  for (const { at } of records) initRecord(segment.view, at, 0, bytes);
  const timeOf = ({ at }) => {
    const position = heap.positionOf(segment, at);
    return position === NOT_EXPIRING ? null : heap.timeAt(position);
  };
  for (let step = 0; step < 1_000; step++) {
    const record = records[random.nextBelow(records.length)];
    const position = heap.positionOf(segment, record.at);
    record.timeMs = position !== NOT_EXPIRING && random.nextBelow(3) === 0 ? null : random.nextBelow(1e6);
    if (record.timeMs === null) heap.remove(position);
    else heap.set(segment.addressOf(record.at), position, record.timeMs, 0);
    expect(records.map(timeOf)).toEqual(records.map(({ timeMs }) => timeMs));
  }
});

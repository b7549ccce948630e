import * as fc from "fast-check";
import { expect, test } from "vitest";
import { ByteQueue, CHUNK_BYTES } from "../../../../src/foundation/base/buffers/byte-queue.ts";

const bytesAt = (queue, position, length) =>
  Buffer.from(Uint8Array.from({ length }, (_, at) => queue + ((position + at) % 251)));

test("queues that exchange chunks each return what was pushed, and their copies never change", async () => {
  const length = fc.oneof(fc.nat(300), fc.nat(2 * CHUNK_BYTES), fc.constant(CHUNK_BYTES));
  await fc.assert(
    fc.property(fc.array(fc.tuple(fc.nat(1), length, length), { maxLength: 12 }), (steps) => {
      const queues = [new ByteQueue(), new ByteQueue()];
      const copies = steps.map(([number, pushed, dropped]) => {
        const queue = queues[number];
        const source = new Uint8Array(pushed + 3);
        source.set(bytesAt(number, queue.end, pushed), 3);
        queue.push(new DataView(source.buffer), 3, pushed);
        queue.dropBefore(Math.min(queue.end, queue.start + dropped));
        return { number, start: queue.start, bytes: queue.read(queue.start, queue.end - queue.start) };
      });
      return copies.every(({ number, start, bytes }) => bytesAt(number, start, bytes.length).equals(bytes));
    }),
    { numRuns: 40 },
  );
});

test("dropped bytes cannot be read", () => {
  const queue = new ByteQueue();
  queue.push(new DataView(new ArrayBuffer(8)), 0, 8);
  queue.dropBefore(4);
  expect(() => queue.read(3, 2)).toThrow("a read lies within the queue");
});

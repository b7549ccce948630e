/** The linked list of a lane's batches, against an array. */
import { deepStrictEqual } from "node:assert/strict";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { BatchQueue } from "../../../../src/requests/routing/batches/batch-queue.ts";
import { BatchBuffer, RequestBatch } from "../../../../src/requests/routing/batches/request-batch.ts";
import { PendingRequest } from "../../../../src/requests/routing/pending-request.ts";

const OWNER = { shard: 0 };
const newRequest = (deadlineMs) => new PendingRequest(null, "read", 0, null, null, deadlineMs, null);

test("batches are appended at the end and removed from anywhere", async () => {
  const idsOf = (batches) => batches.map(({ oldest }) => oldest.deadlineMs);
  await fc.assert(
    fc.property(fc.array(fc.nat(12), { maxLength: 200, size: "max" }), (steps) => {
      const queue = new BatchQueue();
      const model = [];
      for (const [id, at] of steps.entries()) {
        if (at < model.length) queue.remove(model.splice(at, 1)[0]);
        else {
          model.push(RequestBatch.of(OWNER, newRequest(id)));
          queue.append(model.at(-1));
        }
        deepStrictEqual([queue.size, idsOf(queue.batches())], [model.length, idsOf(model)]);
      }
    }),
  );
});

test("only unanswered requests are listed, in order", () => {
  const queue = new BatchQueue();
  const batch = new RequestBatch(OWNER, "read", new BatchBuffer(), 0);
  for (const timeoutMs of [1, 4, 2]) batch.add({}, 0, 0, timeoutMs, null);
  queue.append(batch);
  queue.append(RequestBatch.of(OWNER, newRequest(3)));
  batch.oldest.finished = true;
  expect(queue.requests().map(({ deadlineMs }) => deadlineMs)).toEqual([4, 2, 3]);
  expect(queue.requests(3).map(({ deadlineMs }) => deadlineMs)).toEqual([2, 3]);
});

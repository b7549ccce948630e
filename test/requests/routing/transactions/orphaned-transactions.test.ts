/** The leaders of shards finish a transaction that is overdue, but must not take its replies from a coordinator that was only delayed. */
// @tier main-compute
import { expect, test } from "vitest";
import { fleet } from "../../../control/reshard/split-fleet.ts";
import { redisOf, serve } from "../../../support/virtual-redis.ts";

const STALL_MS = 3_000;
/** The replies of these commands cannot be predicted, so the coordinator learns them only from the last round. */
const PIPELINE = Array.from({ length: 24 }, (_, at) => `RPUSH list-${at} element`);

test("a pipeline across shards gets its replies, whichever round a stall of all disks delays", async () => {
  const { cluster, node } = await fleet(1, { options: { shards: 4 }, durable: true });
  const send = (await redisOf(node))();
  let length = 1;
  expect(await serve(cluster, send(...PIPELINE))).toEqual(PIPELINE.map(() => length));

  for (let afterMs = 0; afterMs <= 16; afterMs++) {
    cluster.clock.setTimer(afterMs, () => {
      for (const { disk } of cluster.members) disk.stallFor(STALL_MS);
    });
    length++;
    const replies = await serve(cluster, send(...PIPELINE));
    expect(replies, `a stall after ${afterMs} ms`).toEqual(PIPELINE.map(() => length));
    await cluster.run(2 * STALL_MS);
  }
});

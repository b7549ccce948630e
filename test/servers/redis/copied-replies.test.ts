/** Replies that the byte path copies from a replica to the output, before their requests leave the queue. */
import { expect, test } from "vitest";
import { fleet } from "../../control/node/cross-shard-fleet.ts";
import { redisOf, serve } from "../../support/virtual-redis.ts";

test("a copied reply that fills the output is sent, through each node", async () => {
  const { cluster, nodes } = await fleet(1, { shards: 3 }, 3);
  const value = "v".repeat(20_000);
  await serve(cluster, (await redisOf(nodes[0]))()(["SET", "key", value]));
  for (const node of nodes) {
    const send = (await redisOf(node, { outputHighWaterBytes: 4_096 }))();
    expect(await serve(cluster, send("GET key"), 2_000)).toEqual([value]);
    expect(await serve(cluster, send("GET key", "GET key", "DBSIZE"), 2_000)).toEqual([value, value, 1]);
  }
});

/** Pipelines of subscriptions on whole nodes in virtual time, where each round trip between members shows in the clock. */
import { expect, test } from "vitest";
import { connectTo } from "../../../support/simulated-redis.ts";
import { VirtualCluster } from "../../../support/virtual-cluster.ts";

const DELAY_MS = 20;

test("pipelined subscriptions share their round trips, and are known everywhere before their replies", async () => {
  const cluster = new VirtualCluster(1);
  const members = [1, 2, 3].map((machine) => cluster.start(machine, [1, 2, 3], { shards: 1 }));
  expect(await cluster.until(() => cluster.ready && cluster.settledWith(3), 60_000)).toBe(true);
  cluster.network.setConditions({ delayMs: DELAY_MS, jitterMs: 0 });
  const channels = Array.from({ length: 500 }, (_, at) => `channel:${at}`);
  const beganMs = cluster.clock.nowMs();
  const asked = connectTo(cluster, members[0]).ask(...channels.map((name) => `SUBSCRIBE ${name}`), "PING");
  const knownAtReply = asked.then(() => members[2].node.messages.receivers("channel", channels.at(-1)));
  expect(await cluster.settle(asked)).toEqual([
    ...channels.map((name, at) => ["subscribe", name, at + 1]),
    ["pong", ""],
  ]);
  expect(await knownAtReply).toBe(1);
  expect(cluster.clock.nowMs() - beganMs).toBeLessThan(50 * DELAY_MS);
});

// @tier main-compute
import { expect, test } from "vitest";
import { CremaCache } from "../../../src/library/api/crema-cache.ts";
import { redisOf, serve } from "../../support/virtual-redis.ts";
import { fleet, KEYS } from "./split-fleet.ts";

test("a division waits for a stalled snapshot instead of making it copy half the shard", async () => {
  const { cluster, node, split } = await fleet(1, { machines: 1, options: { shards: 1 } });
  const value = "x".repeat(256 * 1024);
  for (let at = 0; at < 520; at++) await cluster.settle(node.cache.put(`bulk-${at}`, value));
  const snapshot = node.shards.machine(0).beginSnapshot();
  await cluster.settle(node.resharding.run({ shards: 2 }, { wait: false }));
  await cluster.run(5_000);
  expect(snapshot.copiedBytes()).toBeLessThan(50 * 2 ** 20);
  snapshot.close();
  await split(2);
  expect(await cluster.settle(node.cache.entryCount())).toBe(KEYS.length + 520);
});

test("five nodes with disks split to eight shards under pipelines with a shared counter, and fail no request and no lease", async () => {
  const { cluster, node } = await fleet(1, { machines: 5, durable: true, options: { shards: 1 } });
  const nodes = cluster.members.map((member) => member.node);
  const leases = await cluster.settle(
    Promise.all(
      nodes.map(async (each, at) => {
        const cache = new CremaCache(() => each);
        const lease = await cache.lease({ ttlMs: 1_000 });
        for (let key = 0; key < 4; key++) await cache.put(`leased-${at}-${key}`, "1", { lease });
        return lease;
      }),
    ),
  );
  const counts = [];
  let [isDone, slowestMs] = [false, 0];
  const connections = (await Promise.all(nodes.map((each) => redisOf(each)))).flatMap((open) => [
    open(),
    open(),
    open(),
  ]);
  const clients = connections.map(async (send, client) => {
    for (let round = 0; !isDone; round++) {
      const key = (at) => `page-${client}-${(round + at) % 16}`;
      const sentMs = cluster.clock.nowMs();
      const replies = await send(
        `SET ${key(0)} ${round}`,
        "INCR counter",
        `GET ${key(0)}`,
        `SET ${key(5)} x`,
      );
      expect(replies).toEqual([{ text: "OK" }, expect.any(Number), `${round}`, { text: "OK" }]);
      counts.push(replies[1]);
      slowestMs = Math.max(slowestMs, cluster.clock.nowMs() - sentMs);
    }
  });
  const pause = (ms) => new Promise((resolve) => cluster.clock.setTimer(ms, resolve));
  const rateOf = async (work) => {
    const [before, beganMs] = [counts.length, cluster.clock.nowMs()];
    await work;
    return (counts.length - before) / (cluster.clock.nowMs() - beganMs);
  };
  const splitting = (async () => {
    const before = await rateOf(pause(200));
    const during = await rateOf(node.resharding.run({ shards: 8 }, {}).then(() => pause(1_200)));
    isDone = true;
    return during / before;
  })();
  const [rateKept] = await serve(cluster, Promise.all([splitting, ...clients]));
  expect(node.control.map.shardCount).toBe(8);
  expect(counts.toSorted((left, right) => left - right)).toEqual(counts.map((_, at) => at + 1));
  expect(leases.map(({ isHeld }) => isHeld)).toEqual(leases.map(() => true));
  expect(slowestMs).toBeLessThan(1_000);
  expect(rateKept).toBeGreaterThan(1 / 8);
}, 180_000);

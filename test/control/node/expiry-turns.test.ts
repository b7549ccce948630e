/** Keys of many shards that expire at once: each request waits for a removal or two, not for those of all shards. */
import { expect, test, vi } from "vitest";
import { shardId } from "../../../src/foundation/base/ids.ts";
import { promisedReply } from "../../../src/requests/contracts/promised-reply.ts";
import { VirtualCluster } from "../../support/virtual-cluster.ts";

const KEYS = 30_000;
const PAIRS_PER_COMMAND = 1_000;
const TTL_MS = 30_000;

test("a node removes what has expired in one shard at a time, and leaves none out", async () => {
  const cluster = new VirtualCluster(43);
  const { node } = cluster.start(1);
  expect(await cluster.until(() => cluster.ready, 20_000)).toBe(true);
  const { router, shards, cache } = node;
  const byShard = new Map<number, string[]>();
  for (let at = 0; at < KEYS; at++) {
    const shard = router.shardOf(`key:${at}`);
    const keys = byShard.get(shard) ?? [];
    keys.push(`key:${at}`);
    byShard.set(shard, keys);
  }
  expect(byShard.size).toBe(router.shardMap.count);
  for (const [shard, keys] of byShard) {
    for (let first = 0; first < keys.length; first += PAIRS_PER_COMMAND) {
      const pairs = keys.slice(first, first + PAIRS_PER_COMMAND).map((key) => [key, "v"] as const);
      const command = { type: "set-many", pairs, onlyIfAllAbsent: false } as const;
      await cluster.settle(promisedReply((sink) => router.write(shardId(shard), command, 5_000, sink)));
    }
    for (const key of keys) void cache.expire(key, TTL_MS);
    await cluster.run(5);
  }

  let underWay = 0;
  let most = 0;
  const turns: number[] = [];
  const removeExpired = shards.removeExpired.bind(shards);
  vi.spyOn(shards, "removeExpired").mockImplementation((group, items, sink) => {
    most = Math.max(most, ++underWay);
    turns.push(group.id);
    removeExpired(group, items, {
      answered: (reply, index) => {
        underWay--;
        sink.answered(reply, index);
      },
      dropped: (why) => {
        underWay--;
        sink.dropped(why);
      },
    });
  });
  const left = (): number =>
    [...byShard.keys()].reduce(
      (sum, shard) => sum + (shards.machine(shardId(shard))?.cache.entryCount ?? 0),
      0,
    );
  expect(left()).toBe(KEYS);
  expect(await cluster.until(() => left() === 0, TTL_MS + 1_000)).toBe(true);
  expect(most).toBe(1);
  expect(new Set(turns).size).toBe(router.shardMap.count);
  await node.close();
});

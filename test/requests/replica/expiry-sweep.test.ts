/**
 * Many keys that expire at once: they go as fast as the nodes can remove them, and questions about all keys are answered meanwhile.
 */
// @tier main-compute
import { beforeAll, expect, test } from "vitest";
import type { ShardId } from "../../../src/foundation/base/ids.ts";
import { promisedReply } from "../../../src/requests/contracts/promised-reply.ts";
import type { Query } from "../../../src/storage/shard/query.ts";
import type { Reply } from "../../../src/storage/shard/reply.ts";
import { VirtualCluster } from "../../support/virtual-cluster.ts";

/** More than a hundred removals, each of which is an entry. */
const EXPIRING = 120_000;
const LIVING = 50;
const PAIRS_PER_COMMAND = 5_000;
const cluster = new VirtualCluster(41);
let shard: ShardId;

beforeAll(async () => {
  cluster.start(1);
  cluster.start(2, [1]);
  cluster.start(3, [1]);
  expect(await cluster.until(() => cluster.ready, 20_000)).toBe(true);
  const { router } = member(0);
  shard = router.shardOf("{all}");
  for (let at = 0; at < LIVING; at++) await cluster.settle(member(0).cache.put(`{all}:living:${at}`, "v"));
});

function member(at: number) {
  const found = cluster.members[at];
  if (found === undefined) throw new Error("no such member");
  return found.node;
}

function ask(query: Query): Promise<Reply> {
  const { router } = member(1);
  return cluster.settle(
    promisedReply((sink) => router.read(shard, query, "linearizable", 5_000, sink)),
    5_000,
  );
}

/** Stores keys that all expire after `ttlMs`. */
async function storeExpiring(ttlMs: number): Promise<void> {
  const { router } = member(0);
  for (let first = 0; first < EXPIRING; first += PAIRS_PER_COMMAND) {
    const keys = Array.from({ length: PAIRS_PER_COMMAND }, (_, at) => `{all}:${first + at}`);
    const pairs = keys.map((key) => [key, "v"] as const);
    const command = { type: "set-many", pairs, onlyIfAllAbsent: false } as const;
    await cluster.settle(promisedReply((sink) => router.write(shard, command, 5_000, sink)));
    for (const key of keys) void member(0).cache.expire(key, ttlMs);
    await cluster.run(5);
  }
}

test("what expires at once is gone on every replica within a second, and is counted by nobody before", async () => {
  await storeExpiring(60_000);
  const counts = (): readonly number[] =>
    cluster.members.map(({ node }) => node.shards.machine(shard)?.cache.entryCount ?? 0);
  await cluster.until(() => counts().every((count) => count === EXPIRING + LIVING), 10_000);
  expect(counts()).toEqual([EXPIRING + LIVING, EXPIRING + LIVING, EXPIRING + LIVING]);
  // All expiries lie within a few hundred milliseconds.
  await cluster.until(() => counts().some((count) => count < EXPIRING), 90_000);
  expect(await ask({ type: "count" })).toBeLessThan(EXPIRING);
  expect(Math.min(...counts())).toBeGreaterThan(LIVING);
  await cluster.run(300);
  expect(await ask({ type: "count" })).toBe(LIVING);
  expect(await ask({ type: "keys", pattern: "*", limit: EXPIRING })).toHaveLength(LIVING);
  expect(await ask({ type: "random-key", pick: 12_345 })).toMatch(/living/);
  const [, scanned] = (await ask({ type: "scan", position: 0, count: 1_000, pattern: null })) as [
    number,
    string[],
  ];
  expect(scanned).toHaveLength(LIVING);
  expect(await cluster.until(() => counts().every((count) => count === LIVING), 1_000)).toBe(true);
});

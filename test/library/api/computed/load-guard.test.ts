/** The requests of a load that lasts while the cluster is slow, or while its shards split or merge. */
import { expect, test, vi } from "vitest";
import { guardedKeyOf } from "../../../../src/foundation/base/computed-keys.ts";
import { GUARD_MS } from "../../../../src/library/api/computed/load-guard.ts";
import { CremaCache } from "../../../../src/library/api/crema-cache.ts";
import { fleet } from "../../../control/reshard/split-fleet.ts";

class Cache extends CremaCache {}

/** The guard of a key with a lone brace does not hash to the shard of that key. */
const NAMES = Array.from({ length: 16 }, (_, at) => (at % 2 === 0 ? `page-${at}` : `page}${at}`));

/** Starts a load of each name. Returns a function that ends the loads, and checks that their values are stored. */
async function startLoads({ cluster, node }) {
  const cache = new Cache(() => node);
  let release: (value: string) => void;
  const loaded = new Promise((resolve) => {
    release = resolve;
  });
  const options = { ttlMs: 600_000, loadTimeoutMs: 600_000 };
  const loads = Promise.all(NAMES.map((name) => cache.getOrSet(name, () => loaded, options)));
  await cluster.run(100);
  return async () => {
    release("loaded");
    await cluster.settle(loads);
    const stored = await cluster.settle(Promise.all(NAMES.map((name) => cache.consistentGet(name))));
    expect(stored).toEqual(NAMES.map(() => expect.stringContaining("loaded")));
  };
}

test("a key is not renewed again while its last renewal is unanswered", async () => {
  const { cluster, node } = await fleet(1, { machines: 1 });
  const finish = await startLoads({ cluster, node });
  const transact = vi.spyOn(node.cache.requests, "transact").mockImplementation(() => {});
  await cluster.run(GUARD_MS - 500);
  const delayed = [...transact.mock.calls];
  expect(delayed.length).toBe(NAMES.length);
  transact.mockRestore();
  for (const args of delayed) node.cache.requests.transact(...args);
  await cluster.run(2 * GUARD_MS);
  await finish();
});

test.each([
  [2, 8],
  [4, 2],
])("a load addresses the new shards after %i have become %i", async (from, to) => {
  const { cluster, node, split } = await fleet(2, { machines: 1 });
  await split(from);
  const finish = await startLoads({ cluster, node });
  await split(to);
  const transact = vi.spyOn(node.cache.requests, "transact");
  const write = vi.spyOn(node.cache.requests, "write");
  await cluster.run(2 * GUARD_MS);
  await finish();
  const addressed = [
    ...transact.mock.calls.flatMap(([steps, conditions]) => [
      ...steps.map(({ shard, command }) => ({ shard, key: command.key ?? command.keys[0] })),
      ...conditions,
    ]),
    ...write.mock.calls.map(([shard, { key }]) => ({ shard, key })),
  ];
  expect(addressed.length).toBeGreaterThan(NAMES.length);
  const stale = addressed.find(({ shard, key }) => shard !== node.router.shardOf(guardedKeyOf(key) ?? key));
  expect(stale).toBeUndefined();
});

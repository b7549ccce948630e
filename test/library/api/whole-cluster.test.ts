/** Calls of the typed API on several shards, beside writes through other nodes. */
// @tier main-compute
import { expect, test } from "vitest";
import { fleet } from "../../control/reshard/split-fleet.ts";

const { cluster, node } = await fleet(1, { options: { shards: 4 } });
cluster.network.setConditions({ delayMs: 2, jitterMs: 6 });
const other = cluster.members[1].node;
const keys = Array.from({ length: 8 }, (_, at) => `row-${at}`);

test("snapshotOf never shows a later write without an earlier one", async () => {
  let isWriting = true;
  const write = async () => {
    for (let round = 1; round <= 10; round++) for (const key of keys) await other.cache.put(key, `${round}`);
    isWriting = false;
  };
  const seen = [];
  const read = async () => {
    while (isWriting) seen.push((await node.cache.snapshotOf(keys)).map(Number));
  };
  await cluster.settle(Promise.all([write(), read()]), 60_000);
  expect(seen.length).toBeGreaterThan(5);
  expect(seen.filter((rounds) => rounds.some((round, at) => round > (rounds[at - 1] ?? round)))).toEqual([]);
});

test("clear leaves all of a transaction or nothing", async () => {
  for (let trial = 0; trial < 20; trial++) {
    const writing = other.cache.transaction(keys.map((key) => ({ type: "put", key, value: "1" })));
    await cluster.run(trial);
    await cluster.settle(Promise.all([writing, node.cache.clear()]));
    expect(new Set(await cluster.settle(node.cache.snapshotOf(keys))).size).toBe(1);
  }
});

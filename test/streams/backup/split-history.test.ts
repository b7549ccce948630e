/** Restores from histories in which shards split and merge. */
// @tier main-compute
import { expect, it } from "vitest";
import { promisedReply } from "../../../src/requests/contracts/promised-reply.ts";
import { findRestorePoint } from "../../../src/streams/backup/history/restore-point.ts";
import { restoredState } from "../../../src/streams/backup/history/restored-state.ts";
import { Follower, startCluster } from "../changes/stream/bank.ts";

const KEYS = Array.from({ length: 80 }, (_, at) => `key${at}`);

async function recorded(seed: number) {
  const cluster = await startCluster(seed, { shards: 1, changeBacklogBytes: 64 * 1024 });
  const [{ node }] = cluster.members;
  const wanted = new Map<string, string>();
  const put = async (keys: readonly string[], value: string) => {
    await cluster.settle(Promise.all(keys.map((key) => node.cache.put(key, value))));
    for (const key of keys) wanted.set(key, value);
  };
  await put(KEYS, "first");
  const follower = new Follower().follow(node.changes);
  await follower.reachCut(cluster);
  async function* history() {
    for (const batch of follower.batches) yield { type: "batch", batch } as const;
  }
  const restored = async (atMs?: number) => {
    await follower.reachCut(cluster);
    const { point } = await findRestorePoint(history, atMs);
    const entries = [];
    for await (const piece of restoredState(history, point, node.changes.hashModulo))
      if (piece.type === "keys") entries.push(...piece.entries.map(({ key, value }) => [key, value]));
    return entries.sort();
  };
  const split = (shards: number) => cluster.settle(node.resharding.run({ shards }, {}), 120_000);
  return { cluster, node, follower, wanted, put, restored, split };
}

it("a flush or a new snapshot of one heir leaves the keys of the others alone", async () => {
  const { cluster, node, follower, wanted, put, restored, split } = await recorded(31);
  const { router } = node;
  await put(KEYS.slice(0, 20), "before");
  await split(4);
  await put(KEYS.slice(10, 30), "after");
  expect(await restored()).toEqual([...wanted].sort());

  await cluster.settle(promisedReply((sink) => router.write(1, { type: "clear-all" }, 5_000, sink)));
  for (const key of KEYS) if (router.shardOf(key) === 1) wanted.delete(key);
  expect(await restored()).toEqual([...wanted].sort());

  // An entry that is too large for the backlog makes the shard send its keys again.
  await put([KEYS.find((key) => router.shardOf(key) === 0)], "x".repeat(40_000));
  expect(await restored()).toEqual([...wanted].sort());
  expect(follower.snapshots()).toEqual(["start", "compacted"]);
});

it("a restore stops at a moment before, between or after splits and merges", async () => {
  const { cluster, node, wanted, put, restored, split } = await recorded(32);
  const moments = [];
  for (const shards of [2, 4, 8, 2, 4, 1]) {
    await put(KEYS.slice(shards * 5, shards * 10), `step ${moments.length}`);
    await cluster.run(100);
    moments.push({ atMs: node.clock.wallMs(), entries: [...wanted].sort() });
    await cluster.run(100);
    await split(shards);
  }
  await put(KEYS, "last");
  for (const { atMs, entries } of moments) expect(await restored(atMs)).toEqual(entries);
  expect(await restored()).toEqual([...wanted].sort());
});

/** Consumers of the change stream while shards split. */
import { expect, test } from "vitest";
import { promisedReply } from "../../../../src/requests/contracts/promised-reply.ts";
import { INHERITED, reaches } from "../../../../src/streams/changes/stream/position.ts";
import { connected } from "../../../support/virtual-client.ts";
import type { VirtualCluster } from "../../../support/virtual-cluster.ts";
import { ACCOUNTS, Follower, startCluster, transfer } from "./bank.ts";

function split(cluster: VirtualCluster, shards: number) {
  return cluster.settle(cluster.living[0].node.resharding.run({ shards }, {}), 120_000);
}

async function fill(cluster: VirtualCluster, count: number, bytes: number): Promise<void> {
  const { cache } = cluster.living[0].node;
  for (let number = 0; number < count; number++)
    await cluster.settle(cache.put(`fill${number}`, "x".repeat(bytes)));
}

async function drain(pieces: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of pieces);
}

/** By key, the versions of its changes in the order of delivery. */
function versionsOf({ events }: Follower): Record<string, number[]> {
  const versions = {};
  for (const record of events.flatMap((event) => (event.type === "commit" ? event.records : [])))
    if (record.type === "set") versions[record.key] = [...(versions[record.key] ?? []), record.version];
  return versions;
}

test.each([
  ["xxhash64", 2],
  ["crc16", 1],
] as const)("with %s, any position resumes over splits with each change once", async (keyHash, shards) => {
  const cluster = await startCluster(21, { keyHash, shards });
  const client = await connected(cluster, 9);
  const live = new Follower().follow(client.changes, { onGap: "fail", recordsMax: 1 });
  await live.reachCut(cluster);
  const first = live.batches.length;
  const stop = transfer(cluster, client.router, 1);
  const splitting = cluster.living[0].node.resharding.run({ shards: 8 }, {});
  const isSplit = () => live.mirror.position.shards.filter((mark) => mark !== INHERITED).length === 8;
  expect(await cluster.until(isSplit, 30_000)).toBe(true);
  await cluster.run(30);
  await stop();
  await cluster.settle(splitting, 120_000);
  await live.expectEqual(cluster);
  expect(live.snapshots()).toHaveLength(shards);
  for (const versions of Object.values(versionsOf(live)))
    expect(versions).toEqual([...new Set(versions)].sort((one, other) => one - other));

  const amid = live.batches.flatMap(({ position }, at) =>
    position.shards.includes(INHERITED) ? [at + 1] : [],
  );
  expect(amid.length).toBeGreaterThan(3);
  for (const count of [first, amid[0], amid.at(-1)]) {
    const resumed = live.after(count);
    const before = resumed.mirror.position;
    await resumed.follow(cluster.members[count % 3].node.changes, { onGap: "fail" }).expectEqual(cluster);
    expect(versionsOf(resumed)).toEqual(versionsOf(live));
    expect(resumed.snapshots()).toHaveLength(shards);
    expect([reaches(resumed.last.position, before), reaches(before, resumed.last.position)]).toEqual([
      true,
      false,
    ]);
    resumed.stream.close();
  }
});

test("a cut includes the writes to a child of which the consumer has not heard yet", async () => {
  const cluster = await startCluster(22, { shards: 1 });
  const [{ node }] = cluster.members;
  const from = await cluster.settle(node.changes.open({ from: "now" }).opened);
  await split(cluster, 4);
  await fill(cluster, 20, 10);
  const stream = node.changes.open({ from, recordsMax: 1 });
  const keys = new Set();
  for (let cut = 0; cut === 0;) {
    const batch = await cluster.settle(stream.next());
    for (const { key } of batch.events.flatMap(({ records }) => records)) if (key) keys.add(key);
    cut = batch.cut;
  }
  expect(keys.size).toBe(20);
});

test("a consumer that has missed a split gets each key from one shard, by snapshots or after gaps", async () => {
  const cluster = await startCluster(23, { shards: 2, changeBacklogBytes: 64 * 1024 });
  const [{ node }] = cluster.members;
  await fill(cluster, 30, 10);
  const follower = new Follower().follow(node.changes);
  await follower.reachCut(cluster);
  follower.stream.close();
  const from = follower.mirror.position;
  await split(cluster, 8);
  await fill(cluster, 60, 4_000);
  await follower.follow(node.changes).expectEqual(cluster);
  expect(follower.snapshots().slice(2)).toEqual(Array(8).fill("compacted"));
  await new Follower().follow(node.changes).expectEqual(cluster);
  const skipping = new Follower().follow(node.changes, { from, onGap: "skip" });
  await skipping.reachCut(cluster);
  expect(skipping.events.map(({ type, shard }) => `${type} ${shard}`).sort()).toEqual(
    node.router.shardMap.ids.map((shard) => `gap ${shard}`),
  );
});

test("a split that a forced recovery has undone is undone in the consumer", async () => {
  const cluster = await startCluster(24, { shards: 2 });
  const [first, second, survivor] = cluster.members;
  await fill(cluster, 30, 10);
  const follower = new Follower().follow(first.node.changes);
  await follower.reachCut(cluster);
  for (const { address } of [first, second]) cluster.network.partition(address, survivor.address);
  await cluster.run(5_000);
  // An operator could not begin this while a member is cut off.
  const doubling = { type: "double-shards", from: 2, hasHappened: true } as const;
  await cluster.settle(first.node.control.system.propose(doubling, 5_000));
  await cluster.run(3_000);
  await follower.reachCut(cluster);
  expect(follower.mirror.position.shards).toHaveLength(4);
  follower.stream.close();
  cluster.kill(first);
  cluster.kill(second);
  await cluster.run(30_000);
  await cluster.settle(survivor.node.control.recovery.run([first.node.nodeId, second.node.nodeId]));
  await follower.follow(survivor.node.changes).expectEqual(cluster);
  expect([2, 3].map((shard) => follower.mirror.shard(shard).entryCount)).toEqual([0, 0]);
  await split(cluster, 4);
  await follower.expectEqual(cluster);
});

test("a consumer that slows the writers misses nothing of a child that it has not reached", async () => {
  const cluster = await startCluster(25, { shards: 1, changeBacklogBytes: 256 * 1024 });
  const [{ node }] = cluster.members;
  const stream = node.changes.open({ from: "now", onGap: "fail", slowsWriters: true, heartbeatMs: 5_000 });
  await cluster.settle(stream.opened);
  // More than the consumer reads ahead, so that it does not receive the split.
  await fill(cluster, 25, 24_000);
  await split(cluster, 2);
  const key = ACCOUNTS.find((account) => node.router.shardOf(account) === 1);
  const writing = (async () => {
    for (let number = 0; number < 100; number++)
      await node.cache.put(key, `${number}`.padEnd(8_000), { timeoutMs: 60_000 });
  })();
  await cluster.run(12_000);
  const seen: number[] = [];
  while (seen.length < 100)
    for (const record of (await cluster.settle(stream.next())).events.flatMap(({ records }) => records))
      if (record.key === key) seen.push(Number(record.value));
  await cluster.settle(writing);
  expect(seen).toEqual(Array.from({ length: 100 }, (_, number) => number));
});

test("a program that stores each key's shard follows a split with shardAfter", async () => {
  const cluster = await startCluster(26, { shards: 2 });
  const [{ node }] = cluster.members;
  await fill(cluster, 50, 1);
  const feed = node.changes.feed();
  const shards = new Map<string, number>();
  const splits: string[] = [];
  const readUntil = async (isDone: () => boolean) => {
    while (!isDone())
      for (const change of (await cluster.settle(feed.next())).value.changes) {
        if (change.op === "set") shards.set(change.key, change.shard);
        if (change.op !== "split") continue;
        splits.push(`${change.shard}>${change.children}`);
        const received = JSON.parse(JSON.stringify(change));
        for (const [key, shard] of shards)
          if (shard === change.shard) shards.set(key, feed.shardAfter(received, key));
      }
  };
  await readUntil(() => shards.size === 50);
  await split(cluster, 8);
  await readUntil(() => splits.length === 6);
  expect(splits.sort()).toEqual(["0>2", "0>4", "1>3", "1>5", "2>6", "3>7"]);
  expect([...shards.values()]).toEqual([...shards.keys()].map((key) => node.router.shardOf(key)));
});

test("a Redis replica is sent a flush of one shard as deletions once the only shard has split", async () => {
  const cluster = await startCluster(27, { shards: 1 });
  const [{ node }] = cluster.members;
  await fill(cluster, 20, 1);
  const feed = node.feeds.open({ content: "both", onFailed: expect.unreachable });
  await cluster.settle(drain(feed.file()));
  await split(cluster, 2);
  await cluster.settle(promisedReply((sink) => node.router.write(1, { type: "clear-all" }, 5_000, sink)));
  const { value } = await cluster.settle(feed.effects()[Symbol.asyncIterator]().next());
  feed.close();
  const keys = Array.from({ length: 20 }, (_, number) => `fill${number}`);
  expect(
    Buffer.from(value)
      .toString()
      .match(/fill\d+|FLUSH/g),
  ).toEqual(keys.filter((key) => node.router.shardOf(key) === 1));
});

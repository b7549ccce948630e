/** Consumers of the change stream while shards merge. */
import { expect, test } from "vitest";
import { INHERITED, reaches } from "../../../../src/streams/changes/stream/position.ts";
import { halved } from "../../../control/reshard/split-fleet.ts";
import { connected } from "../../../support/virtual-client.ts";
import { Follower, startCluster, transfer } from "./bank.ts";

const reshard = (cluster, shards) =>
  cluster.settle(cluster.living[0].node.resharding.run({ shards }, {}), 120_000);
const recordsOf = ({ events }) => events.flatMap((event) => (event.type === "commit" ? event.records : []));

test("each change comes once and in order, and a position resumes while the children exist", async () => {
  const cluster = await startCluster(41, { shards: 4 });
  const client = await connected(cluster, 9);
  const live = new Follower().follow(client.changes, { onGap: "fail", recordsMax: 1 });
  await live.reachCut(cluster);
  const first = live.batches.length;
  const stop = transfer(cluster, client.router, 1);
  await cluster.settle(halved(cluster, 2));
  await stop();
  await live.expectEqual(cluster);
  const amid = live.batches.findIndex(
    ({ position }) => position.shards.includes(INHERITED) || position.shards.length === 2,
  );
  for (const count of [first, amid, amid + 1]) {
    const resumed = live.after(count);
    const before = resumed.mirror.position;
    await resumed.follow(cluster.members[count % 3].node.changes, { onGap: "fail" }).expectEqual(cluster);
    expect(recordsOf(resumed)).toHaveLength(recordsOf(live).length);
    expect([reaches(resumed.last.position, before), reaches(before, resumed.last.position)]).toEqual([
      true,
      false,
    ]);
    resumed.stream.close();
  }
  for (const shards of [1, 2]) {
    await reshard(cluster, shards);
    await cluster.settle(client.cache.put("last", `${shards}`));
  }
  await live.expectEqual(cluster);
  expect(live.snapshots()).toHaveLength(4);
  const last = new Map();
  for (const { key, version, sequence } of recordsOf(live).filter(({ type }) => type === "set")) {
    expect(version > (last.get(key)?.version ?? 0) && sequence >= (last.get(key)?.sequence ?? 0)).toBe(true);
    last.set(key, { version, sequence });
  }
});

test.each([[[2]], [[1, 4]]])(
  "a consumer that was away while 4 shards became %j gets each key from one shard",
  async (counts) => {
    const cluster = await startCluster(42, { shards: 4 });
    const [{ node }] = cluster.members;
    const put = (value) =>
      cluster.settle(Promise.all(Array.from({ length: 40 }, (_, at) => node.cache.put(`key${at}`, value))));
    await put("first");
    const follower = new Follower().follow(node.changes);
    await follower.reachCut(cluster);
    follower.stream.close();
    const from = follower.mirror.position;
    await put("missed");
    for (const shards of counts) await reshard(cluster, shards);
    await put("last");
    await follower.follow(node.changes).expectEqual(cluster);
    expect([0, 1, 2, 3].reduce((sum, shard) => sum + follower.mirror.shard(shard).entryCount, 0)).toBe(
      await cluster.settle(node.cache.entryCount()),
    );
    const failing = node.changes.open({ from, onGap: "fail" });
    const drain = async () => {
      for await (const _ of failing);
    };
    await expect(cluster.settle(drain())).rejects.toMatchObject({ code: "CREMA_WATCH_LAGGED" });
    await new Follower().follow(node.changes, { from, onGap: "skip" }).reachCut(cluster);
  },
);

test("the children stay until a slow consumer has read them", async () => {
  const cluster = await startCluster(43, { shards: 2 });
  const [{ node }] = cluster.members;
  const stream = node.changes.open({ from: "now", onGap: "fail" });
  await cluster.settle(stream.opened);
  // More than the consumer reads ahead.
  for (let at = 0; at < 100; at++) await cluster.settle(node.cache.put(`key${at}`, "x".repeat(30_000)));
  const merging = node.resharding.run({ shards: 1 }, {});
  await cluster.run(30_000);
  expect(node.control.map.split).toMatchObject({ mergePhase: "halving" });
  const types = [];
  while (!types.includes("merge"))
    types.push(...recordsOf(await cluster.settle(stream.next())).map(({ type }) => type));
  expect(types.filter((type) => type === "set")).toHaveLength(100);
  await cluster.settle(merging);
});

// @tier full-compute
import { expect, test } from "vitest";
import { shardId } from "../../../../src/foundation/base/ids.ts";
import { formatPosition, parsePosition, reaches } from "../../../../src/streams/changes/stream/position.ts";
import { connected } from "../../../support/virtual-client.ts";
import { VirtualCluster } from "../../../support/virtual-cluster.ts";
import { Follower, SHARDS, startCluster, transfer } from "./bank.ts";

const STARTS = Array(SHARDS).fill("start");

async function fill(cluster: VirtualCluster, count: number, bytes: number): Promise<void> {
  const { cache } = cluster.living[0].node;
  for (let number = 0; number < count; number++)
    await cluster.settle(cache.put(`fill${number}`, "x".repeat(bytes)));
}

test("a consumer that starts during transfers becomes consistent, and stays so after each event", async () => {
  const cluster = await startCluster(1);
  const [{ node }] = cluster.members;
  const stop = transfer(cluster, node.router, 16);
  await cluster.run(20);
  const follower = new Follower().follow(node.changes);
  await follower.reachCut(cluster);
  await cluster.run(100);
  expect(follower.checks).toBeGreaterThan(50);
  await stop();
  await follower.expectEqual(cluster);
  expect(follower.snapshots()).toEqual(STARTS);
});

test("a client resumes from the position of any batch without a snapshot, a gap or a repeat", async () => {
  const cluster = await startCluster(2);
  const client = await connected(cluster, 9);
  const follower = new Follower().follow(client.changes);
  await follower.reachCut(cluster);
  const stop = transfer(cluster, client.router);
  let ahead = 0;
  for (let round = 0; round < 30; round++) {
    follower.follow(round % 2 === 0 ? client.changes : cluster.members[round % 3].node.changes, {
      recordsMax: 1,
    });
    const count = follower.events.length;
    await cluster.until(() => follower.events.length > count + 2, 5_000);
    follower.mirror.position = parsePosition(formatPosition(follower.mirror.position));
    if (follower.mirror.position.shards.some((mark) => mark.ahead !== null)) ahead++;
  }
  await stop();
  await follower.expectEqual(cluster);
  expect(ahead).toBeGreaterThan(0);
  expect(follower.snapshots()).toEqual(STARTS);
  const records = follower.events.flatMap((event) => (event.type === "commit" ? event.records : []));
  const versions = records
    .filter(({ type }) => type === "set")
    .map(({ key, version }) => `${key}@${version}`);
  expect(new Set(versions).size).toBe(versions.length);
});

test("a consumer follows through a failover and a replacement of the node without a snapshot", async () => {
  const cluster = await startCluster(3);
  const client = await connected(cluster, 9, [1, 2, 3]);
  const follower = new Follower().follow(client.changes);
  await follower.reachCut(cluster);
  const stop = transfer(cluster, client.router, 2);
  await cluster.run(30);
  cluster.kill(cluster.members[0]);
  await stop();
  follower.stream.close();
  await cluster.until(() => cluster.leaders().every((leader) => leader !== null), 30_000);
  await cluster.settle(client.cache.put("meanwhile", "1"));
  cluster.start(4, [2]);
  expect(await cluster.until(() => cluster.settledWith(3), 120_000)).toBe(true);
  await cluster.run(15_000);
  await follower.follow(client.changes).expectEqual(cluster);
  expect(follower.snapshots()).toEqual(STARTS);
});

test("idle shards have no gap while their machines are replaced one by one", async () => {
  const cluster = await startCluster(3);
  const client = await connected(cluster, 9, [1, 2, 3]);
  const follower = new Follower().follow(client.changes);
  await fill(cluster, 20, 10);
  await follower.reachCut(cluster);
  // Each new replica gets a snapshot that ends in a later term than the shard's last write.
  for (const [at, member] of [...cluster.members].entries()) {
    await cluster.settle(member.node.leave(async () => {}));
    cluster.kill(member);
    for (const { node } of cluster.living)
      for (const group of node.groups.groups()) group.raft.compact(group.raft.applied);
    cluster.start(4 + at, [2 + at]);
    expect(await cluster.until(() => cluster.settledWith(3), 120_000)).toBe(true);
    await cluster.run(15_000);
  }
  await follower.expectEqual(cluster);
  expect(follower.snapshots()).toEqual(STARTS);
});

test("an idle shard has no gap when its log is compacted after a change of leader", async () => {
  const cluster = await startCluster(3);
  const client = await connected(cluster, 9, [1, 2, 3]);
  const follower = new Follower().follow(client.changes);
  await follower.reachCut(cluster);
  cluster.kill(cluster.members[0]);
  await cluster.until(() => cluster.leaders().every((leader) => leader !== null), 30_000);
  await follower.reachCut(cluster);
  for (const { node } of cluster.living)
    for (const group of node.groups.groups()) group.raft.compact(group.raft.applied);
  await cluster.run(1_000);
  await follower.expectEqual(cluster);
  expect(follower.snapshots()).toEqual(STARTS);
});

test("a consumer resumes after the whole cluster has restarted from its disks", async () => {
  const cluster = new VirtualCluster(4);
  const first = await cluster.settle(cluster.startDurable(1, [], { shards: SHARDS }));
  await cluster.until(() => cluster.ready, 30_000);
  const follower = new Follower().follow(first.node.changes);
  await follower.reachCut(cluster);
  follower.stream.close();
  await fill(cluster, 10, 10);
  cluster.kill(first);
  const { node } = await cluster.settle(cluster.startDurable(1, [], { shards: SHARDS }));
  await cluster.until(() => cluster.ready, 30_000);
  await follower.follow(node.changes).expectEqual(cluster);
  expect(follower.snapshots()).toEqual(STARTS);
});

test("beyond the backlog a consumer gets snapshots, a gap or an error, as it chose", async () => {
  const cluster = await startCluster(5, { changeBacklogBytes: 64 * 1024 });
  const [{ node }] = cluster.members;
  const follower = new Follower().follow(node.changes);
  await follower.reachCut(cluster);
  follower.stream.close();
  const from = follower.mirror.position;
  await fill(cluster, 60, 4_000);
  expect(node.changeServer.memory.bytes).toBeLessThanOrEqual(64 * 1024);

  const failing = node.changes.open({ from, onGap: "fail" });
  await expect(cluster.settle(failing.next())).rejects.toMatchObject({ code: "CREMA_WATCH_LAGGED" });
  const skipping = new Follower().follow(node.changes, { from, onGap: "skip" });
  await skipping.reachCut(cluster);
  expect(skipping.events.map(({ type }) => type)).toEqual(Array(SHARDS).fill("gap"));
  skipping.stream.close();

  const stop = transfer(cluster, node.router, 4);
  await follower.follow(node.changes).reachCut(cluster);
  await stop();
  await follower.expectEqual(cluster);
  expect(follower.snapshots().slice(SHARDS)).toContain("compacted");
});

test("an entry that is too large for the backlog gives a snapshot of its shard only", async () => {
  const cluster = await startCluster(6, { changeBacklogBytes: 64 * 1024 });
  const [{ node }] = cluster.members;
  const follower = new Follower().follow(node.changes);
  await follower.reachCut(cluster);
  await fill(cluster, 1, 100_000);
  await follower.expectEqual(cluster);
  expect(follower.snapshots()).toEqual([...STARTS, "compacted"]);
});

test("values larger than a response and collections in parts arrive whole", async () => {
  const cluster = await startCluster(7);
  const client = await connected(cluster, 9);
  const call = (...args: string[]) =>
    cluster.settle(
      new Promise((reply, fail) =>
        client.router.write(client.router.shardOf(args[1]), { type: "call", args }, 5_000, { reply, fail }),
      ),
    );
  const members = Array.from({ length: 6_000 }, (_, number) => `${number}`.padStart(20, "0"));
  await call("rpush", "list", ...members);
  await call("sadd", "set", ...members);
  await call("zadd", "zset", ...members.flatMap((member) => [member, member]));
  await call("hset", "hash", ...members.flatMap((member) => [member, member]));
  await fill(cluster, 1, 5_000_000);
  const follower = new Follower().follow(client.changes);
  await follower.expectEqual(cluster);
  await call("zpopmin", "zset", "5");
  await call("spop", "set", "5");
  await fill(cluster, 1, 5_000_001);
  await follower.expectEqual(cluster);
  expect(follower.snapshots()).toEqual(STARTS);
});

test("a position in a history that a forced recovery has lost is detected", async () => {
  const cluster = await startCluster(8);
  const [first, second, survivor] = cluster.members;
  const follower = new Follower().follow(first.node.changes);
  await follower.reachCut(cluster);
  for (const { address } of [first, second]) cluster.network.partition(address, survivor.address);
  await cluster.run(5_000);
  await fill(cluster, 20, 10);
  await follower.reachCut(cluster);
  follower.stream.close();
  cluster.kill(first);
  cluster.kill(second);
  await cluster.run(30_000);
  await cluster.settle(survivor.node.control.recovery.run([first.node.nodeId, second.node.nodeId]));
  // The new history becomes longer than the lost one.
  await fill(cluster, 80, 5);
  await follower.follow(survivor.node.changes).expectEqual(cluster);
  expect(follower.snapshots().slice(SHARDS)).toEqual(Array(SHARDS).fill("forked"));
});

test("from now, only later transactions arrive, each of them whole and filtered by prefix", async () => {
  const cluster = await startCluster(9);
  const [{ node }] = cluster.members;
  await fill(cluster, 5, 1);
  const stop = transfer(cluster, node.router);
  await cluster.run(10);
  const stream = node.changes.open({ from: "now", prefixes: ["account"], delayMs: 50 });
  const start = await cluster.settle(stream.opened);
  await fill(cluster, 5, 1);
  const { events, position } = await cluster.settle(stream.next());
  await stop();
  expect(events.length).toBeGreaterThan(10);
  expect(new Set(events.map(({ records }) => records.length))).toEqual(new Set([3]));
  expect([reaches(position, start), reaches(start, position)]).toEqual([true, false]);
});

test("an idle cluster sends heartbeats, and the lag grows while a shard has no quorum", async () => {
  const cluster = await startCluster(10);
  const [{ node }, ...others] = cluster.members;
  const follower = new Follower().follow(node.changes, { heartbeatMs: 200 });
  await cluster.run(5_000);
  expect(follower.stream.lagMs).toBeLessThan(250);
  expect(node.clock.wallMs() - follower.last.asOfMs).toBeLessThan(250);
  for (const other of others) cluster.kill(other);
  await cluster.run(3_000);
  expect(follower.stream.lagMs).toBeGreaterThan(2_900);
});

test("nothing is recorded before the first consumer, or long after the last", async () => {
  const cluster = await startCluster(11, { changeRetentionMs: 10_000 });
  const [{ node }] = cluster.members;
  const backlogs = () => cluster.members.map((member) => member.node.changeServer.memory.bytes > 0);
  await fill(cluster, 20, 10);
  expect(backlogs()).toEqual([false, false, false]);
  const follower = new Follower().follow(node.changes);
  await cluster.run(20_000);
  await fill(cluster, 20, 10);
  expect(backlogs()).toEqual([true, true, true]);
  follower.stream.close();
  await cluster.run(13_000);
  await fill(cluster, 20, 10);
  await cluster.run(500);
  expect(backlogs()).toEqual([false, false, false]);
  expect(node.changeServer.consumers.size).toBe(0);
  expect(node.shards.machine(shardId(0)).cache.snapshotsOpen).toBe(0);
});

test("a position of another cluster is refused, and so is a damaged one", async () => {
  const [one, other] = [await startCluster(12), await startCluster(13)];
  const from = await one.settle(one.members[0].node.changes.open({ from: "now" }).opened);
  expect(() => other.members[0].node.changes.open({ from })).toThrow(/belongs to cluster/);
  for (const text of ["", "x", formatPosition(from).slice(1), `${formatPosition(from)}AA`])
    expect(() => parsePosition(text)).toThrow(TypeError);
});

test("a consumer that slows the writers misses nothing, and the writes that waited keep their order", async () => {
  const cluster = await startCluster(14, { changeBacklogBytes: 256 * 1024 });
  const client = await connected(cluster, 9);
  const stream = client.changes.open({ from: "now", onGap: "fail", slowsWriters: true, heartbeatMs: 100 });
  await cluster.settle(stream.opened);
  let written = 0;
  const writing = (async () => {
    for (let round = 0; round < 200; round++) {
      const values = [0, 1, 2].map((step) => `${3 * round + step}`.padEnd(4_000));
      await Promise.all(values.map((value) => client.cache.put("key", value, { timeoutMs: 60_000 })));
      written += 3;
    }
  })();
  await cluster.run(20_000);
  expect(written).toBeLessThan(600);
  expect(cluster.members.map(({ node }) => node.changeServer.gauges().changes_slowed_shards).sort()).toEqual([
    0, 0, 1,
  ]);
  const seen: number[] = [];
  while (seen.length < 600)
    for (const { records } of (await cluster.settle(stream.next())).events)
      seen.push(Number(records[0].value));
  await cluster.settle(writing);
  expect(seen).toEqual(Array.from({ length: 600 }, (_, number) => number));
});

test("writers go on when the consumer that slowed them has died", async () => {
  const cluster = await startCluster(15, { changeBacklogBytes: 64 * 1024 });
  const client = await connected(cluster, 9);
  await cluster.settle(client.changes.open({ from: "now", slowsWriters: true }).opened);
  const { cache } = cluster.members[0].node;
  const put = () => cluster.settle(cache.put("key", "x".repeat(20_000), { timeoutMs: 1_000 }));
  await expect(
    (async () => {
      for (let left = 100; left > 0; left--) await put();
    })(),
  ).rejects.toMatchObject({ ambiguous: false });
  client.clock.halt();
  await cluster.run(17_000);
  await put();
});

test("before its node has joined a cluster, the stream is refused, and so is the feed of a Redis replica", () => {
  const { node } = new VirtualCluster(16).start(1, [1, 2, 3]);
  const notReady = expect.objectContaining({ code: "CREMA_NOT_READY" });
  expect(() => node.changes.open()).toThrow(notReady);
  expect(() => node.feeds.open({ content: "both", onFailed: () => {} })).toThrow(notReady);
});

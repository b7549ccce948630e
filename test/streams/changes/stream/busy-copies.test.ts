/** Backups, replicas and other consumers copy a shard while several times its backlog is written. */
import { randomBytes } from "node:crypto";
import { expect, test } from "vitest";
import { VolatileLogStore } from "../../../../src/consensus/host/volatile-log-store.ts";
import { loadKeyHash } from "../../../../src/foundation/sharding/key-hash.ts";
import { ReadReplica } from "../../../../src/library/read-replica/read-replica.ts";
import { differenceOf } from "../../../../src/sim/shard-contents.ts";
import { VirtualBucket } from "../../../../src/sim/virtual-bucket.ts";
import { readCut, readShards } from "../../../../src/streams/backup/cut.ts";
import { VirtualCluster } from "../../../support/virtual-cluster.ts";
import { Follower } from "./bank.ts";

const KIB = 1_024;
const KEYS = 256;
const NOISE = randomBytes(12 * KIB).toString("base64");

/** Starts a node with 4 MiB, whose copy takes 4 s. Its client overwrites 640 KiB a second, which is two and a half backlogs. */
async function start({ machines = 1, ...given } = {}) {
  const cluster = new VirtualCluster(1);
  const options = { shards: 1, changeBacklogBytes: 256 * KIB, backupTo: "", restoreFrom: "", ...given };
  const backupStores = new VirtualBucket(cluster.clock, cluster.random.fork()).storesFor(
    cluster.clock.process(),
    options,
  );
  for (let number = 1; number <= machines; number++)
    cluster.start(number, number === 1 ? [] : [1], options, { store: new VolatileLogStore(), backupStores });
  expect(await cluster.until(() => cluster.ready && cluster.settledWith(machines), 60_000)).toBe(true);
  const { node } = cluster.members.find((member) => member.node.shards.group(0).isLeader);
  for (let at = 0; at < KEYS; at++) await cluster.settle(node.cache.put(`key${at}`, NOISE));
  node.bulk.bytesPerSecondMax = 1_024 * KIB;
  const writer = { count: 0, pauseMs: 25, isStopped: false };
  const writing = (async () => {
    for (; !writer.isStopped; writer.count++) {
      await node.cache.put(`key${cluster.random.nextBelow(KEYS)}`, `<${writer.count}>${NOISE}`);
      await new Promise((resolve) => node.clock.setTimer(writer.pauseMs, resolve));
    }
  })();
  const stop = () => {
    writer.isStopped = true;
    return cluster.settle(writing);
  };
  const spilled = () => node.changeServer.gauges().changes_spilled_bytes;
  const until = async (condition) => expect(await cluster.until(condition, 40_000)).toBe(true);
  return { cluster, node, writer, stop, spilled, until, counters: node.changeServer.counters };
}

async function lastOf(history) {
  let last = null;
  for await (const item of history) last = item;
  return last;
}

test("a read replica needs one snapshot, slows no writer, and leaves nothing spilled", async () => {
  const { cluster, node, stop, spilled, until, counters } = await start();
  const clock = cluster.clock.process();
  const streams = cluster.network.streams({ host: "10.0.0.9", port: 7_946 }, clock);
  const replica = new ReadReplica(
    {
      clock,
      streams,
      random: cluster.random.fork(),
      keyHash: await loadKeyHash(),
      files: null,
      memory: null,
      log: () => {},
    },
    {
      nodes: [{ host: "10.0.0.1", port: 7_946 }],
      prefixes: [],
      maxLagMs: 0,
      maxMemoryBytes: 0,
      checkpointLogBytes: 0,
    },
  );
  await cluster.settle(replica.start());
  await until(() => replica.copy.served !== null);
  await cluster.run(2_000);
  await stop();
  await cluster.run(1_000);
  expect(differenceOf(node.shards.machine(0).cache, replica.copy.shard(0))).toBeNull();
  expect([counters.snapshots, node.groups.counters.writesPaced, spilled()]).toEqual([1, 0, 0]);
  expect([...node.changeServer.consumers.values()].map(({ spills }) => spills.size)).toEqual([0]);
});

test("a copy continues from the spilled frames of a former leader", async () => {
  const { cluster, node, stop, spilled, until } = await start({ machines: 3 });
  const follower = new Follower().follow(node.changes);
  await until(() => spilled() > 1_800 * KIB);
  node.shards
    .group(0)
    .raft.transferLeader(cluster.members.find((member) => member.node !== node).node.nodeId);
  await until(() => !node.shards.group(0).isLeader);
  await follower.reachCut(cluster);
  await stop();
  await follower.expectEqual(cluster);
  expect(follower.snapshots()).toEqual(["start"]);
});

test("a split during the copy causes no further snapshot", async () => {
  const { cluster, node, stop, spilled, until } = await start();
  node.bulk.bytesPerSecondMax = 512 * KIB;
  const follower = new Follower().follow(node.changes);
  await until(() => spilled() > 0);
  await cluster.settle(node.resharding.run({ shards: 2 }, {}));
  await cluster.run(1_000);
  expect(follower.events.at(-1).type).toBe("snapshot");
  await follower.reachCut(cluster);
  await stop();
  await follower.expectEqual(cluster);
  expect(follower.snapshots()).toEqual(["start"]);
});

test("a manual backup needs one snapshot", async () => {
  const { cluster, node, counters } = await start();
  expect((await cluster.settle(lastOf(readCut(node, [])))).batch.position.isConsistent).toBe(true);
  expect([counters.snapshots, node.groups.counters.writesPaced]).toEqual([1, 0]);
});

test("an automatic full backup needs one snapshot", async () => {
  const { cluster, node, until, counters } = await start({ backupTo: "bucket" });
  await until(() => node.automaticBackups.lastStatus?.ageMs != null);
  expect(counters.snapshots).toBe(1);
  await cluster.settle(node.automaticBackups.writeFull(false));
  expect(counters.snapshots).toBe(2);
});

test.for([1, 4])(
  "a Redis replica of %i shards gets every write once, although it loads its file for seconds",
  async (shards) => {
    const { cluster, node, writer, stop } = await start({ shards });
    node.bulk.bytesPerSecondMax = (1_024 * KIB) / shards;
    const failures = [];
    const feed = node.feeds.open({ content: "both", onFailed: (error) => failures.push(error) });
    await cluster.run(500);
    await cluster.settle(lastOf(feed.file()));
    const first = writer.count + 1;
    await cluster.run(4_000);
    const received = [];
    void (async () => {
      for await (const bytes of feed.effects()) received.push(bytes);
    })();
    await cluster.run(2_000);
    await stop();
    const numbers = () =>
      [
        ...Buffer.concat(received)
          .toString("latin1")
          .matchAll(/<(\d+)>/g),
      ].map(([, at]) => Number(at));
    await cluster.run(1_000);
    expect(failures).toEqual([]);
    const all = numbers();
    expect(new Set(all).size).toBe(all.length);
    expect(all.filter((at) => at >= first)).toHaveLength(writer.count - first);
    expect(all.length).toBeGreaterThan(0.75 * writer.count);
  },
);

test("a backup that is slower than the writers of a full node paces them", async () => {
  const { cluster, node, writer, stop, counters } = await start();
  node.groups.memory.budgetFor = () => 800 * KIB;
  writer.pauseMs = 4;
  await cluster.settle(lastOf(readCut(node, [])));
  await stop();
  expect(counters.snapshots).toBe(1);
  expect(node.groups.counters.writesPaced).toBeGreaterThan(0);
});

test("a copy that may not pace the writers is abandoned at the limit of memory, and its backup fails", async () => {
  const { cluster, node } = await start();
  node.groups.memory.budgetFor = () => 100 * KIB;
  await expect(cluster.settle(lastOf(readShards(node, { pacesWriters: false })))).rejects.toThrow(
    "5 copies of shard 0",
  );
  expect([node.groups.counters.writesPaced, node.shards.machine(0).cache.snapshotsOpen]).toEqual([0, 0]);
});

test("a backup that stops reading holds back neither the writers nor the disk", async () => {
  const { node, writer, stop, spilled, until } = await start();
  writer.pauseMs = 5;
  node.changes.open({ pacesWriters: true });
  await until(() => spilled() > 8_192 * KIB);
  await until(() => spilled() === 0);
  await stop();
  expect(writer.count).toBeLessThan(1_400);
  expect(node.shards.machine(0).cache.snapshotsOpen).toBe(0);
});

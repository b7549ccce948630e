/**
 * A client on a cluster of four in virtual time: what it is answered, what it survives, and what it may not do.
 */

import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { encodeMap } from "../../../src/fleet/cluster/cluster-codec.ts";
import { bootNonce, groupOfShard, nodeId, type ShardId, shardId } from "../../../src/foundation/base/ids.ts";
import type { ClusterClient } from "../../../src/library/client/cluster-client.ts";
import type { Channel } from "../../../src/network/transport/channel.ts";
import { FRAME_RAFT } from "../../../src/network/transport/format/frame-types.ts";
import { PeerLinks } from "../../../src/network/transport/peer-links.ts";
import { Rpc } from "../../../src/network/transport/rpc.ts";
import { raw } from "../../support/raw-call.ts";
import { connected, newClient } from "../../support/virtual-client.ts";
import { VirtualCluster, type VirtualMember } from "../../support/virtual-cluster.ts";
import { testCacheCalls } from "../api/cache-calls.ts";

const SHARDS = 8;
const OPTIONS = { shards: SHARDS, deadGraceMs: 2_000 };

async function clusterOf(seed: number, machines: number): Promise<VirtualCluster> {
  const cluster = new VirtualCluster(seed);
  cluster.start(1, [], OPTIONS);
  for (let machine = 2; machine <= machines; machine++) cluster.start(machine, [1], OPTIONS);
  const copies = Math.min(3, machines);
  expect(await cluster.until(() => cluster.ready && cluster.settledWith(copies), 60_000)).toBe(true);
  return cluster;
}

function leaderOf(cluster: VirtualCluster, shard: ShardId): VirtualMember {
  const leader = cluster.living.find(({ node }) => node.nodeId === cluster.leaderOf(groupOfShard(shard)));
  if (leader === undefined) throw new Error(`shard ${shard} has no leader`);
  return leader;
}

/** Sessions that the leaders of all shards remember. */
function sessions(cluster: VirtualCluster): number {
  return Array.from({ length: SHARDS }, (_, shard) => {
    const { node } = leaderOf(cluster, shardId(shard));
    return node.shards.machine(shardId(shard))?.cache.sessionCount ?? 0;
  }).reduce((sum, count) => sum + count);
}

describe("a client", () => {
  let cluster: VirtualCluster;
  let client: ClusterClient;

  beforeAll(async () => {
    cluster = await clusterOf(11, 4);
    client = await connected(cluster, 9);
  });
  afterAll(async () => {
    await cluster.settle(client.close());
  });

  testCacheCalls(
    "client",
    () => client.cache,
    (work) => cluster.settle(work),
  );

  test("asks the leaders themselves once it has met them", async () => {
    const keys = Array.from({ length: 50 }, (_, at) => `direct:${at}`);
    for (const key of keys) await cluster.settle(client.cache.put(key, "1"));
    const redirected = (): number =>
      cluster.living.reduce((sum, { node }) => sum + node.forwarding.counters.redirected, 0);
    const before = redirected();
    for (const key of keys) expect(await cluster.settle(client.cache.consistentGet(key))).toBe("1");
    expect(redirected()).toBe(before);
  });

  test("is told of every change under a prefix", async () => {
    const watch = client.watches.watch("told:");
    await cluster.settle(watch.started);
    await cluster.settle(client.cache.put("told:1", "a"));
    const { value } = await cluster.settle(watch.next());
    expect(value).toMatchObject({ type: "put", key: "told:1", value: "a" });
    await watch.return?.();
  });

  test("is no member, and leaves no session behind when it closes", async () => {
    const before = sessions(cluster);
    const other = await connected(cluster, 10, [2]);
    for (let key = 0; key < 40; key++) await cluster.settle(other.cache.put(`left:${key}`, "1"));
    expect(sessions(cluster)).toBe(before + SHARDS);
    for (const { node } of cluster.living) expect(node.control.map?.members).toHaveLength(4);
    await cluster.settle(other.close());
    expect(sessions(cluster)).toBe(before);
    expect(
      await cluster.until(() => cluster.living.every(({ node }) => node.links.clients <= 1), 1_000),
    ).toBe(true);
    await expect(cluster.settle(other.cache.put("left:1", "1"))).rejects.toMatchObject({
      code: "CREMA_CLOSED",
    });
  });
});

test("increments are counted once while every machine that the client began with is replaced", async () => {
  const cluster = await clusterOf(12, 3);
  const client = await connected(cluster, 20);
  const keys = ["a", "b", "c"].map((name) => `once:${name}`);
  const { clock } = client;
  let acknowledged = 0;
  let stopped = false;
  const count = async (key: string): Promise<void> => {
    while (!stopped) {
      await client.cache.increment(key);
      acknowledged++;
      await new Promise<void>((resolve) => clock.setTimer(20, resolve));
    }
  };
  const counting = Promise.all(keys.map(count));
  await cluster.run(200);
  for (const machine of [1, 2, 3]) {
    cluster.kill(cluster.members[machine - 1] as VirtualMember);
    cluster.start(machine + 10, [machine === 3 ? 12 : 3], OPTIONS);
    expect(await cluster.until(() => cluster.ready && cluster.settledWith(3), 60_000)).toBe(true);
  }
  const before = acknowledged;
  await cluster.run(200);
  expect(acknowledged).toBeGreaterThan(before);
  stopped = true;
  await cluster.settle(counting);
  const sums = await cluster.settle(Promise.all(keys.map((key) => client.cache.consistentGet(key))));
  expect(sums.reduce((sum, value) => sum + Number(value), 0)).toBe(acknowledged);
  await cluster.settle(client.close());
});

test("a client may not do what only members may", async () => {
  const cluster = await clusterOf(13, 1);
  const identity = {
    node: nodeId("00000000000000c1"),
    boot: bootNonce("00000000000000c2"),
    clusterId: null,
    address: { host: "0.0.0.0", port: 0 },
  };
  const links = new PeerLinks({
    clock: cluster.clock.process(),
    streams: cluster.network.streams(cluster.address(30)),
    random: cluster.random.fork(),
    identity: () => identity,
    purpose: "client",
  });
  const calls = new Rpc(links);
  const { node, address } = cluster.members[0] as VirtualMember;
  links.setPeer(node.nodeId, address);
  const leave = calls.call(node.nodeId, raw("cluster.map-offer"), new Uint8Array(1), { timeoutMs: 1_000 });
  await expect(cluster.settle(leave)).rejects.toMatchObject({
    code: "CREMA_PROTOCOL",
    message: "'cluster.map-offer' is for members only",
  });
  const channel = links.channel(node.nodeId) as Channel;
  channel.beginFrame(FRAME_RAFT);
  channel.endFrame();
  expect(await cluster.until(() => !channel.isOpen, 1_000)).toBe(true);
  links.close();
});

test("a client refuses a cluster below version 9, names the step, and opens no session", async () => {
  const cluster = await clusterOf(14, 1);
  const [{ node }] = cluster.members;
  const { callAddress } = Rpc.prototype;
  const value = encodeMap({ ...node.control.map, clusterVersion: 8 });
  const spy = vi.spyOn(Rpc.prototype, "callAddress").mockImplementation(async function (...given) {
    return { ...(await callAddress.apply(this, given)), value };
  });
  onTestFinished(() => spy.mockRestore());
  const client = newClient(cluster, 40, [cluster.address(1)]);
  await expect(cluster.settle(client.connect(5_000))).rejects.toMatchObject({
    code: "CREMA_PROTOCOL",
    message:
      "the cluster is at version 8, but this client needs version 9: upgrade all nodes to release 0.9.0, then run 'crema upgrade'",
  });
  expect([client.map, client.router.sessions()]).toEqual([null, []]);
  await cluster.settle(client.close());
});

test("who finds nobody is told where it looked", async () => {
  const cluster = new VirtualCluster(15);
  const client = newClient(cluster, 50, [cluster.address(7)]);
  await expect(cluster.settle(client.connect(3_000))).rejects.toMatchObject({
    code: "CREMA_UNREACHABLE",
    message: expect.stringContaining("10.0.0.7:7946"),
  });
  await cluster.settle(client.close());
});

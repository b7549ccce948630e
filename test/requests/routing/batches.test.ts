/** Batches of requests on whole nodes: one frame for many, and the guarantees of single requests when anything goes wrong. */
import { expect, test } from "vitest";
import { groupOfShard, shardId } from "../../../src/foundation/base/ids.ts";
import { VirtualCluster } from "../../support/virtual-cluster.ts";

async function openCluster(seed: number, options = {}) {
  const cluster = new VirtualCluster(seed);
  for (const number of [1, 2, 3]) cluster.start(number, number === 1 ? [] : [1], { shards: 1, ...options });
  expect(await cluster.until(() => cluster.ready && cluster.settledWith(3), 60_000)).toBe(true);
  await cluster.run(5_000);
  const leaderId = cluster.leaderOf(groupOfShard(shardId(0)));
  const leader = cluster.members.find(({ node }) => node.nodeId === leaderId);
  const follower = cluster.members.find((member) => member !== leader);
  for (const { node } of [leader, follower]) await cluster.settle(node.cache.put("warm", "1"));
  return { cluster, leader, follower };
}

const upTo = (count: number) => Array.from({ length: count }, (_, at) => at + 1);
const codeOf = (call: Promise<unknown>) =>
  call.then(
    () => "ok",
    (error) => error.code,
  );

test("the writes of a turn are forwarded in one frame, and more than fit into open batches keep their order", async () => {
  const { cluster, leader, follower } = await openCluster(481);
  const { forwarding } = leader.node;
  const onRequestFrame = forwarding.onRequestFrame.bind(forwarding);
  let frames = 0;
  forwarding.onRequestFrame = (channel, body) => {
    frames++;
    onRequestFrame(channel, body);
  };
  const increments = (key: string, count: number) =>
    cluster.settle(Promise.all(upTo(count).map(() => follower.node.cache.increment(key, 1))));
  expect(await increments("few", 200)).toEqual(upTo(200));
  expect(frames).toBe(1);
  expect(await increments("many", 5_000)).toEqual(upTo(5_000));
  expect(follower.node.router.outstanding).toBe(0);
});

test.each([0, 1, 2, 3, 4, 6])(
  "a batch is applied once and in order when its leader dies after %i ms",
  async (ms) => {
    const { cluster, leader, follower } = await openCluster(482 + ms);
    const send = () => upTo(50).map(() => follower.node.cache.increment("n", 1, { timeoutMs: 30_000 }));
    const before = send();
    await cluster.run(ms);
    cluster.kill(leader);
    expect(await cluster.settle(Promise.all([...before, ...send()]))).toEqual(upTo(100));
  },
);

test("each request of a batch keeps its own deadline", async () => {
  const { cluster, leader, follower } = await openCluster(490);
  cluster.network.stallStreams(leader.address, follower.address);
  const { cache } = follower.node;
  const [patient, hasty] = [60_000, 20].map((timeoutMs) =>
    cache.increment("n", 1, { timeoutMs }).catch((error) => error),
  );
  expect(await cluster.settle(hasty)).toMatchObject({ code: "CREMA_TIMEOUT", ambiguous: true });
  cluster.network.heal();
  expect(await cluster.settle(patient, 60_000)).toBe(1);
});

test("a full node refuses only those writes of a batch that add something", async () => {
  const { cluster, follower } = await openCluster(491, { maxEntries: 2, evictionPolicy: "none" });
  const { cache } = follower.node;
  const calls = [
    cache.put("fits", "1"),
    cache.put("beyond", "1"),
    cache.put("warm", "2"),
    cache.delete("warm"),
  ];
  expect(await cluster.settle(Promise.all(calls.map(codeOf)))).toEqual(["ok", "CREMA_CAPACITY", "ok", "ok"]);
});

test("large and expired values are read among small ones", async () => {
  const { cluster, follower } = await openCluster(492);
  const { cache } = follower.node;
  const values = { large: "x".repeat(200_000), medium: "y".repeat(20_000), small: "z" };
  for (const [key, value] of Object.entries(values)) await cluster.settle(cache.put(key, value));
  await cluster.settle(cache.put("expired", "1", { ttlMs: 1 }));
  const keys = ["small", "medium", "medium", "large", "expired", "absent", "small"];
  const found = await cluster.settle(Promise.all(keys.map((key) => cache.getVersioned(key))));
  expect(found.map((each) => each?.value)).toEqual(keys.map((key) => values[key]));
});

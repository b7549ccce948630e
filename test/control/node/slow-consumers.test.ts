/** Consumers that stop reading, on whole nodes in virtual time. The simulator's scenario `slow-consumers` covers the watches of clients. */
// @tier main-compute
import { Writable } from "node:stream";
import { expect, onTestFinished, test, vi } from "vitest";
import { EventualKeyspace } from "../../../src/library/eventual-api/eventual-keyspace.ts";
import { LocalKeyspaces } from "../../../src/library/eventual-api/local-keyspaces.ts";
import { drained } from "../../../src/servers/redis/change-backpressure.ts";
import { connected } from "../../support/virtual-client.ts";
import { VirtualCluster } from "../../support/virtual-cluster.ts";

const BOUND = 500_000;
const VALUE = "v".repeat(50_000);
const LAGGED = { code: "CREMA_WATCH_LAGGED" };

async function oneNode() {
  const cluster = new VirtualCluster(3);
  const { node } = cluster.start(1, [1], { shards: 1, replicationFactor: 1 });
  expect(await cluster.until(() => cluster.ready, 30_000)).toBe(true);
  for (const backlogs of [node.transit.unsent, node.transit.unread]) backlogs.bytesMax = () => BOUND;
  return { cluster, node };
}

const keyspaceOf = (node) => new EventualKeyspace("ks", new LocalKeyspaces(() => node));

test.for([
  ["watches", (node, name) => node.watches.watch(name), (node, name) => node.cache.put(name, VALUE)],
  [
    "subscriptions",
    (node, name) => node.messageApi.subscribe(name, {}),
    (node, name) => node.messageApi.publish(name, VALUE),
  ],
  [
    "eventual watches",
    (node, name) => keyspaceOf(node).watch(name)[Symbol.asyncIterator](),
    (node, name) => keyspaceOf(node).put(name, VALUE),
  ],
])("the %s of a program share their values, and the slowest fail at the bound", async ([, open, write]) => {
  const { cluster, node } = await oneNode();
  const [older, newer] = ["a", "b"].map((name) => Array.from({ length: 20 }, () => open(node, name)));
  const firsts = [...older, ...newer].map((reader) => reader.next());
  await cluster.run(100);
  for (const name of ["a", "b"]) {
    for (let left = 8; left > 0; left--) await cluster.settle(write(node, name));
    await cluster.run(1_000);
    expect(Math.floor(node.transit.usedBytes / VALUE.length)).toBe(7);
  }
  await Promise.all(firsts);
  for (const reader of older) await expect(reader.next()).rejects.toMatchObject(LAGGED);
  for (const reader of newer) {
    expect((await cluster.settle(reader.next())).done).toBe(false);
    await reader.return();
  }
  expect(node.transit.usedBytes).toBe(0);
});

test("the subscription of a client that takes no messages fails at the node's bound, and that of another goes on", async () => {
  const { cluster, node } = await oneNode();
  const clients = [await connected(cluster, 8), await connected(cluster, 9)];
  const [paused, prompt] = clients.map(({ messageApi }) => messageApi.subscribe("news", {}));
  await cluster.settle(Promise.all([paused.started, prompt.started]));
  cluster.network.partition(cluster.address(8), cluster.address(1));
  for (let left = 40; left > 0; left--) {
    await node.messageApi.publish("news", VALUE);
    expect((await cluster.settle(prompt.next())).value.message).toHaveLength(VALUE.length);
    expect(node.transit.usedBytes).toBeLessThanOrEqual(BOUND);
  }
  cluster.network.heal();
  await cluster.run(2_000);
  await expect(paused.next()).rejects.toMatchObject(LAGGED);
  expect(node.transit.usedBytes).toBe(0);
});

test("a client that is behind gets the large values of an eventual watch a few at a time", async () => {
  const { cluster, node } = await oneNode();
  node.transit.unread.bytesMax = () => 100 * BOUND;
  const watch = (await connected(cluster, 8)).keyspaces.watch("ks", "", null);
  const first = watch.next();
  await cluster.run(100);
  for (let left = 30; left > 0; left--) {
    await cluster.settle(keyspaceOf(node).put("key", VALUE));
    await cluster.run(10);
  }
  await cluster.settle(first);
  const before = node.transit.usedBytes;
  await cluster.settle(watch.next());
  // The first of the six values had left the backlog already.
  expect(Math.round((before - node.transit.usedBytes) / VALUE.length)).toBe(5);
});

test("stalled receivers of the change stream are closed at the bound, the slowest first", async () => {
  const { cluster, node } = await oneNode();
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => vi.useRealTimers());
  const closed = [];
  for (const name of ["first", "second"]) {
    const receiver = new Writable({ write() {} });
    receiver.write(VALUE.repeat(6));
    const feed = node.changes.export({ from: "now" }, null);
    drained(receiver, feed, new AbortController().signal, false).catch(() => closed.push(name));
    vi.advanceTimersByTime(1_000);
    await cluster.run(1_000);
  }
  await vi.waitFor(() => expect(closed).toEqual(["first"]));
  expect(node.transit.usedBytes).toBe(6 * VALUE.length);
});

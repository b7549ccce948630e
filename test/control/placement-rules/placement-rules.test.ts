/** Changes of placement rules that race with requests, in virtual time. */
import { expect, it } from "vitest";
import { placementOpFor } from "../../../src/control/placement-rules/rule-changes.ts";
import { ruleChange, ruleStateOf } from "../../../src/fleet/cluster/settings/rule-state.ts";
import { promisedReply } from "../../../src/requests/contracts/promised-reply.ts";
import { NO_TTL } from "../../../src/storage/shard/log-op.ts";
import { connected } from "../../support/virtual-client.ts";
import { VirtualCluster } from "../../support/virtual-cluster.ts";

const MISPLACED = { code: "CREMA_MISPLACED", retryable: true, ambiguous: false };
const KEY = "q:a:1";
const SET = {
  type: "set",
  key: KEY,
  value: "1",
  ttlMs: NO_TTL,
  condition: "always",
  expectedVersion: 0,
  returnOld: false,
};

async function start() {
  const cluster = new VirtualCluster(1);
  const members = [1, 2, 3].map((machine) => cluster.start(machine, machine === 1 ? [] : [1], { shards: 8 }));
  await cluster.until(() => members.every(({ node }) => node.notReadyReason() === null), 30_000);
  await cluster.run(5_000);
  const { node } = members[0];
  const { router } = node;
  const [old, next] = [router.shardOf(KEY), router.shardOf("q:a:")];
  expect(old).not.toBe(next);
  const send = (start) => cluster.settle(promisedReply(start));
  return {
    ...{ cluster, members, node, router, old, next, send },
    write: (shard, op) => send((sink) => router.write(shard, op, 5_000, sink)),
    change: (action) => cluster.settle(node.placement.change(action, "q:*:", "by a test")),
  };
}

it("refuses a client with an old map, on every path, until it has fetched the rules", async () => {
  const { cluster, node, change } = await start();
  const client = await connected(cluster, 9);
  await change("add");
  await cluster.settle(node.cache.put(KEY, "1"));
  const stale = [
    client.cache.put(KEY, "2"),
    client.cache.lookUp(KEY, "linearizable"),
    client.cache.lookUp(KEY, "local"),
    client.cache.transaction([KEY, "q:a:2", "q:a:3"].map((key) => ({ type: "put", key, value: "2" }))),
  ];
  for (const { reason } of await cluster.settle(Promise.allSettled(stale)))
    expect(reason).toMatchObject(MISPLACED);
  await cluster.run(500);
  expect(await cluster.settle(client.cache.lookUp(KEY, "linearizable"))).toMatchObject({
    bytes: Uint8Array.of(49),
  });
  expect([...client.map.shared.user]).toEqual([]);
});

it("keeps the versions of a key rising when it changes shards, in both directions", async () => {
  const { write, change, old, next } = await start();
  let version = 0;
  for (const [shard, action] of [
    [old, "add"],
    [next, "remove"],
    [old, "add"],
  ]) {
    const first = await write(shard, SET);
    expect(first).toBeGreaterThan(version);
    for (let left = 10; left > 0; left--) version = await write(shard, SET);
    await expect(change(action)).rejects.toThrow(`the key "${KEY}" exists`);
    await write(shard, { type: "delete", keys: [KEY] });
    await change(action);
    await expect(write(shard, SET)).rejects.toMatchObject(MISPLACED);
  }
});

it("lets a prepared transaction finish before the fence, and refuses what waits behind it", async () => {
  const { cluster, router, write, send, old, next } = await start();
  const id = { shard: next, session: 9_999, sequence: 1 };
  const steps = [{ command: SET, query: null }];
  await write(old, { type: "prepare", id, waits: false, predicts: false, steps, conditions: [] });
  const fence = placementOpFor(router, old, { ...ruleStateOf(undefined), epoch: 1, next: "q:*:" });
  const [fenced, behind] = [fence, SET].map((op) =>
    promisedReply((sink) => router.write(old, op, 5_000, sink)).catch((error) => error),
  );
  await cluster.run(300);
  await write(old, { type: "end", id, commits: true });
  expect(await cluster.settle(fenced)).toBeNull();
  expect(await cluster.settle(behind)).toMatchObject(MISPLACED);
  const query = { type: "foreign-key", placement: fence.placement, after: 0 };
  expect(await send((sink) => router.read(old, query, "linearizable", 5_000, sink))).toContain(KEY);
});

it("cancels a change whose node has died, and refuses other changes until then", async () => {
  const { cluster, members, node, router, write, old } = await start();
  const pending = { ...ruleStateOf(undefined), epoch: 1, next: "q:*:" };
  await cluster.settle(node.control.settings.change(() => [ruleChange(pending)], 5_000));
  await write(old, placementOpFor(router, old, pending));
  cluster.kill(members[0]);
  await cluster.run(4_000);
  const other = members[1].node;
  const add = () => cluster.settle(other.placement.change("add", "z:", "by a test"));
  await expect(cluster.settle(other.cache.put(KEY, "1"))).rejects.toMatchObject(MISPLACED);
  await expect(add()).rejects.toMatchObject({ code: "CREMA_BUSY" });
  await cluster.run(8_000);
  await cluster.settle(other.cache.put(KEY, "1"));
  await add();
  expect(other.placement.list()).toEqual(["z:"]);
});

it("refuses rules before the node has joined a cluster", async () => {
  const cluster = new VirtualCluster(1);
  const { node } = cluster.start(1, [1, 2, 3]);
  await expect(cluster.settle(node.placement.change("add", "q:", "by a test"))).rejects.toMatchObject({
    code: "CREMA_NOT_READY",
  });
});

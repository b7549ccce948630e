import { expect, test } from "vitest";
import { VolatileLogStore } from "../../../src/consensus/host/volatile-log-store.ts";
import {
  decodeMap,
  decodeMapCommand,
  encodeMap,
  encodeMapCommand,
} from "../../../src/fleet/cluster/cluster-codec.ts";
import { applyMapCommand } from "../../../src/fleet/cluster/map-machine.ts";
import { mapOf } from "../../fleet/cluster/example-map.ts";
import { VirtualCluster } from "../../support/virtual-cluster.ts";

const OPTIONS = { shards: 4, deadGraceMs: 2_000 };
const MACHINES = [1, 2, 3, 4, 5];
const KEYS = Array.from({ length: 40 }, (_, at) => `key-${at}`);
const VALUE = "v".repeat(1_000);

/** Five nodes with factor 3 and some keys. */
async function fleet(seed, { options = {}, durable = false } = {}) {
  const cluster = new VirtualCluster(seed);
  for (const machine of MACHINES) {
    const [seeds, given] = [machine === 1 ? [] : [1], { ...OPTIONS, ...options }];
    if (durable) await cluster.startDurable(machine, seeds, given);
    else cluster.start(machine, seeds, given, { store: new VolatileLogStore() });
    expect(await cluster.until(() => cluster.ready, 30_000)).toBe(true);
  }
  await cluster.run(5_000);
  const { node } = cluster.members[0];
  await cluster.settle(Promise.all(KEYS.map((key) => node.cache.put(key, VALUE))));
  const reshard = (replicationFactor, wishes) =>
    cluster.settle(node.resharding.run({ replicationFactor }, wishes), 120_000);
  return { cluster, node, reshard };
}

async function expectKeys(cluster) {
  const { cache } = cluster.living[0].node;
  const values = await cluster.settle(Promise.all(KEYS.map((key) => cache.consistentGet(key))));
  expect(values).toEqual(KEYS.map(() => VALUE));
}

const assigned = (node) => node.control.map.shards.map(({ wanted }) => wanted.length);
const refusal = (reason) => ({ code: "CREMA_RESHARD_REFUSED", message: expect.stringMatching(reason) });

test("the command applies only to the map that it was checked on, and survives encoding", () => {
  const map = mapOf(5);
  const raise = { type: "set-replication-factor", replicationFactor: 5, mapVersion: map.version };
  expect(decodeMapCommand(encodeMapCommand(raise))).toEqual(raise);
  const raised = applyMapCommand(map, raise);
  expect(decodeMap(encodeMap(raised))).toEqual({
    ...map,
    version: map.version + 1,
    replicationFactor: 5,
    raisedFrom: 3,
  });
  expect(applyMapCommand(raised, raise)).toBe(raised);
  const undone = applyMapCommand(raised, { ...raise, replicationFactor: 3, mapVersion: raised.version });
  expect(undone).toEqual({ ...map, version: map.version + 2 });
  expect(applyMapCommand(undone, raise)).toMatchObject({ reason: "map-changed" });
  expect(() => decodeMapCommand(encodeMapCommand({ ...raise, replicationFactor: 8 }))).toThrow(
    "8 is not 1..7",
  );
});

test("every step between factors keeps the keys, also through a standby and a single replica", async () => {
  const { cluster, node, reshard } = await fleet(1);
  const { bytes } = (await cluster.settle(node.resharding.plan({ replicationFactor: 5 }))).add;
  expect(bytes / (2 * KEYS.length * VALUE.length)).toBeCloseTo(1, 0);
  let before = 3;
  for (const factor of [5, 3, 2, 1, 2, 4, 1, 5, 2, 3]) {
    const { add, remove } = await reshard(factor);
    expect(add.replicas - remove.replicas).toBe((factor - before) * OPTIONS.shards);
    expect(assigned(node)).toEqual([factor, factor, factor, factor]);
    expect(await cluster.until(() => cluster.settledWith(factor), 1_000)).toBe(true);
    expect(node.control.map.raisedFrom).toBeUndefined();
    await expectKeys(cluster);
    before = factor;
  }
});

test("a pause holds back a change in either direction, but not the repair of a shard", async () => {
  const { cluster, node, reshard } = await fleet(2);
  await cluster.settle(node.rebalancing.setPaused(true));
  await expect(reshard(4, { timeoutMs: 3_000 })).rejects.toMatchObject({
    code: "CREMA_TIMEOUT",
    message: expect.stringContaining("is paused"),
  });
  expect((await cluster.settle(node.rebalancing.status())).shards.paused).toBe(OPTIONS.shards);
  cluster.kill(cluster.members[4]);
  expect(await cluster.until(() => node.control.map.members.length === 4, 60_000)).toBe(true);
  expect(cluster.settledWith(3)).toBe(true);
  expect(node.control.map.raisedFrom).toBe(3);

  await cluster.settle(node.rebalancing.setPaused(false));
  await reshard(4);
  await cluster.settle(node.rebalancing.setPaused(true));
  const controller = new AbortController();
  cluster.clock.setTimer(3_000, () => controller.abort());
  await expect(reshard(3, { signal: controller.signal })).rejects.toMatchObject({ code: "CREMA_ABORTED" });
  expect(assigned(node)).toEqual([4, 4, 4, 4]);
  const replaced = node.resharding.run({ replicationFactor: 3 });
  await cluster.run(1_000);
  await reshard(4);
  await expect(cluster.settle(replaced)).rejects.toMatchObject(refusal(/another request/));
});

test("lowering keeps a live majority when two of the replicas that should stay have just died", async () => {
  const { cluster, node, reshard } = await fleet(3, { options: { deadGraceMs: 30_000 } });
  await reshard(5);
  await reshard(3, { wait: false });
  expect(await cluster.until(() => assigned(node)[0] === 3, 1_000)).toBe(true);
  const { wanted } = node.control.map.shards[0];
  const victims = cluster.members.filter(
    (member) => member.node !== node && wanted.includes(member.node.nodeId),
  );
  for (const victim of victims.slice(0, 2)) cluster.kill(victim);
  await cluster.run(10_000);
  await expectKeys(cluster);
  await expect(reshard(1)).rejects.toMatchObject(refusal(/member m\d does not respond/));
  expect(await cluster.until(() => cluster.settledWith(3), 120_000)).toBe(true);
});

test.each([5, 1])("a change to %i finishes by itself after all nodes crash midway", async (factor) => {
  const { cluster, node, reshard } = await fleet(4, { durable: true, options: { rebalanceMovesMax: 1 } });
  await reshard(factor, { wait: false });
  expect(
    await cluster.until(() => assigned(node).filter((count) => count === factor).length === 2, 10_000),
  ).toBe(true);
  for (const member of cluster.living) cluster.kill(member, "power-lost");
  for (const machine of MACHINES) await cluster.startDurable(machine, MACHINES, OPTIONS);
  expect(await cluster.until(() => cluster.ready && cluster.settledWith(factor), 120_000)).toBe(true);
  await expectKeys(cluster);
});

test("a change is refused without enough members or room, and lowering is possible on full nodes", async () => {
  const { cluster, node, reshard } = await fleet(5);
  await expect(reshard(6)).rejects.toMatchObject(refusal(/6 replicas need 6 members.* has 5$/));
  const limits = { maxMemoryBytes: 0, maxEntries: 0, evictionPolicy: "none" };
  const limit = (changed) =>
    cluster.settle(
      Promise.all(cluster.members.map((each) => each.node.capacity.changeLimits({ ...limits, ...changed }))),
    );
  await limit({ maxEntries: 39 });
  await expect(reshard(5)).rejects.toMatchObject(
    refusal(/would hold 40 keys, but its limit is 39; 2 more members/),
  );
  await limit({ maxMemoryBytes: 38 * 1024 });
  await expect(reshard(5)).rejects.toMatchObject(
    refusal(/would need 4\d KiB of memory, but its limit is 38 KiB/),
  );
  expect(node.control.map.replicationFactor).toBe(3);
  await limit({ maxEntries: 40 });
  await expect(reshard(5)).rejects.toMatchObject(refusal(/would leave no memory for writes/));
  await limit({ maxEntries: 43 });
  await reshard(5);
  await limit({ maxEntries: 1 });
  await reshard(3);
  for (const bad of [0, 8, 2.5, "3"]) await expect(reshard(bad)).rejects.toThrow(RangeError);
});

test("a change is refused while a shard has no leader", async () => {
  const { cluster, node, reshard } = await fleet(6, { options: { replicationFactor: 1 } });
  const holds = ({ node: { nodeId } }) =>
    node.control.map.shards.some(({ wanted }) => wanted.includes(nodeId));
  cluster.kill(cluster.members.findLast(holds));
  await cluster.run(20_000);
  await expect(reshard(3)).rejects.toMatchObject(refusal(/shard \d has no leader/));
});

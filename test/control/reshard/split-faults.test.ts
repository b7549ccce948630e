/** Splits of whole nodes in virtual time, interrupted at every step. */
// @tier full-compute
import { expect, onTestFinished, test, vi } from "vitest";
import { groupOfShard } from "../../../src/foundation/base/ids.ts";
import { MapFollower } from "../../../src/library/client/map-follower.ts";
import { connected } from "../../support/virtual-client.ts";
import { expectKeys, fleet, KEYS } from "./split-fleet.ts";

const CHILD = groupOfShard(2);
const some = (cluster, holds) => cluster.living.some(({ node }) => holds(node));
const isSplit = (cluster, shards) =>
  cluster.ready &&
  cluster.living.every(
    ({ node }) => node.control.map?.shardCount === shards && node.control.map.split === undefined,
  );

const STEPS = {
  "the target is set": (node) => node.control.map.split !== undefined,
  "the map has doubled": (node) => node.control.map.shardCount === 4,
  "one replica has split": (node) => node.groups.get(CHILD) !== undefined,
  "a child has a leader": (node) => node.groups.get(CHILD)?.isLeader === true,
  "a child has committed": (node) => node.groups.get(CHILD)?.isReadyLeader === true,
  "a grandchild is open": (node) => node.groups.get(groupOfShard(6)) !== undefined,
  "the last doubling has ended": (node) =>
    node.control.map.shardCount === 8 && node.control.map.split === undefined,
};

test.each(Object.keys(STEPS))(
  "all nodes crash when %s, and then finish the split with every acknowledged write",
  async (step) => {
    const { cluster, node, start } = await fleet(2, { durable: true });
    const acknowledged = [0, 0, 0, 0, 0, 0];
    const count = async (at) => {
      for (;;) acknowledged[at] = Number(await node.cache.increment(`count-${at}`));
    };
    for (const at of acknowledged.keys()) void count(at);
    void node.resharding.run({ shards: 8 }, { wait: false });
    expect(await cluster.until(() => some(cluster, STEPS[step]), 30_000)).toBe(true);
    for (const member of cluster.living) cluster.kill(member);
    for (const machine of [1, 2, 3]) await start(machine);
    expect(await cluster.until(() => isSplit(cluster, 8), 60_000)).toBe(true);
    for (const [at, least] of acknowledged.entries()) {
      const next = Number(await cluster.settle(cluster.living[0].node.cache.increment(`count-${at}`)));
      expect([least + 1, least + 2]).toContain(next);
    }
    await expectKeys(cluster, acknowledged.length);
  },
);

test.each([
  ["its log", 0],
  ["snapshots", 600],
])("a node that was down during two doublings catches up by %s", async (_, writes) => {
  const { cluster, node, start } = await fleet(3, {
    durable: true,
    options: { deadGraceMs: 600_000 },
    host: writes > 0 ? { logEntriesMax: 20, logBytesMin: 1_000 } : {},
  });
  void node.resharding.run({ shards: 8 }, { wait: false });
  await cluster.until(() => node.control.map.split !== undefined, 10_000);
  cluster.kill(cluster.members[2]);
  await cluster.until(() => isSplit(cluster, 8), 60_000);
  for (let at = 0; at < writes; at++)
    await cluster.settle(node.cache.put(KEYS[at % KEYS.length], KEYS[at % KEYS.length]));
  const late = await start(3);
  const keysOf = (member) =>
    node.router.shardMap.ids.map((shard) => member.node.shards.machine(shard)?.cache.entryCount);
  expect(await cluster.until(() => `${keysOf(late)}` === `${keysOf(cluster.members[0])}`, 60_000)).toBe(true);
  await cluster.run(5_000);
  cluster.kill(cluster.members[0]);
  await cluster.until(() => !cluster.leaders().includes(null), 30_000);
  await expectKeys(cluster);
});

test.each([4, 8])(
  "a node that has missed a split into %i shards votes in the children, which have lost their leader",
  async (shards) => {
    const { cluster, node, start } = await fleet(3, {
      durable: true,
      options: { deadGraceMs: 600_000 },
      host: { logEntriesMax: 20, logBytesMin: 1_000 },
    });
    void node.resharding.run({ shards }, { wait: false });
    await cluster.until(() => node.control.map.split !== undefined, 10_000);
    cluster.kill(cluster.members[2]);
    await cluster.until(() => isSplit(cluster, shards), 60_000);
    // So that the parents send snapshots, which skip the split.
    for (let at = 0; at < 600; at++)
      await cluster.settle(node.cache.put(KEYS[at % KEYS.length], KEYS[at % KEYS.length]));
    await cluster.run(10_000);
    cluster.kill(cluster.members[1]);
    await cluster.run(5_000);
    await start(3);
    expect(await cluster.until(() => isSplit(cluster, shards), 60_000)).toBe(true);
    await expectKeys(cluster);
  },
);

test("a parent's checkpoint waits for that of its child, which a crash of all nodes would otherwise lose", async () => {
  const { cluster, node, start } = await fleet(6, { durable: true });
  void node.resharding.run({ shards: 4 }, { wait: false });
  await cluster.until(() => !some(cluster, ({ groups }) => groups.get(CHILD) === undefined), 30_000);
  const parents = cluster.living.map(({ node }) => node.groups.get(groupOfShard(0)).takeCheckpoint());
  for (const { node } of cluster.living)
    vi.spyOn(node.groups.get(CHILD), "takeCheckpoint").mockReturnValue(() => false);
  expect(await cluster.until(() => parents.some((isTaken) => isTaken()), 3_000)).toBe(false);
  for (const member of cluster.living) cluster.kill(member);
  for (const machine of [1, 2, 3]) await start(machine);
  expect(await cluster.until(() => isSplit(cluster, 4), 60_000)).toBe(true);
  await expectKeys(cluster);
});

test("while a member does not respond, no split starts, but one that has started can be waited for", async () => {
  const { cluster, node, split } = await fleet(7);
  await split(4, { wait: false });
  cluster.kill(cluster.members[2]);
  await expect(split(8)).rejects.toMatchObject({ code: "CREMA_RESHARD_REFUSED" });
  await split(4);
  expect(node.control.map.shardCount).toBe(4);
  await expectKeys(cluster);
});

test("a cluster that evicts splits, and stays within its limit", async () => {
  const { cluster, node, split } = await fleet(4, { options: { maxEntries: 400 } });
  let isDone = false;
  const fill = async () => {
    for (let at = 0; !isDone || at < 3_000; at++) await node.cache.put(`new-${at}`, "value");
  };
  const filling = fill();
  await cluster.run(1_000);
  await split(8);
  isDone = true;
  await cluster.settle(filling, 120_000);
  await cluster.run(3_000);
  const keys = await cluster.settle(node.cache.entryCount());
  expect(keys).toBeGreaterThan(300);
  expect(keys).toBeLessThanOrEqual(400);
});

test("a forced recovery between the doubling of the map and the split of a shard keeps the keys of both halves", async () => {
  const { cluster, node } = await fleet(5);
  const [survivor, ...lost] = [...cluster.members].sort(
    (one, other) => Number(other.node.control.system.isLeader) - Number(one.node.control.system.isLeader),
  );
  void node.resharding.run({ shards: 4 }, { wait: false });
  await cluster.until(() => survivor.node.control.map.shardCount === 4, 30_000);
  for (const member of lost) cluster.kill(member);
  await cluster.run(20_000);
  const { recovery } = survivor.node.control;
  await cluster.settle(recovery.run((await cluster.settle(recovery.plan())).lost));
  expect(await cluster.until(() => isSplit(cluster, 4), 60_000)).toBe(true);
  const values = await cluster.settle(Promise.all(KEYS.map((key) => survivor.node.cache.consistentGet(key))));
  expect(values).toEqual(KEYS);
});

test("no doubling begins while a transaction whose coordinator has died holds keys", async () => {
  const { cluster, node } = await fleet(8);
  const [coordinator, { node: survivor }] = cluster.members;
  const isHeld = () =>
    [0, 1].some((shard) => survivor.shards.machine(shard).cache.transactions.heldSince(Infinity).length > 0);
  const steps = [0, 1].map((shard) => {
    const key = KEYS.find((each) => node.router.shardOf(each) === shard);
    return { shard, command: { type: "append", key, value: "" }, query: null };
  });
  node.router.transact(steps, [], 5_000, { reply: () => {}, fail: () => {} });
  expect(await cluster.until(isHeld, 1_000)).toBe(true);
  cluster.kill(coordinator);
  await cluster.run(600);
  // `reshard` would refuse to begin now, so this stands for a split that began just before.
  const mapVersion = survivor.control.map.version;
  const command = { type: "set-shard-target", target: 4, isPaused: false, mapVersion };
  await cluster.settle(survivor.control.system.propose(command, 5_000));
  expect(isHeld()).toBe(true);
  expect(await cluster.until(() => survivor.control.map.shardCount === 4, 30_000)).toBe(true);
  expect(isHeld()).toBe(false);
  expect(await cluster.until(() => isSplit(cluster, 4), 60_000)).toBe(true);
  await expectKeys(cluster);
});

/** Seven machines. A voter of shard 0 misses its split, the child changes all its keys, and the other voters of shard 0 are lost.
 * Before that, the `moved` shards replace the voter that has missed the split, and shard 0 also another one. */
async function recoverFromUnsplitParent(seed, moved) {
  const { cluster, node } = await fleet(seed, { machines: 7, options: { deadGraceMs: 600_000 } });
  await cluster.until(() => cluster.settledWith(3), 30_000);
  const holders = (shard) => cluster.living.filter((each) => each.node.shards.group(shard) !== undefined);
  const late = holders(0).find((each) => each.node !== node && !each.node.shards.group(0).isLeader);
  await cluster.settle(node.resharding.run({ shards: 4 }, { wait: false }));
  for (const { address } of cluster.members) cluster.network.partition(late.address, address);
  await cluster.until(
    () => node.control.map.shardCount === 4 && node.control.map.split === undefined,
    60_000,
  );
  await cluster.settle(node.rebalancing.setPaused(true));
  const [kept, other] = node.control.map.shards[0].wanted.filter((id) => id !== late.node.nodeId);
  const spare = cluster.living.flatMap((each) => (holders(0).includes(each) ? [] : each.node.nodeId));
  const shards = moved.map((shard) => ({
    shard,
    wanted: shard === 0 ? [kept, spare[0], spare[1]] : [kept, moved.includes(0) ? spare[0] : other, spare[2]],
  }));
  await cluster.settle(
    node.control.system.propose({ type: "set-placement", shards, systemVoters: null }, 5_000),
  );
  await cluster.run(30_000);
  const [ofParent, ofChild] = [0, 2].map((shard) => KEYS.filter((key) => node.router.shardOf(key) === shard));
  await cluster.settle(Promise.all(ofChild.map((key) => node.cache.put(key, "new"))));
  await cluster.run(1_000);
  for (const member of holders(0)) if (member !== late) cluster.kill(member);
  const childReplicas = holders(2).length;
  const { voters } = late.node.shards.group(0).raft.configuration;
  const listsFormerVoter = cluster.living.some((each) => each !== late && voters.includes(each.node.nodeId));
  const split = vi.spyOn(late.node.shards, "reshard");
  cluster.network.heal();
  await cluster.run(20_000);
  const { control, cache } = cluster.living.find((each) => each !== late).node;
  // A member that has missed the gossip about a death detects it by its own probes.
  const isAgreed = () =>
    cluster.living.every((each) => each.node.gossip.livingCount === cluster.living.length);
  expect(await cluster.until(isAgreed, 30_000)).toBe(true);
  await cluster.settle(control.recovery.run((await cluster.settle(control.recovery.plan())).lost));
  expect(await cluster.until(() => isSplit(cluster, 4), 60_000)).toBe(true);
  const read = (keys) => cluster.settle(Promise.all(keys.map((key) => cache.consistentGet(key))));
  expect(await read(ofParent)).toEqual(ofParent);
  expect(await cluster.settle(cache.entryCount())).toBe(KEYS.length);
  expect(split.mock.calls.map(([, order]) => order.foundsChild)).toEqual([childReplicas === 0]);
  const values = await read(ofChild);
  await cluster.settle(cache.put(ofChild[0], "again"));
  const child = holders(2)
    .find((each) => each.node.shards.group(2).isLeader)
    .node.shards.machine(2).cache;
  return { childReplicas, listsFormerVoter, ofChild, values, child };
}

test.each([
  ["its voters", [2]],
  ["a voter that has left since", [0, 2]],
])(
  "a parent that is recovered from before its split, and lists %s, leaves a surviving child its keys",
  async (_, moved) => {
    const { childReplicas, listsFormerVoter, ofChild, values } = await recoverFromUnsplitParent(1, moved);
    expect([childReplicas, listsFormerVoter, values]).toEqual([
      1,
      moved.includes(0),
      ofChild.map(() => "new"),
    ]);
  },
);

test("a parent that is recovered from before its split replaces a lost child, which reuses no session id", async () => {
  const { childReplicas, ofChild, values, child } = await recoverFromUnsplitParent(2, []);
  expect([childReplicas, values]).toEqual([0, ofChild]);
  // The lost child's ids were indexes of its log.
  const formerIds = Array.from({ length: 1_000 }, (_, id) => id);
  expect(formerIds.filter((id) => child.sessionOwner(id) !== undefined)).toEqual([]);
});

test("a child gets a leader at once although no replica leads its parent while it applies the split", async () => {
  const { cluster, node } = await fleet(5);
  for (const { groups, shards } of cluster.living.map((member) => member.node)) {
    const found = groups.splits.found.bind(groups.splits);
    vi.spyOn(groups.splits, "found").mockImplementation((...args) => {
      const inTransfer = vi.spyOn(shards.group(0), "isLeader", "get").mockReturnValue(false);
      const isOpened = found(...args);
      inTransfer.mockRestore();
      return isOpened;
    });
  }
  void node.resharding.run({ shards: 4 }, { wait: false });
  expect(await cluster.until(() => some(cluster, STEPS["one replica has split"]), 30_000)).toBe(true);
  expect(await cluster.until(() => some(cluster, STEPS["a child has a leader"]), 100)).toBe(true);
});

test("a client whose map lags behind a split reaches the children, and fetches the map again", async () => {
  const { cluster, split } = await fleet(8, { machines: 5 });
  const client = await connected(cluster, 9);
  const doubt = vi.spyOn(MapFollower.prototype, "doubt").mockImplementation(() => {});
  onTestFinished(() => doubt.mockRestore());
  await split(4);
  const putAll = () => Promise.all(KEYS.map((key) => client.cache.put(key, key)));
  await cluster.settle(putAll(), 500);
  expect([client.router.shardMap.count, client.map.shardCount]).toEqual([4, 2]);
  doubt.mockRestore();
  await cluster.settle(client.watches.watch("key-").started, 500);
  expect(await cluster.until(() => client.map.shardCount === 4, 500)).toBe(true);
});

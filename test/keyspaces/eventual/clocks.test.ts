/** Wrong wall clocks, on whole nodes in virtual time. The scenario `eventual-clocks` covers all levels and placements. */
import { describe, expect, test } from "vitest";
import { VolatileLogStore } from "../../../src/consensus/host/volatile-log-store.ts";
import { REPAIR_INTERVAL_MS } from "../../../src/keyspaces/eventual/repair.ts";
import { Replica, TOMBSTONES_KEPT_MS } from "../../../src/keyspaces/eventual/replica.ts";
import { EventualKeyspace } from "../../../src/library/eventual-api/eventual-keyspace.ts";
import { Keyspaces } from "../../../src/library/eventual-api/keyspaces.ts";
import { LocalKeyspaces } from "../../../src/library/eventual-api/local-keyspaces.ts";
import { remoteKeyspaces } from "../../../src/library/eventual-api/remote-keyspaces.ts";
import { restoreEventual } from "../../../src/streams/backup/eventual-restore.ts";
import { connected } from "../../support/virtual-client.ts";
import { VirtualCluster, type VirtualMember } from "../../support/virtual-cluster.ts";
import { writer } from "../crdt/stamps.ts";

const KEYS = Array.from({ length: 20 }, (_, at) => `key${at}`);
const TWO_MINUTES_MS = 120_000;
const TWO_DAYS_MS = 2 * TOMBSTONES_KEPT_MS;

let cluster: VirtualCluster;
let members: VirtualMember[];

async function start(count: number) {
  cluster = new VirtualCluster(5);
  members = Array.from({ length: count }, (_, at) =>
    cluster.start(
      at + 1,
      [1, 2, 3].slice(0, count),
      { shards: 1, deadGraceMs: 600_000 },
      { store: new VolatileLogStore() },
    ),
  );
  expect(await cluster.until(() => cluster.ready, 30_000)).toBe(true);
}

/** Starts a member that brings `replica` along. The first one founds the cluster. */
async function join(replica: Replica, wallSkewMs = 0) {
  const seeds = members.length === 0 ? [] : [1];
  const memory = { store: new VolatileLogStore(), replica };
  const joiner = cluster.create(members.length + 1, seeds, { shards: 1 }, memory);
  joiner.clock.wallSkewMs = wallSkewMs;
  joiner.node.start();
  members.push(joiner);
  expect(await cluster.until(() => cluster.ready, 30_000)).toBe(true);
}

const member = (at: number) => members[at] as VirtualMember;
const door = (at: number) => new LocalKeyspaces(() => member(at).node);
const space = (at: number) => new EventualKeyspace("ks", door(at));
const each = <Result>(call: (key: string) => Promise<Result>) => cluster.settle(Promise.all(KEYS.map(call)));

async function create(settings: object) {
  await cluster.settle(new Keyspaces(door(0)).create("ks", settings));
  await cluster.run(2 * REPAIR_INTERVAL_MS);
}

/** The distinct values of all keys, through all members, once they have converged. */
async function finalValues() {
  await cluster.run(3 * REPAIR_INTERVAL_MS);
  const values = [];
  for (const at of members.keys()) values.push(...(await each((key) => space(at).get(key))));
  return [...new Set(values)];
}

describe("a write after one from a clock that is ahead", () => {
  test("wins through a member that has just joined", async () => {
    await start(3);
    member(0).clock.wallSkewMs = TWO_MINUTES_MS;
    await each((key) => space(0).put(key, "first", { consistency: "all" }));
    member(0).clock.wallSkewMs = 0;
    members.push(cluster.start(4, [1], { shards: 1 }));
    expect(await cluster.until(() => member(3).node.control.isListed, 30_000)).toBe(true);
    await each((key) => space(3).delete(key));
    expect(await finalValues()).toEqual([null]);
  });

  test("fails as ambiguous if its holders report that value too late for its inquiry", async () => {
    await start(3);
    await create({ replicas: 2 });
    const { eventual } = member(2).node;
    const collection = eventual.replica.collection("vks");
    const key = KEYS.find((name) => !eventual.isHere(collection, name)) ?? "";
    member(0).clock.wallSkewMs = TWO_MINUTES_MS;
    await cluster.settle(space(0).put(key, "first", { consistency: "all" }));
    for (const at of [0, 1]) cluster.network.partition(member(2).address, member(at).address);
    const late = space(2).put(key, "second", { consistency: "quorum", timeoutMs: 10_000 });
    await cluster.run(700);
    cluster.network.heal();
    await expect(cluster.settle(late)).rejects.toMatchObject({
      code: "CREMA_TOO_FEW_ANSWERS",
      ambiguous: true,
      message: expect.stringContaining("later timestamp"),
    });
    await cluster.settle(space(2).put(key, "third", { consistency: "quorum" }));
    expect(await finalValues()).toEqual(expect.arrayContaining(["third"]));
  });

  test("keeps the stamps of other keys, so that the TTL of the keyspace holds", async () => {
    await start(5);
    member(0).clock.wallSkewMs = 3_600_000;
    await create({ replicas: 3 });
    await cluster.settle(space(0).put("ahead", "v", { consistency: "all" }));
    await each((key) => space(1).put(key, "v", { consistency: "all" }));
    const stamps = members.flatMap(({ node }) =>
      KEYS.map((key) => node.eventual.replica.get("vks", key)?.stamp.ms ?? 0),
    );
    expect(Math.max(...stamps)).toBeLessThanOrEqual(cluster.clock.wallMs());
  });

  test("changes settings, and a drop removes counters and sets", async () => {
    await start(5);
    await create({ replicas: 1 });
    member(0).clock.wallSkewMs = TWO_MINUTES_MS;
    await each((key) => Promise.all([space(0).counter(key).add(5), space(0).set(key).add("old")]));
    await cluster.run(100);
    const client = await connected(cluster, 9, [2]);
    await cluster.settle(new Keyspaces(client.keyspaces).drop("ks"));
    await cluster.settle(new Keyspaces(door(3)).create("ks", { replicas: 2 }));
    await each((key) => Promise.all([space(2).counter(key).add(1), space(2).set(key).add("new")]));
    await cluster.run(3 * REPAIR_INTERVAL_MS);
    const found = await each(async (key) => [
      await space(4).counter(key).value(),
      await space(4).set(key).members(),
    ]);
    expect(found).toEqual(KEYS.map(() => [1, ["new"]]));
    expect(member(0).node.eventual.replica.keyspace("ks").settings?.replicas).toBe(2);
  });
});

describe("a write that waits for confirmations", () => {
  const QUORUM = { consistency: "quorum", timeoutMs: 10_000 } as const;
  const values = () => members.map(({ node }) => node.eventual.replica.get("vks", "key")?.value ?? null);

  function cutOff() {
    for (const at of [0, 1]) cluster.network.partition(member(2).address, member(at).address);
  }

  /** Starts three members, of which the last has missed a value whose stamp is `aheadMs` in the future. */
  async function startWithMissedValue(aheadMs: number) {
    await start(3);
    await create({});
    const stamp = { ms: Math.floor(cluster.clock.wallMs()) + aheadMs, count: 0, writer: writer(9) };
    for (const at of [0, 1])
      member(at)
        .node.eventual.replica.collection("vks")
        .map.merge("key", { value: "missed", stamp, expiresMs: 0 });
  }

  test("takes two round trips", async () => {
    await start(3);
    await create({});
    cluster.network.setConditions({ delayMs: 10, jitterMs: 0 });
    const beganMs = cluster.clock.nowMs();
    const endedMs = await each((key) =>
      space(2)
        .put(key, "v", QUORUM)
        .then(() => cluster.clock.nowMs()),
    );
    expect(Math.round((Math.max(...endedMs) - beganMs) / 20)).toBe(2);
  });

  test.each([50, TWO_MINUTES_MS])("replaces a value that is %i ms ahead", async (aheadMs) => {
    await startWithMissedValue(aheadMs);
    const written = space(2).put("key", "new", { consistency: "all" });
    expect(await cluster.settle(written.then(values))).toEqual(["new", "new", "new"]);
  });

  test("survives an earlier drop that its node has missed", async () => {
    await start(3);
    await create({});
    const erasedMs = Math.floor(cluster.clock.wallMs()) + 50;
    for (const at of [0, 1])
      member(at).node.eventual.replica.collection("vks").configure({ settings: null, erasedMs });
    const written = space(2).put("key", "new", { consistency: "all" });
    expect(await cluster.settle(written.then(values))).toEqual(["new", "new", "new"]);
  });

  test.each(["none", "quorum"] as const)(
    "stays before a read and a write at %s that do not await it",
    async (consistency) => {
      await startWithMissedValue(50);
      const ks = space(2);
      const calls = [ks.put("key", "1", QUORUM), ks.get("key", QUORUM), ks.put("key", "2", { consistency })];
      expect(await cluster.settle(Promise.all(calls))).toEqual([
        undefined,
        expect.stringMatching(/^[12]$/),
        undefined,
      ]);
      await cluster.run(100);
      expect(values()).toEqual(["2", "2", "2"]);
    },
  );

  test("stays before a drop that does not await it", async () => {
    await startWithMissedValue(TWO_MINUTES_MS);
    await cluster.settle(Promise.all([space(2).put("key", "1", QUORUM), new Keyspaces(door(2)).drop("ks")]));
    await cluster.run(3 * REPAIR_INTERVAL_MS);
    expect(values()).toEqual([null, null, null]);
  });

  test.each([
    { stalls: "after", outcome: "confirmed" },
    { stalls: "before", outcome: "ambiguous" },
  ])(
    "does not undo a holder's reaction, and is $outcome if a link stalls $stalls its inquiry",
    async ({ stalls, outcome }) => {
      await start(3);
      await create({});
      const stall = () => cluster.network.stallStreams(member(2).address, member(0).address);
      if (stalls === "before") stall();
      else void door(2).watch("ks", "", null).next().then(stall);
      const written = space(2)
        .put("key", "job", { consistency: "all" })
        .then(
          () => "confirmed",
          (error) => (error.ambiguous ? "ambiguous" : error),
        );
      expect(await cluster.until(() => values()[1] === "job", 1_000)).toBe(true);
      await cluster.settle(space(1).put("key", "done", { consistency: "all" }));
      cluster.network.heal();
      expect(await cluster.settle(written)).toBe(outcome);
      expect(values()).toEqual(["done", "done", "done"]);
    },
  );

  test("fails as ambiguous if it has lost while its holders were unreachable", async () => {
    await startWithMissedValue(TWO_MINUTES_MS);
    cutOff();
    const written = space(2).put("key", "1", QUORUM);
    await cluster.settle(space(2).put("key", "2"));
    cluster.network.heal();
    await expect(cluster.settle(written)).rejects.toMatchObject({
      ambiguous: true,
      message: expect.stringContaining("later timestamp"),
    });
    expect(values()).not.toContain("1");
  });

  test("delays other calls only once while its holders are unreachable", async () => {
    await start(3);
    await create({});
    cutOff();
    const first = space(2).put("key", "1", QUORUM);
    expect(await cluster.settle(space(2).get("key"))).toBe("1");
    const second = space(2).put("key", "2", QUORUM);
    const beganMs = cluster.clock.nowMs();
    const endedMs = await cluster.settle(
      space(2)
        .get("key")
        .then(() => cluster.clock.nowMs()),
    );
    expect(endedMs - beganMs).toBeLessThan(5);
    cluster.network.heal();
    await cluster.settle(Promise.all([first, second]));
  });
});

describe("a write that asks its holders first", () => {
  test("keeps its place among calls that do not await it", async () => {
    await start(5);
    await create({ replicas: 3 });
    const ks = space(0);
    const seen = await each(async (key) => {
      const calls = [
        ks.put(key, "1", { consistency: "all" }),
        ks.put(key, "2"),
        ks.get(key),
        ks.delete(key),
        ks.get(key),
      ];
      return (await Promise.all(calls)).slice(2);
    });
    expect(seen).toEqual(KEYS.map(() => ["2", true, null]));
    const before = KEYS.map((key) => ks.put(key, "dropped", { consistency: "quorum" }));
    await cluster.settle(Promise.all([...before, new Keyspaces(door(0)).drop("ks"), ks.put("key0", "kept")]));
    expect(await finalValues()).toEqual(["kept", null]);
  });

  test("is handed over by a node that leaves meanwhile", async () => {
    await start(4);
    const writes = Promise.all(KEYS.map((key) => space(3).put(key, "v")));
    await cluster.settle(Promise.all([writes, member(3).node.leave(async () => {})]));
    cluster.kill(members.pop() as VirtualMember);
    expect(await finalValues()).toEqual(["v"]);
  });

  test("waits for unreachable holders only once", async () => {
    await start(3);
    await create({ replicas: 1 });
    for (const at of [0, 1]) cluster.network.partition(member(2).address, member(at).address);
    await each((key) => space(2).put(key, "first"));
    const beganMs = cluster.clock.nowMs();
    const endedMs = await each((key) =>
      space(2)
        .put(key, "second")
        .then(() => cluster.clock.nowMs()),
    );
    expect(Math.max(...endedMs) - beganMs).toBeLessThan(5);
  });
});

test("a client's delete wins against a value that it has watched through another member", async () => {
  await start(3);
  await create({});
  let serving = member(0);
  const client = remoteKeyspaces({
    calls: member(2).node.calls,
    members: () => [serving.node.nodeId],
    requestTimeoutMs: 5_000,
  });
  const seen = client.watch("ks", "", null)[Symbol.asyncIterator]().next();
  await cluster.run(100);
  serving = member(1);
  cluster.network.stallStreams(member(0).address, member(1).address);
  member(0).clock.wallSkewMs = 90;
  await cluster.settle(
    Promise.all([seen.then(() => client.delete("ks", "key0", {})), space(0).put("key0", "v")]),
  );
  cluster.network.heal();
  expect(await finalValues()).toEqual([null]);
});

test("the restore of an old backup undoes no later delete of a value, also of keys that its node does not hold", async () => {
  await start(3);
  await create({ replicas: 1 });
  const ks = space(0);
  const ALL = { consistency: "all" } as const;
  await each((key) => ks.put(key, "old", ALL));
  const backup = members.flatMap(({ node }) =>
    [...node.eventual.replica.collections].flatMap(([id, { map }]) =>
      [...map.records()].map(([key, record]) => ({ id, key, record })),
    ),
  );
  const stamp = { ms: Math.floor(cluster.clock.wallMs()) - TWO_DAYS_MS, count: 0, writer: writer(9) };
  for (const key of KEYS)
    backup.push({ id: "vks", key: `lost ${key}`, record: { value: "v", stamp, expiresMs: 0 } });
  await each((key) => ks.delete(key, ALL));
  for (const { clock } of members) clock.wallSkewMs = 0.75 * TOMBSTONES_KEPT_MS;
  await cluster.settle(restoreEventual(member(1).node, backup));
  expect(await finalValues()).toEqual([null]);
  expect(await each((key) => ks.get(`lost ${key}`))).toEqual(KEYS.map(() => "v"));
});

test("the restore of an old backup undoes no later change of a set or counter that its node does not hold", async () => {
  await start(3);
  await create({ replicas: 1, consistency: "all" });
  const ks = space(0);
  await each((key) => Promise.all([ks.set(key).add(["ann", "bob"]), ks.counter(key).add(1)]));
  const backup = members.flatMap(({ node }) =>
    [...node.eventual.replica.collections].flatMap(([id, { map }]) =>
      [...map.records()].map(([key, record]) => ({ id, key, record })),
    ),
  );
  await each((key) => Promise.all([ks.set(key).delete("bob"), ks.counter(key).add(2)]));
  for (const { clock } of members) clock.wallSkewMs = 0.75 * TOMBSTONES_KEPT_MS;
  await cluster.settle(restoreEventual(member(1).node, backup));
  await cluster.run(3 * REPAIR_INTERVAL_MS);
  expect(await each((key) => Promise.all([ks.set(key).members(), ks.counter(key).value()]))).toEqual(
    KEYS.map(() => [["ann"], 3]),
  );
});

test.each([
  ["the same member", 9],
  ["another member", 2],
])("settings that take over a concurrent drop lose to the next change by %s", (_, next) => {
  const change = (ms: number, count: number, by: number, value: object) => ({
    id: "k",
    key: "ks",
    record: { value: JSON.stringify(value), stamp: { ms, count, writer: writer(by) }, expiresMs: 0 },
  });
  const [merging, other] = [new Replica(writer(9)), new Replica(writer(2))];
  merging.merge(change(900, 0, 3, { erasedMs: 901 }), 1_000);
  merging.merge(change(1_000, 0, 1, { settings: { replicas: 1 }, erasedMs: 0 }), 1_000);
  other.merge(change(1_000, 1, next, { settings: { replicas: 2 }, erasedMs: 0 }), 1_000);
  merging.merge(other.settingsOf("vks"), 1_000);
  other.merge(merging.settingsOf("vks"), 1_000);
  expect(merging.keyspace("ks")).toMatchObject({ settings: { replicas: 2 }, erasedMs: 901 });
  expect(other.settingsOf("vks")).toEqual(merging.settingsOf("vks"));
});

describe("the only live member, with a clock two days ahead,", () => {
  test.each(["from its start", "after a jump"])(
    "keeps the keys that a member brings along (%s)",
    async (when) => {
      cluster = new VirtualCluster(5);
      members = [];
      await join(new Replica(writer(1)), when === "from its start" ? TWO_DAYS_MS : 0);
      await cluster.settle(space(0).put("own", "v"));
      await cluster.run(REPAIR_INTERVAL_MS);
      member(0).clock.wallSkewMs = TWO_DAYS_MS;
      await cluster.run(2 * REPAIR_INTERVAL_MS);
      const brought = new Replica(writer(2));
      for (const key of KEYS) brought.write("vks", key, "brought", 0, cluster.clock.wallMs() - 60_000);
      await join(brought);
      expect(await finalValues()).toEqual(["brought"]);
      expect(await cluster.settle(space(1).get("own"))).toBe("v");
    },
  );

  test.each(["from its start", "after a jump"])(
    "keeps the tombstones that a returning member needs (%s)",
    async (when) => {
      cluster = new VirtualCluster(5);
      members = [];
      const [stayed, away] = [new Replica(writer(1)), new Replica(writer(2))];
      const wallMs = cluster.clock.wallMs();
      for (const key of KEYS) {
        away.merge(stayed.write("vks", key, "deleted", 0, wallMs), wallMs);
        stayed.write("vks", key, null, 0, wallMs);
      }
      await join(stayed, when === "from its start" ? TWO_DAYS_MS : 0);
      await cluster.run(REPAIR_INTERVAL_MS);
      member(0).clock.wallSkewMs = TWO_DAYS_MS;
      await cluster.run(2 * REPAIR_INTERVAL_MS);
      await join(away);
      expect(await finalValues()).toEqual([null]);
    },
  );
});

test("a single node purges its tombstones, also after its clock has jumped", async () => {
  cluster = new VirtualCluster(5);
  members = [];
  const replica = new Replica(writer(1), 30_000);
  await join(replica);
  await each((key) => space(0).delete(key));
  await cluster.run(REPAIR_INTERVAL_MS);
  member(0).clock.wallSkewMs = TWO_DAYS_MS;
  await cluster.settle(space(0).delete("after the jump"));
  await cluster.run(15_000);
  expect(replica.tombstones).toBe(KEYS.length + 1);
  expect(await cluster.until(() => replica.tombstones === 0, 40_000)).toBe(true);
});

test("a new member that is two days behind keeps its first writes", async () => {
  await start(3);
  await cluster.settle(space(0).put("other", "v"));
  await cluster.run(4 * REPAIR_INTERVAL_MS);
  members.push(cluster.start(4, [1], { shards: 1 }));
  member(3).clock.wallSkewMs = -TWO_DAYS_MS;
  expect(await cluster.until(() => member(3).node.control.isListed, 30_000)).toBe(true);
  await each((key) => space(3).put(key, "v"));
  expect(await finalValues()).toEqual(["v"]);
});

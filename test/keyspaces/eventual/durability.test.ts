/** What must not be lost, undone or applied twice when owners, settings and disks change under a keyspace. */
import { describe, expect, test } from "vitest";
import { VolatileLogStore } from "../../../src/consensus/host/volatile-log-store.ts";
import { Keeping } from "../../../src/keyspaces/eventual/keeping.ts";
import { REPAIR_INTERVAL_MS } from "../../../src/keyspaces/eventual/repair.ts";
import { Replica, TOMBSTONES_KEPT_MS } from "../../../src/keyspaces/eventual/replica.ts";
import { EventualKeyspace } from "../../../src/library/eventual-api/eventual-keyspace.ts";
import { Keyspaces } from "../../../src/library/eventual-api/keyspaces.ts";
import { LocalKeyspaces } from "../../../src/library/eventual-api/local-keyspaces.ts";
import { VirtualEventualDisk } from "../../../src/sim/eventual-fleet/virtual-eventual-disk.ts";
import { connected } from "../../support/virtual-client.ts";
import { VirtualCluster, type VirtualMember } from "../../support/virtual-cluster.ts";
import { writer } from "../crdt/stamps.ts";

const ENTRIES = Array.from({ length: 40 }, (_, at) => [`key${at}`, "v"] as const);

let cluster: VirtualCluster;
let members: VirtualMember[];
let disks: VirtualEventualDisk[];
let writers = 0;

/** `diskless` lists the machines without a data directory. */
async function start(count: number, { diskless = [] as number[], deadGraceMs = 600_000 } = {}) {
  cluster = new VirtualCluster(11);
  disks = Array.from({ length: count }, () => new VirtualEventualDisk(cluster.clock, cluster.random.fork()));
  const seeds = disks.map((_, at) => at + 1).slice(0, 3);
  members = disks.map((disk, at) =>
    cluster.start(
      at + 1,
      seeds,
      { shards: 1, deadGraceMs },
      {
        store: new VolatileLogStore(),
        replica: diskless.includes(at) ? new Replica(writer(++writers)) : replicaOn(disk),
      },
    ),
  );
  expect(await cluster.until(() => cluster.ready, 30_000)).toBe(true);
}

function replicaOn(disk: VirtualEventualDisk): Replica {
  const replica = new Replica(writer(++writers));
  Keeping.restore(replica, disk.values, disk.open(), cluster.clock, () => {});
  return replica;
}

const member = (at: number) => members[at] as VirtualMember;
const disk = (at: number) => disks[at] as VirtualEventualDisk;
const door = (at: number) => new LocalKeyspaces(() => member(at).node);
const space = (at: number) => new EventualKeyspace("ks", door(at));
const held = (at: number) => member(at).node.eventual.replica.collections.get("vks")?.map.size ?? 0;
const stored = (at: number) => ENTRIES.filter(([key]) => disk(at).get("vks", key) !== undefined).length;
const failure = (call: Promise<unknown>) =>
  cluster.settle(
    call.then(
      () => expect.fail("it succeeded"),
      (error) => error,
    ),
    60_000,
  );

async function create(settings: object, at = 0) {
  await cluster.settle(new Keyspaces(door(at)).create("ks", settings));
  await cluster.run(50);
}

async function keysThrough(at: number) {
  const read = async () => {
    const keys = [];
    for await (const [key] of space(at).entries()) keys.push(key);
    return keys;
  };
  return await cluster.settle(read());
}

function isolate(at: number) {
  for (const other of members)
    if (other !== member(at)) cluster.network.partition(member(at).address, other.address);
}

describe("a hand-off", () => {
  test("keeps the keys of a keyspace whose first writes come between two repairs", async () => {
    await start(4);
    await create({ replicas: 2 });
    await cluster.run(3_000);
    await cluster.settle(
      Promise.all(ENTRIES.map(([key], at) => space(at % 4).put(key, "v", { consistency: "all" }))),
    );
    await cluster.run(2 * REPAIR_INTERVAL_MS);
    expect(held(0) + held(1) + held(2) + held(3)).toBe(2 * ENTRIES.length);
  });

  test("waits for a failing disk, and is not reported to watches as a deletion", async () => {
    await start(2);
    await create({ replicas: 1, storage: "disk" });
    disk(1).isFailing = true;
    await cluster.settle(space(0).putMany(ENTRIES));
    const watch = space(0).watch();
    const next = watch.next();
    await cluster.run(2 * REPAIR_INTERVAL_MS);
    expect(stored(0)).toBe(ENTRIES.length);
    disk(1).isFailing = false;
    expect(await cluster.until(() => stored(0) + stored(1) === ENTRIES.length, 15_000)).toBe(true);
    expect(stored(0)).toBeLessThan(ENTRIES.length);
    await cluster.settle(space(0).put("last", "v"));
    expect((await next).value).toEqual({ key: "last", value: "v" });
  });

  test("keeps a copy on disk while no owner has a disk, until the key is deleted", async () => {
    await start(2, { diskless: [1] });
    await create({ replicas: 1, storage: "disk" });
    await cluster.settle(space(0).putMany(ENTRIES));
    await cluster.run(2 * REPAIR_INTERVAL_MS);
    expect(stored(0)).toBe(ENTRIES.length);
    const moved = held(1);
    expect(moved).toBeGreaterThan(0);
    for (const [key] of ENTRIES) await cluster.settle(space(1).delete(key));
    await cluster.run(2 * REPAIR_INTERVAL_MS);
    expect(stored(0)).toBe(ENTRIES.length - moved);
  });

  test("keeps keys older than any tombstone when their only owner returns after others took over", async () => {
    await start(3, { deadGraceMs: 1_000 });
    await create({ replicas: 1, storage: "disk" });
    const nowMs = Math.floor(cluster.clock.wallMs());
    const stamp = { ms: nowMs - 2 * TOMBSTONES_KEPT_MS, count: 0, writer: writer(999) };
    for (const { node } of members)
      for (const [key, value] of ENTRIES)
        node.eventual.replica.merge({ id: "vks", key, record: { value, stamp, expiresMs: 0 } }, nowMs, nowMs);
    await cluster.run(3 * REPAIR_INTERVAL_MS);
    cluster.kill(member(2));
    await cluster.run(30_000);
    expect((await keysThrough(0)).length).toBeLessThan(ENTRIES.length);
    members[2] = cluster.start(
      3,
      [1, 2],
      { shards: 1 },
      { store: new VolatileLogStore(), replica: replicaOn(disk(2)) },
    );
    await cluster.run(4 * REPAIR_INTERVAL_MS);
    expect(await keysThrough(0)).toHaveLength(ENTRIES.length);
  });
});

describe("a write to a keyspace on disk", () => {
  test("is confirmed by another member only after that member's disk", async () => {
    await start(2);
    await create({ storage: "disk" });
    disk(1).delayMs = 4_000;
    await cluster.settle(space(0).putMany(ENTRIES, { consistency: "all", timeoutMs: 20_000 }));
    expect(stored(1)).toBe(ENTRIES.length);
  });

  test("fails as ambiguous while the disk fails, and is stored once it works", async () => {
    await start(1);
    await create({ storage: "disk" });
    disk(0).isFailing = true;
    expect(await failure(space(0).putMany(ENTRIES))).toMatchObject({
      code: "CREMA_STORE_UNWRITABLE",
      ambiguous: true,
    });
    disk(0).isFailing = false;
    expect(await cluster.until(() => stored(0) === ENTRIES.length, 5_000)).toBe(true);
  });
});

describe("a node that ends in order", () => {
  test.each(["leave", "stop"] as const)(
    "hands over writes from the last moment of its %s, and refuses later ones",
    async (how) => {
      await start(4);
      await create({ replicas: 1, storage: "memory" });
      const lastWrites = async () => {
        isolate(3);
        cluster.clock.setTimer(1_500, () => cluster.network.heal());
        for (const { address } of members) cluster.network.breakStreams(member(3).address, address, "reset");
        await space(3).putMany(ENTRIES);
      };
      await cluster.settle(member(3).node[how](lastWrites));
      expect(await failure(space(3).put("late", "v"))).toMatchObject({
        code: "CREMA_CLOSED",
        ambiguous: false,
      });
      const holds = (key: string) =>
        [0, 1, 2].some((at) => member(at).node.eventual.replica.get("vks", key) !== undefined);
      expect(ENTRIES.filter(([key]) => !holds(key))).toEqual([]);
    },
  );
});

test("a fleet that stops as a whole does not spend its drain timeout on members that have gone", async () => {
  await start(3);
  await create({ replicas: 1, storage: "memory" });
  await cluster.settle(space(0).putMany(ENTRIES));
  const delayed = (delayMs: number) => () =>
    new Promise<void>((resolve) => cluster.clock.setTimer(delayMs, resolve));
  await cluster.settle(Promise.all(members.map(({ node }, at) => node.stop(delayed(100 * at)))), 10_000);
  expect(member(2).log.join()).toContain("not confirmed by another member");
});

describe("settings", () => {
  test("from a member that missed a drop do not bring the dropped keys back", async () => {
    await start(3);
    await cluster.settle(space(0).putMany(ENTRIES, { consistency: "all" }));
    isolate(2);
    await cluster.settle(new Keyspaces(door(0)).drop("ks"));
    await cluster.run(100);
    await create({ replicas: 3 }, 2);
    cluster.network.heal();
    await cluster.run(2 * REPAIR_INTERVAL_MS);
    expect([0, 1, 2].map(held)).toEqual([0, 0, 0]);
    expect(member(0).node.eventual.replica.keyspace("ks").settings?.replicas).toBe(3);
  });

  test("that lift a time to live keep what was alive, also on a member that hears of them late", async () => {
    await start(3);
    await create({ ttlMs: 3_000 });
    await cluster.settle(space(0).put("expired", "v"));
    await cluster.run(3_100);
    await cluster.settle(space(0).put("alive", "v", { consistency: "all" }));
    isolate(2);
    await create({});
    await cluster.run(10_000);
    cluster.network.heal();
    await cluster.run(2 * REPAIR_INTERVAL_MS);
    for (const at of [0, 1, 2]) expect(await keysThrough(at)).toEqual(["alive"]);
  });

  test("let a write follow a drop from a clock that is far ahead", async () => {
    await start(2);
    member(0).clock.wallSkewMs = 3_600_000;
    await cluster.settle(new Keyspaces(door(0)).drop("ks"));
    await cluster.run(1_000);
    await cluster.settle(space(1).put("k", "v"));
    expect(await space(1).get("k")).toBe("v");
  });
});

describe("a counter", () => {
  test("starts from zero after a delete or a drop, also through members that do not own it", async () => {
    await start(3);
    await create({ replicas: 1 });
    const addEverywhere = async () => {
      for (const at of [0, 1, 2])
        await cluster.settle(space(at).counter("hits").add(1, { consistency: "all" }));
      return await cluster.settle(space(0).counter("hits").value({ consistency: "all" }));
    };
    expect(await addEverywhere()).toBe(3);
    await cluster.settle(space(0).counter("hits").delete());
    await cluster.run(50);
    expect(await addEverywhere()).toBe(3);
    await cluster.settle(new Keyspaces(door(0)).drop("ks"));
    await cluster.run(50);
    expect(await addEverywhere()).toBe(3);
  });
});

describe("a client", () => {
  test("does not bring back a key with a put that arrives after the delete", async () => {
    await start(3);
    const write = {
      id: "vks",
      entries: [["k", "v"]] as const,
      ...(await cluster.settle(door(0).reserve(null, "vks", ["k"], 0))),
    };
    await cluster.settle(door(1).commit(write, { consistency: "all" }));
    await cluster.settle(space(1).delete("k", { consistency: "all" }));
    await cluster.settle(door(0).commit(write, { consistency: "all" }));
    expect(await Promise.all([0, 1, 2].map((at) => space(at).get("k")))).toEqual([null, null, null]);
  });

  test("keeps the order of calls on one key that do not await each other", async () => {
    await start(1);
    const own = (await connected(cluster, 9)).eventual("ks");
    const calls = [
      own.put("k", "1"),
      own.put("k", "2"),
      own.get("k"),
      own.delete("k"),
      own.get("k"),
      own.set("s").add("m"),
      own.set("s").delete("m"),
    ];
    expect(await cluster.settle(Promise.all(calls))).toEqual([
      undefined,
      undefined,
      "2",
      true,
      null,
      undefined,
      1,
    ]);
  });
});

test("values, counters and members of sets are deleted at the memory limit", async () => {
  await start(1);
  const { eventual, control, clock, options } = member(0).node;
  let hasMemory = true;
  const capacity = { hasMemoryFor: () => hasMemory };
  const keyspace = new EventualKeyspace(
    "ks",
    new LocalKeyspaces(() => ({ eventual, control, clock, options, capacity })),
  );
  await cluster.settle(
    Promise.all([keyspace.put("key", "v"), keyspace.counter("c").add(1), keyspace.set("s").add("m")]),
  );
  hasMemory = false;
  expect(await failure(keyspace.put("more", "v"))).toMatchObject({ code: "CREMA_CAPACITY" });
  expect(await cluster.settle(keyspace.delete("key"))).toBe(true);
  expect(await cluster.settle(keyspace.set("s").delete("m"))).toBe(1);
  await cluster.settle(keyspace.counter("c").delete());
  expect(await cluster.settle(keyspace.counter("c").value())).toBe(0);
});

test("a batch that exceeds the memory limit halfway fails as ambiguous, and a single write does not", async () => {
  await start(1);
  const { eventual, control, clock, options } = member(0).node;
  const capacity = { hasMemoryFor: () => held(0) < 5 };
  const limited = new EventualKeyspace(
    "ks",
    new LocalKeyspaces(() => ({ eventual, control, clock, options, capacity })),
  );
  expect(await failure(limited.putMany(ENTRIES))).toMatchObject({ code: "CREMA_CAPACITY", ambiguous: true });
  expect(await failure(limited.put("more", "v"))).toMatchObject({ code: "CREMA_CAPACITY", ambiguous: false });
});

/** Keyspaces with settings of their own, counters, sets, and the ways in, on whole nodes in virtual time. */
import { beforeEach, describe, expect, test } from "vitest";
import { Keeping } from "../../../src/keyspaces/eventual/keeping.ts";
import { REPAIR_INTERVAL_MS } from "../../../src/keyspaces/eventual/repair.ts";
import { Replica } from "../../../src/keyspaces/eventual/replica.ts";
import type { KeyspaceSettings } from "../../../src/keyspaces/eventual/settings.ts";
import type { EventualStorage, StoredChange } from "../../../src/keyspaces/eventual/storage.ts";
import { EventualKeyspace } from "../../../src/library/eventual-api/eventual-keyspace.ts";
import type { KeyspaceApi } from "../../../src/library/eventual-api/keyspace-api.ts";
import { Keyspaces } from "../../../src/library/eventual-api/keyspaces.ts";
import { LocalKeyspaces } from "../../../src/library/eventual-api/local-keyspaces.ts";
import { writer } from "../../keyspaces/crdt/stamps.ts";
import { connected } from "../../support/virtual-client.ts";
import { VirtualCluster, type VirtualMember } from "../../support/virtual-cluster.ts";

const KEYS = 200;

let cluster: VirtualCluster;
let members: VirtualMember[];

beforeEach(async () => {
  cluster = new VirtualCluster(7);
  members = [1, 2, 3, 4].map((machine) =>
    cluster.start(machine, [1, 2, 3], { shards: 2, zone: machine % 2 === 0 ? "even" : "odd" }),
  );
  expect(await cluster.until(() => cluster.ready, 30_000)).toBe(true);
});

function door(at: number): KeyspaceApi {
  return new LocalKeyspaces(() => (members[at] as VirtualMember).node);
}

function keyspace(at: number, name = "ks"): EventualKeyspace {
  return new EventualKeyspace(name, door(at));
}

async function created(settings: Partial<KeyspaceSettings>): Promise<void> {
  await cluster.settle(new Keyspaces(door(0)).create("ks", settings));
  await cluster.run(100);
}

async function entriesOf(from: EventualKeyspace): Promise<Readonly<Record<string, string>>> {
  const entries: (readonly [string, string])[] = [];
  for await (const entry of from.entries()) entries.push(entry);
  return Object.fromEntries(entries.sort());
}

/** How many members hold each key. */
function copies(): readonly number[] {
  const held = members.map(({ node }) => node.eventual.replica.collections.get("vks")?.map.size ?? 0);
  return [held.reduce((sum, each) => sum + each), Math.max(...held)];
}

const ENTRIES = Array.from({ length: KEYS }, (_, at) => [`key${at}`, `value${at}`] as const);

describe("a keyspace with two replicas", () => {
  test("has each key on two members, and is read whole through any of them", async () => {
    await created({ replicas: 2 });
    await cluster.settle(keyspace(0).putMany(ENTRIES, { consistency: "quorum" }));
    // What a member took that should not hold it goes with the next comparisons.
    expect(await cluster.until(() => copies()[0] === 2 * KEYS, 4 * REPAIR_INTERVAL_MS)).toBe(true);
    for (const at of [0, 1, 2, 3]) {
      expect(await cluster.settle(keyspace(at).get("key7"))).toBe("value7");
      expect(await cluster.settle(entriesOf(keyspace(at)))).toEqual(Object.fromEntries([...ENTRIES].sort()));
    }
    expect(await cluster.settle(keyspace(1).delete("key7"))).toBe(true);
    expect(await cluster.settle(keyspace(2).get("key7", { consistency: "all" }))).toBeNull();
  });

  test("moves when a member dies for good, and when its settings change", async () => {
    await created({ replicas: 2 });
    await cluster.settle(keyspace(0).putMany(ENTRIES, { consistency: "all" }));
    expect(await cluster.until(() => copies()[0] === 2 * KEYS, 4 * REPAIR_INTERVAL_MS)).toBe(true);
    const [lost] = members.splice(3, 1);
    cluster.kill(lost as VirtualMember);
    expect(await cluster.until(() => copies()[0] === 2 * KEYS, 60_000)).toBe(true);
    expect(Object.keys(await cluster.settle(entriesOf(keyspace(2))))).toHaveLength(KEYS);
    await created({ replicas: "all" });
    expect(await cluster.until(() => copies()[0] === 3 * KEYS, 4 * REPAIR_INTERVAL_MS)).toBe(true);
  });

  test("loses nothing with a member that leaves, though that had the only copy", async () => {
    await created({ replicas: 1 });
    await cluster.settle(keyspace(0).putMany(ENTRIES));
    await cluster.run(100);
    expect(await cluster.until(() => copies()[0] === KEYS, 4 * REPAIR_INTERVAL_MS)).toBe(true);
    const [leaver] = members.splice(3, 1) as [VirtualMember];
    expect(leaver.node.eventual.replica.collections.get("vks")?.map.size).toBeGreaterThan(0);
    await cluster.settle(leaver.node.leave(async () => {}));
    cluster.kill(leaver);
    await cluster.run(2 * REPAIR_INTERVAL_MS);
    expect(Object.keys(await cluster.settle(entriesOf(keyspace(1))))).toHaveLength(KEYS);
  });

  test("keeps what is counted through a member that does not hold the counter", async () => {
    await created({ replicas: 1 });
    for (const at of [0, 1, 2, 3, 0, 1, 2, 3]) await cluster.settle(keyspace(at).counter("hits").add(2));
    await cluster.run(3 * REPAIR_INTERVAL_MS);
    for (const at of [0, 1, 2, 3]) await cluster.settle(keyspace(at).counter("hits").add(-1));
    expect(await cluster.settle(keyspace(1).counter("hits").value({ consistency: "all" }))).toBe(12);
  });
});

describe("settings", () => {
  test("say what calls wait for, and when values end", async () => {
    await created({ consistency: "all", ttlMs: 60_000 });
    await cluster.settle(keyspace(0).put("k", "v"));
    await cluster.settle(keyspace(0).put("short", "v", { ttlMs: 1_000 }));
    expect(await keyspace(3).get("k", { consistency: "none" })).toBe("v");
    await cluster.run(2_000);
    expect(await cluster.settle(keyspace(3).get("short"))).toBeNull();
    expect(await cluster.settle(keyspace(3).get("k"))).toBe("v");
    await cluster.run(60_000);
    expect(await cluster.settle(keyspace(3).get("k"))).toBeNull();
    await cluster.run(2 * REPAIR_INTERVAL_MS);
    expect(members.map(({ node }) => node.eventual.replica.collections.get("vks")?.map.size)).toEqual([
      0, 0, 0, 0,
    ]);
  });

  test("are refused when they are none", async () => {
    const keyspaces = new Keyspaces(door(0));
    await expect(keyspaces.create("ks", { replicas: 0 })).rejects.toThrow(RangeError);
    // @ts-expect-error a program without types
    await expect(keyspaces.create("ks", { replica: 1 })).rejects.toThrow(
      "unknown keyspace setting 'replica'",
    );
  });

  test("go with the keyspace, and so does what was in it, also on a member that was cut off", async () => {
    await created({ storage: "disk" });
    await cluster.settle(keyspace(0).put("k", "old"));
    await cluster.run(100);
    const [first, , , last] = members as [VirtualMember, VirtualMember, VirtualMember, VirtualMember];
    for (const { address } of members.slice(0, 3)) cluster.network.partition(last.address, address);
    expect(await cluster.settle(new Keyspaces(door(0)).drop("ks"))).toBe(true);
    await cluster.settle(keyspace(0).put("new", "n"));
    expect(await cluster.settle(new Keyspaces(door(0)).drop("nothing"))).toBe(false);
    await cluster.run(1_000);
    expect(await keyspace(3).get("k")).toBe("old");
    cluster.network.heal();
    await cluster.run(2 * REPAIR_INTERVAL_MS);
    for (const at of [0, 1, 2, 3]) expect(await entriesOf(keyspace(at))).toEqual({ new: "n" });
    expect(await new Keyspaces(door(3)).list()).toEqual([{ name: "ks", settings: null, keys: 1 }]);
    expect(first.node.eventual.replica.collections.get("vks")?.map.size).toBe(1);
  });
});

describe("counters and sets", () => {
  test("lose nothing that both sides of a partition do", async () => {
    const [one, , , last] = members as [VirtualMember, VirtualMember, VirtualMember, VirtualMember];
    await cluster.settle(keyspace(0).set("tags").add(["red", "green"]));
    await cluster.run(100);
    for (const { address } of members.slice(0, 3)) cluster.network.partition(last.address, address);
    expect(await cluster.settle(keyspace(0).counter("hits").add(5))).toBe(5);
    expect(await cluster.settle(keyspace(3).counter("hits").add(-2))).toBe(-2);
    expect(await cluster.settle(keyspace(0).set("tags").delete(["red", "green"]))).toBe(2);
    await cluster.settle(keyspace(3).set("tags").add("red"));
    cluster.network.heal();
    await cluster.run(REPAIR_INTERVAL_MS);
    for (const at of [0, 1, 2, 3]) {
      expect(await keyspace(at).counter("hits").value()).toBe(3);
      expect(await keyspace(at).set("tags").members()).toEqual(["red"]);
      expect(await keyspace(at).set("tags").has("green")).toBe(false);
    }
    await cluster.settle(keyspace(0).counter("hits").delete());
    await cluster.run(100);
    expect(await keyspace(3).counter("hits").value()).toBe(0);
    expect(one.node.eventual.replica.keys).toBeGreaterThan(0);
  });
});

describe("a client", () => {
  test("does all that a member does", async () => {
    const client = await connected(cluster, 9);
    const own = new EventualKeyspace("ks", client.keyspaces);
    const run = <T>(work: Promise<T>): Promise<T> => cluster.settle(work);
    await run(own.put("k", "Ännchen", { consistency: "all" }));
    expect(await keyspace(3).get("k")).toBe("Ännchen");
    expect(await run(own.getBytes("k"))).toEqual(new TextEncoder().encode("Ännchen"));
    await run(own.putMany(ENTRIES));
    expect(Object.keys(await run(entriesOf(own)))).toHaveLength(KEYS + 1);
    expect(await run(own.counter("hits").add(3))).toBe(3);
    await run(own.set("tags").add("red"));
    expect(await run(own.set("tags").members())).toEqual(["red"]);
    expect(await run(own.delete("k"))).toBe(true);
    const large = "x".repeat(5_000_000);
    await expect(run(own.put("large", large))).rejects.toMatchObject({ code: "CREMA_VALUE_TOO_LARGE" });
    await run(keyspace(0).put("large", large, { consistency: "all" }));
    await expect(run(own.get("large"))).rejects.toMatchObject({ code: "CREMA_VALUE_TOO_LARGE" });
    await cluster.settle(keyspace(0).delete("large"));
    expect(await run(new Keyspaces(client.keyspaces).repair())).toBe(3);
    for (const { address } of members)
      for (const other of members) cluster.network.partition(address, other.address);
    const failure = run(own.put("k", "v", { consistency: "all", timeoutMs: 500 }));
    await expect(failure).rejects.toMatchObject({ code: "CREMA_TOO_FEW_ANSWERS", answered: [], needed: 3 });
    await run(client.close());
  });
});

describe("a watch", () => {
  test("tells members and clients of changes as they come, and ends with its node", async () => {
    const client = await connected(cluster, 9);
    const watches = [keyspace(3), new EventualKeyspace("ks", client.keyspaces)].map((each) =>
      each.watch("a"),
    );
    const next = async (): Promise<readonly unknown[]> =>
      (await Promise.all(watches.map((watch) => watch.next()))).map(({ value }) => value);
    const first = next();
    await cluster.run(500);
    await cluster.settle(keyspace(0).put("b", "not asked for"));
    await cluster.settle(keyspace(0).put("a1", "v"));
    await cluster.run(3_000);
    await cluster.settle(keyspace(0).delete("a1"));
    expect(await cluster.settle(first)).toEqual([
      { key: "a1", value: "v" },
      { key: "a1", value: "v" },
    ]);
    expect(await cluster.settle(next())).toEqual([
      { key: "a1", value: null },
      { key: "a1", value: null },
    ]);
    const last = next();
    await cluster.run(500);
    for (const { node } of members) node.eventual.replica.close();
    expect(await cluster.settle(last)).toEqual([undefined, undefined]);
    await cluster.settle(client.close());
  });
});

/** Outlives what uses it. */
class MapStorage implements EventualStorage {
  readonly medium = new Map<string, StoredChange & { readonly value: Uint8Array }>();

  async *load(): AsyncGenerator<readonly [Uint8Array, Uint8Array]> {
    for (const { key, value } of this.medium.values()) yield [key, value];
  }

  async write(changes: readonly StoredChange[]): Promise<void> {
    for (const { key, value } of changes)
      if (value === null) this.medium.delete(String(key));
      else this.medium.set(String(key), { key, value });
  }

  async close(): Promise<void> {}
}

describe("a keyspace on disk", () => {
  test("is there after a restart, and one in memory is not", async () => {
    const storage = new MapStorage();
    const replica = new Replica(writer(1));
    const failed = (error: unknown): void => expect.fail(String(error));
    const keeping = await Keeping.open(replica, storage, cluster.clock, failed);
    replica.write("k", "disk", '{"settings":{"storage":"disk"},"erasedMs":0}', 0, 1_000);
    replica.write("vdisk", "k", "v", 0, 1_000);
    replica.write("vdisk", "gone", "v", 0, 1_000);
    replica.write("vdisk", "gone", null, 0, 1_001);
    replica.write("k", "other", '{"settings":{"storage":"memory"},"erasedMs":0}', 0, 1_000);
    replica.write("vother", "k", "v", 0, 1_000);
    await cluster.settle(keeping.close());
    const next = new Replica(writer(2));
    const again = await Keeping.open(next, storage, cluster.clock, failed);
    expect(next.get("vdisk", "k")).toEqual(replica.get("vdisk", "k"));
    expect(next.get("vdisk", "gone")?.value).toBeNull();
    expect(next.get("vother", "k")).toBeUndefined();
    expect(next.write("vdisk", "k", "w", 0, 0).record.stamp.ms).toBeGreaterThanOrEqual(1_000);
    next.write("k", "disk", '{"settings":{"storage":"memory"},"erasedMs":0}', 0, 2_000);
    await cluster.settle(again.close());
    expect(storage.medium.size).toBe(2);
  });
});

test("a repair among members without any records comes to an end", async () => {
  const { eventual } = members[0].node;
  await cluster.settle(eventual.repair());
  await cluster.run(2_000);
  expect(eventual.counters().eventual_repairs_total).toBeLessThan(20);
});

/** Eventual keyspaces of whole nodes in virtual time. */
import { beforeEach, describe, expect, test } from "vitest";
import { VolatileLogStore } from "../../../src/consensus/host/volatile-log-store.ts";
import type { TooFewAnswersError } from "../../../src/keyspaces/eventual/consistency.ts";
import { REPAIR_INTERVAL_MS } from "../../../src/keyspaces/eventual/repair.ts";
import { Replica } from "../../../src/keyspaces/eventual/replica.ts";
import { EventualKeyspace } from "../../../src/library/eventual-api/eventual-keyspace.ts";
import { LocalKeyspaces } from "../../../src/library/eventual-api/local-keyspaces.ts";
import { textFromBinary } from "../../../src/storage/shard-codec/binary-text.ts";
import { VirtualCluster, type VirtualMember } from "../../support/virtual-cluster.ts";
import { writer } from "../crdt/stamps.ts";

let cluster: VirtualCluster;
let members: VirtualMember[];

beforeEach(async () => {
  cluster = new VirtualCluster(1);
  // Who is cut off stays a member, unless a test wants otherwise.
  members = [1, 2, 3].map((machine) =>
    cluster.start(machine, [1, 2, 3], { shards: 2, deadGraceMs: 600_000 }),
  );
  expect(await cluster.until(() => cluster.ready, 30_000)).toBe(true);
});

function profiles(at: number): EventualKeyspace {
  return keyspace("profiles", at);
}

function keyspace(name: string, at: number): EventualKeyspace {
  return new EventualKeyspace(name, new LocalKeyspaces(() => node(at)));
}

function node(at: number): VirtualMember["node"] {
  const member = members[at];
  if (member === undefined) throw new Error(`there is no member ${at}`);
  return member.node;
}

function entries(at: number): Readonly<Record<string, string>> {
  const records = [...(node(at).eventual.replica.collections.get("vprofiles")?.map.records() ?? [])];
  const living = records.flatMap(([key, { value }]) =>
    value === null ? [] : [[key, textFromBinary(value)]],
  );
  return Object.fromEntries(living.sort());
}

/** One after the other, as a program would. */
function putMany(count: number, put: (key: number) => Promise<void>): Promise<void> {
  const all = async (): Promise<void> => {
    for (let key = 0; key < count; key++) await put(key);
  };
  return cluster.settle(all());
}

function isolate(at: number): void {
  const alone = members[at]?.address;
  for (const { address } of members)
    if (alone !== undefined && address !== alone) cluster.network.partition(alone, address);
}

async function failureOf(call: Promise<unknown>): Promise<TooFewAnswersError> {
  return cluster.settle(
    call.then(
      () => expect.fail("it succeeded"),
      (error: TooFewAnswersError) => error,
    ),
  );
}

describe("an eventual keyspace", () => {
  test("tells every member of a write at once", async () => {
    await cluster.settle(profiles(0).put("ann", "Ännchen"));
    await cluster.settle(profiles(1).put("bob", new Uint8Array([0, 255])));
    expect(await profiles(0).get("ann")).toBe("Ännchen");
    await cluster.run(100);
    for (const at of [0, 1, 2]) {
      expect(await profiles(at).get("ann")).toBe("Ännchen");
      expect(await profiles(at).getBytes("bob")).toEqual(new Uint8Array([0, 255]));
    }
    expect(await cluster.settle(profiles(2).delete("ann"))).toBe(true);
    expect(await cluster.settle(profiles(2).delete("ann"))).toBe(false);
    await cluster.run(100);
    expect([0, 1, 2].map((at) => Object.keys(entries(at)))).toEqual([["bob"], ["bob"], ["bob"]]);
    expect(await keyspace("others", 0).get("bob")).toBeNull();
  });

  test("is written on both sides of a partition, and equal within one repair interval after it", async () => {
    await putMany(500, (key) => profiles(0).put(`old${key}`, "v"));
    await cluster.run(1_000);
    isolate(2);
    await cluster.run(20_000);
    await cluster.settle(profiles(0).put("both", "majority"));
    await cluster.settle(profiles(0).delete("old1"));
    await cluster.run(10);
    await cluster.settle(profiles(2).put("both", "minority"));
    await cluster.settle(profiles(2).put("new", "n"));
    await cluster.run(20_000);
    expect(entries(0).both).toBe("majority");
    expect(entries(2)).toMatchObject({ both: "minority", old1: "v" });
    const before = node(0).eventual.counters().eventual_records_repaired_total;
    cluster.network.heal();
    await cluster.run(REPAIR_INTERVAL_MS);
    expect(entries(0)).toMatchObject({ both: "minority", new: "n" });
    expect(entries(0)).not.toHaveProperty("old1");
    expect(entries(1)).toEqual(entries(0));
    expect(entries(2)).toEqual(entries(0));
    // Two keys were missing here: no more than these travelled.
    expect(node(0).eventual.counters().eventual_records_repaired_total).toBe((before ?? 0) + 2);
  });

  test("leaves time for others while a program writes in a loop", async () => {
    await cluster.settle(profiles(0).put("first", "asks the other members"));
    let written = 0;
    let writtenAtNextTurn = 0;
    node(0).clock.defer(() => {
      writtenAtNextTurn = written;
    });
    await putMany(1_000, async (key) => {
      await profiles(0).put(`key${key}`, "v", { consistency: "none" });
      written++;
    });
    expect(writtenAtNextTurn).toBeGreaterThan(0);
    expect(writtenAtNextTurn).toBeLessThan(1_000);
  });

  test("is back within one repair interval on a machine that was emptied", async () => {
    await putMany(2_000, (key) => profiles(key % 3).put(`key${key}`, `value${key}`));
    await cluster.run(1_000);
    const emptied = members[2];
    if (emptied === undefined) throw new Error("there is no third member");
    cluster.kill(emptied);
    members[2] = cluster.start(3, [1, 2], { shards: 2 });
    expect(await cluster.until(() => node(2).control.isListed, 30_000)).toBe(true);
    await cluster.run(REPAIR_INTERVAL_MS);
    expect(Object.keys(entries(2))).toHaveLength(2_000);
    expect(entries(2)).toEqual(entries(0));
  });

  test("is given whole to a member that joins", async () => {
    await putMany(3_000, (key) => profiles(key % 3).put(`key${key}`, "v".repeat(200)));
    await cluster.settle(profiles(0).put("large", "x".repeat(5_000_000)));
    members.push(cluster.start(4, [1], { shards: 2 }));
    expect(await cluster.until(() => node(3).eventual.replica.keys === 3_001, 30_000)).toBe(true);
    expect(entries(3)).toEqual(entries(0));
  });
});

describe("consistency", () => {
  test("waits for as many members as demanded", async () => {
    for (const consistency of ["one", "two", "quorum", "all"] as const) {
      await cluster.settle(profiles(0).put("k", consistency, { consistency }));
      const knowing = [1, 2].filter((at) => entries(at).k === consistency);
      expect(knowing.length).toBeGreaterThanOrEqual(
        consistency === "one" || consistency === "quorum" ? 1 : 2,
      );
    }
  });

  test("tells who has answered when too few do, and keeps the write", async () => {
    isolate(2);
    const { code, answered, needed, retryable } = await failureOf(
      profiles(0).put("k", "v", { consistency: "all", timeoutMs: 1_000 }),
    );
    expect({ code, answered, needed, retryable }).toEqual({
      code: "CREMA_TOO_FEW_ANSWERS",
      answered: [node(1).nodeId],
      needed: 2,
      retryable: false,
    });
    expect((await failureOf(profiles(0).put("k", "w", { consistency: "three" }))).answered).toEqual([]);
    cluster.network.heal();
    expect(await cluster.until(() => entries(2).k === "w", 15_000)).toBe(true);
  });

  test("of a read finds what this node has missed", async () => {
    isolate(2);
    await cluster.settle(profiles(0).put("k", "v"));
    await cluster.run(100);
    expect(await profiles(2).get("k")).toBeNull();
    expect((await failureOf(profiles(2).get("k", { consistency: "quorum" }))).answered).toEqual([]);
    cluster.network.heal();
    expect(await cluster.settle(profiles(2).get("k", { consistency: "quorum" }))).toBe("v");
  });

  test("is refused when it is none", async () => {
    // @ts-expect-error a program without types
    await expect(profiles(0).put("k", "v", { consistency: "most" })).rejects.toThrow(TypeError);
    // @ts-expect-error a program without types
    await expect(profiles(0).put("k", "v", { ttl: 1 })).rejects.toThrow("unknown option 'ttl'");
  });
});

describe("a deleted key", () => {
  test("does not rise again after its tombstone is purged, though a lost member brings it back", async () => {
    cluster = new VirtualCluster(2);
    const lost = new Replica(writer(3), 30_000);
    const start = (machine: number): VirtualMember =>
      cluster.start(
        machine,
        [1, 2, 3],
        { shards: 2, deadGraceMs: 1_000 },
        {
          store: new VolatileLogStore(),
          replica: machine === 3 ? lost : new Replica(writer(machine), 30_000),
        },
      );
    members = [1, 2, 3].map(start);
    expect(await cluster.until(() => cluster.ready, 30_000)).toBe(true);
    await cluster.settle(profiles(0).put("k", "v"));
    await cluster.settle(profiles(0).put("other", "v"));
    await cluster.run(6_000);
    const [, , third] = members;
    if (third === undefined) throw new Error("there is no third member");
    cluster.kill(third);
    await cluster.settle(profiles(0).delete("k"));
    const purged = (): boolean => [0, 1].every((at) => node(at).eventual.replica.tombstones === 0);
    expect(purged()).toBe(false);
    expect(await cluster.until(purged, 120_000)).toBe(true);
    lost.write("vprofiles", "late", "v", 0, cluster.clock.wallMs());
    members[2] = start(3);
    const isWhole = (): boolean => [0, 1, 2].every((at) => entries(at).late === "v");
    expect(await cluster.until(isWhole, 30_000)).toBe(true);
    await cluster.run(2 * REPAIR_INTERVAL_MS);
    for (const at of [0, 1, 2]) expect(entries(at)).toEqual({ late: "v", other: "v" });
  });

  test("keeps its tombstone as long as a member has not heard of it", async () => {
    cluster = new VirtualCluster(3);
    members = [1, 2, 3].map((machine) =>
      cluster.start(
        machine,
        [1, 2, 3],
        { shards: 2, deadGraceMs: 600_000 },
        { store: new VolatileLogStore(), replica: new Replica(writer(machine), 10_000) },
      ),
    );
    expect(await cluster.until(() => cluster.ready, 30_000)).toBe(true);
    await cluster.settle(profiles(0).put("k", "v"));
    await cluster.run(6_000);
    isolate(2);
    await cluster.settle(profiles(0).delete("k"));
    await cluster.run(120_000);
    expect(node(0).eventual.replica.tombstones).toBe(1);
    cluster.network.heal();
    expect(await cluster.until(() => node(0).eventual.replica.tombstones === 0, 60_000)).toBe(true);
    await cluster.run(REPAIR_INTERVAL_MS);
    expect([0, 1, 2].map(entries)).toEqual([{}, {}, {}]);
  });
});

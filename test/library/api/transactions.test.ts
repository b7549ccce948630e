/** Typed transactions of a client, on one shard and on many, in virtual time. */
import { describe, expect, test } from "vitest";
import { z } from "zod";
import { fleet } from "../../control/reshard/split-fleet.ts";
import { connected } from "../../support/virtual-client.ts";
import { SharedCache } from "./shared-cache.ts";

async function open(shards, max) {
  const { cluster, node } = await fleet(1, { machines: 1, options: { shards }, speaks: { min: 9, max } });
  const settle = (work) => cluster.settle(work, 60_000);
  return {
    cluster,
    settle,
    member: new SharedCache(node),
    crema: new SharedCache(await connected(cluster, 9)),
  };
}

const REFUSED = { code: "CREMA_WRONG_TYPE", ambiguous: false };
const NAMES = ["ann", "ben", "cleo", "dan", "eve", "fay"];

describe.each([
  [1, 10],
  [4, 10],
  [4, 9],
])("with %i shards in cluster version %i", async (shards, version) => {
  const { cluster, settle, member, crema } = await open(shards, version);
  const read = (namespace) => settle(namespace.getMany(NAMES, { consistency: "linearizable" }));

  test("a counter that a transaction creates is a number with the TTL of its namespace", async () => {
    const credit = crema.namespace("made", { ttlMs: 60_000 });
    const { increment, put, get } = credit.operations;
    const operations = [
      increment("ann", 10),
      increment("ann"),
      put("ben", 5),
      increment("ben", -5),
      get("ann"),
    ];
    expect(await settle(crema.transaction(operations))).toEqual([10, 11, expect.anything(), 0, 11]);
    expect((await settle(credit.getVersioned("ann"))).ttlMs).toBeGreaterThan(50_000);
  });

  test.each(NAMES)("no counter changes if that of %s refuses", async (odd) => {
    const credit = crema.namespace(`refusing-${odd}`);
    await settle(credit.put(odd, 0.5));
    const operations = [
      credit.operations.put("other", 1),
      ...NAMES.map((name) => credit.operations.increment(name)),
    ];
    const refusal = await settle(crema.transaction(operations).catch((error) => error));
    expect(refusal).toMatchObject({ ...REFUSED, message: expect.stringContaining(credit.keyOf(odd)) });
    expect(await settle(credit.count())).toBe(1);
  });

  test("counters with a schema keep their total under contention, and obey guards and leases", async () => {
    const options = { schema: z.number().min(0) };
    const credit = crema.namespace("checked", options);
    await settle(credit.setMany(NAMES.map((name) => [name, 10])));
    const transfer = (program, from, to, amount, ...guards) => {
      const { increment } = program.namespace("checked", options).operations;
      return program.transaction([...guards, increment(from, -amount), increment(to, amount)]);
    };
    const transfers = NAMES.flatMap((from, at) =>
      [crema, member].map((each) => transfer(each, from, NAMES[(at + 1) % 6], 1)),
    );
    expect(await settle(Promise.all(transfers))).not.toContain(null);
    await expect(settle(transfer(crema, "ann", "ben", 11))).rejects.toThrow(TypeError);
    expect(await settle(transfer(crema, "ann", "ben", 1, credit.operations.ifVersion("eve", 0)))).toBeNull();
    expect(await read(credit)).toEqual(NAMES.map(() => 10));
    const lease = await settle(crema.lease());
    expect(await settle(crema.transaction([credit.operations.increment("ann", 1, { lease })]))).toEqual([11]);
    await settle(lease.release());
    expect((await read(credit))[0]).toBeNull();
  });

  test("a leadership guards its own term only", async () => {
    const election = crema.elect("guarding");
    await cluster.until(() => election.leadership !== null, 1_000);
    const operations = [election.leadership.ifHeld, { type: "increment", key: "terms" }];
    expect(await settle(crema.transaction(operations))).toEqual([true, 1]);
    await settle(election.resign());
    expect(await settle(crema.transaction(operations))).toBeNull();
  });

  test("collections join a transaction, or name the version that they need", async () => {
    const [hash, list, set, sorted, stream] = ["hash", "list", "set", "sortedSet", "stream"].map(
      (kind) => crema[kind](kind).operations,
    );
    const rows = [
      [hash.set("a", 1, { ttlMs: 60_000 }), true],
      [hash.setMany([["b", 2]]), 1],
      [hash.setIfAbsent("b", 3), false],
      [hash.increment("c", 5), 5],
      [hash.expire("b", 60_000), true],
      [hash.persist("b"), true],
      [hash.delete(["a", "z"]), 1],
      [list.push(1, 2), 2],
      [list.unshift(-1, 0), 4],
      [list.push(), 4],
      [list.shift(), -1],
      [list.pop(), 2],
      [list.remove(0), 1],
      [set.add("a", "b"), 2],
      [set.add(), 0],
      [set.delete("a"), 1],
      [set.pop(), "b"],
      [sorted.add("a", 1), true],
      [sorted.addIfAbsent("b", 2), true],
      [sorted.increment("a", 2), 3],
      [sorted.raise([["c", 9]]), 1],
      [sorted.popMin(), { value: "b", score: 2 }],
      [sorted.popMax(), { value: "c", score: 9 }],
      [sorted.delete("a"), true],
      [stream.add({ id: 17 }), expect.stringMatching(/^\d+-0$/)],
    ];
    const operations = rows.map(([operation]) => operation);
    if (version === 9) {
      await expect(crema.transaction(operations)).rejects.toMatchObject({ code: "CREMA_UPGRADE_REQUIRED" });
      return;
    }
    await settle(crema.list("foreign").push(1));
    const before = await settle(crema.entryCount());
    const reads = ["get", "getVersioned"].map((type) => ({ type, key: "foreign" }));
    for (const refused of [
      crema.stream("key-1").operations.add({ id: 1 }),
      crema.set("key-2").operations.add(1),
      ...reads,
    ])
      await expect(settle(crema.transaction([...operations, refused]))).rejects.toMatchObject(REFUSED);
    expect(await settle(crema.entryCount())).toBe(before);
    expect(await settle(crema.transaction(operations))).toEqual(rows.map(([, result]) => result));
    expect(await settle(crema.hash("hash").getAll())).toEqual(
      new Map([
        ["b", 2],
        ["c", 5],
      ]),
    );
  });
});

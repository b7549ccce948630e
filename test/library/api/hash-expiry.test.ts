import { expect, it } from "vitest";
import { Hash } from "../../../src/library/api/collections/hash.ts";
import { connected } from "../../support/virtual-client.ts";
import { VirtualCluster } from "../../support/virtual-cluster.ts";

it("fields of a typed hash expire", async () => {
  const cluster = new VirtualCluster(7);
  cluster.start(1, [], { shards: 1 });
  const client = await connected(cluster, 9);
  const hash = new Hash(() => client, "cart");
  const all = (...calls) => cluster.settle(Promise.all(calls));
  const soon = { ttlMs: 1_000 };
  expect(await all(hash.set("a", 1, soon), hash.setMany(Object.entries({ a: 1, b: 2, c: 3 }), soon))).toEqual(
    [true, 2],
  );
  expect(await all(hash.set("b", 2), hash.persist("c"), hash.set("d", 4))).toEqual([false, true, true]);
  expect(await all(hash.setIfAbsent("b", 0, soon), hash.setIfAbsent("e", 5, soon))).toEqual([false, true]);
  expect(await all(hash.expire("d", 1_000), hash.expire("none", 1_000))).toEqual([true, false]);
  expect(await all(hash.ttl("d"), hash.ttl("b"), hash.ttl("none"))).toEqual([
    expect.closeTo(1_000, -2),
    null,
    null,
  ]);
  for (const ttlMs of [-1, Number.NaN, 2 ** 50])
    await expect(hash.set("f", 6, { ttlMs })).rejects.toThrow(RangeError);
  await cluster.run(2_000);
  expect(Object.fromEntries(await cluster.settle(hash.getAll()))).toEqual({ b: 2, c: 3 });
  expect(await all(hash.set("g", 7, { ttlMs: 2 ** 45 }))).toEqual([true]);
});

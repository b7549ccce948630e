/**
 * The store for Keyv, by the calls that Keyv makes: it puts its namespace before each key itself, and tells the store which it is.
 */
import { beforeAll, expect, test } from "vitest";
import { groupOfShard, shardId } from "../../../src/foundation/base/ids.ts";
import { KeyvCrema } from "../../../src/library/adapters/keyv.ts";
import { VirtualCluster, type VirtualMember } from "../../support/virtual-cluster.ts";
import { SharedCache } from "../api/shared-cache.ts";

const cluster = new VirtualCluster(31);
const settle = <T>(work: Promise<T>): Promise<T> => cluster.settle(work, 60_000);
let cache: SharedCache;

beforeAll(async () => {
  cluster.start(1, [], { shards: 4 });
  await cluster.until(() => cluster.ready, 10_000);
  cache = new SharedCache((cluster.members[0] as VirtualMember).node);
});

async function listed(store: KeyvCrema, namespace?: string): Promise<unknown[]> {
  const entries: unknown[] = [];
  for await (const entry of store.iterator(namespace)) entries.push(entry);
  return entries.sort();
}

test("keeps what Keyv gives it, for as long as it says", async () => {
  const store = new KeyvCrema(cache);
  expect(await settle(store.set("a", '{"value":1}'))).toBe(true);
  await settle(
    store.setMany([
      { key: "b", value: { raw: true } },
      { key: "c", value: "short", ttl: 500 },
    ]),
  );
  expect(await settle(store.getMany(["c", "none", "b"]))).toEqual(["short", undefined, { raw: true }]);
  expect(await settle(store.hasMany(["a", "none"]))).toEqual([true, false]);
  await cluster.run(1_000);
  expect(await settle(store.get("c"))).toBeUndefined();
  expect(await settle(store.deleteMany(["a", "none"]))).toBe(true);
  expect(await settle(store.deleteMany(["a", "none"]))).toBe(false);
  expect(await settle(listed(store))).toEqual([["b", { raw: true }]]);
});

test("clears and lists one namespace, and never what is not its own", async () => {
  const store = new KeyvCrema(cache, { prefix: "own*" });
  for (const key of ["one:a", "one:b", "two:a"]) await settle(store.set(key, key));
  for (const key of ["ownX:one:a", "one:a", "own*one"]) await settle(cache.put(key, "others"));
  expect(await settle(listed(store, "two"))).toEqual([["two:a", "two:a"]]);
  store.namespace = "one";
  await settle(store.clear());
  expect(await settle(listed(store))).toEqual([["two:a", "two:a"]]);
  store.namespace = undefined;
  await settle(store.clear());
  expect(await settle(listed(store))).toEqual([]);
  for (const key of ["ownX:one:a", "one:a", "own*one"]) expect(await settle(cache.get(key))).toBe("others");
});

test("a node that has missed a deletion does not serve the value", async () => {
  const fleet = new VirtualCluster(32);
  const members = [1, 2, 3].map((machine) => fleet.start(machine, [1, 2, 3], { shards: 1 }));
  expect(await fleet.until(() => fleet.ready && fleet.settledWith(3), 30_000)).toBe(true);
  const leader = members.find(({ node }) => node.nodeId === fleet.leaderOf(groupOfShard(shardId(0))));
  const follower = members.find((member) => member !== leader);
  const [writer, reader] = [leader, follower].map(({ node }) => new KeyvCrema(new SharedCache(node)));
  await fleet.settle(writer.set("session", "valid"));
  await fleet.run(500);
  fleet.network.stallStreams(leader.address, follower.address);
  await fleet.settle(writer.delete("session"));
  const reads = Promise.all([
    reader.get("session"),
    reader.getMany(["session"]),
    reader.has("session"),
    listed(reader),
  ]);
  await fleet.run(100);
  fleet.network.heal();
  expect(await fleet.settle(reads)).toEqual([undefined, [undefined], false, []]);
});

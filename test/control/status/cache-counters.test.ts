/**
 * Hits and misses count each read of a client once in the whole cluster, and never a write.
 */
import { expect, onTestFinished, test } from "vitest";
import { openHttpDoor } from "../../servers/http/http-fixture.ts";
import type { FakeDoor } from "../../servers/redis/fake-door.ts";
import { openRespDoor } from "../../servers/redis/resp-fixture.ts";
import { VirtualCluster } from "../../support/virtual-cluster.ts";

test("no Redis write counts", async () => {
  const fixture = await openRespDoor({ shards: 4 });
  onTestFinished(() => fixture.close());
  const client = await fixture.connect();
  const far = ["b", "c", "d", "e"].find((key) => fixture.door.shardOf(key) !== fixture.door.shardOf("a"));
  const writes = `SET a 1; SET a 1 NX; SET a 1 XX GET; SET a 1 NX PXAT 1; SET a 1 NX GET PXAT 1; INCR a; APPEND a 1; SETRANGE a 0 ;
    GETSET a 2; GETEX a EX 0; GETEX a EX 100; RESTORE a 0 x; RENAME a ${far}; RENAMENX ${far} a; MSETNX a 1 ${far} 2; COPY a {a}2; EXPIRE a 9;
    GETDEL a; DEL a; HSET h f v; HINCRBY h n 1; LPUSH l 1 2; LPOP l; SADD s 1; SUNIONSTORE {s}2 s; ZADD z 1 m; ZPOPMIN z; XADD x * f v`;
  for (const words of writes.split(/;\s+/)) {
    await client.ask(...words.split(" "));
    expect([words, lookupsIn(fixture.door)]).toEqual([words, 0]);
  }
  await client.ask("GET", "a");
  await client.ask("HGET", "h", "f");
  expect(lookupsIn(fixture.door)).toBe(2);
});

test("no HTTP write and no look at a key counts", async () => {
  const { server, door, fetch } = await openHttpDoor();
  onTestFinished(() => server.close());
  for (const method of ["PUT", "PUT", "DELETE", "PUT"])
    for (const headers of [{ "if-match": '"77", "78"' }, { "if-none-match": '"77"' }, {}])
      await fetch("/kv/a", { method, headers, ...(method === "PUT" ? { body: "1" } : {}) });
  for (const path of ["/keys", "/keys/a", "/memory"]) expect((await fetch(path)).status).toBe(200);
  expect(lookupsIn(door)).toBe(0);
  await fetch("/kv/a");
  expect(lookupsIn(door)).toBe(1);
});

test("a read in a transaction counts on one replica, and counters stay when replicas move away", async () => {
  const cluster = new VirtualCluster(74);
  const { node } = cluster.start(1, [], { shards: 4 });
  await cluster.until(() => cluster.ready, 3_000);
  for (const machine of [2, 3]) cluster.start(machine, [1]);
  expect(await cluster.until(() => cluster.ready && cluster.settledWith(3), 60_000)).toBe(true);
  const hits = () =>
    cluster.living.reduce((sum, each) => sum + (each.node.metrics().counters.cache_hits_total ?? 0), 0);
  for (let number = 0; number < 20; number++) {
    const key = `key:${number}`;
    await cluster.settle(
      node.cache.transaction([
        { type: "put", key, value: "1" },
        { type: "get", key },
      ]),
    );
  }
  await cluster.run(1_000);
  expect(hits()).toBe(20);
  for (const machine of [4, 5, 6]) cluster.start(machine, [1]);
  await cluster.run(20_000);
  expect(cluster.settledWith(3)).toBe(true);
  expect(hits()).toBe(20);
});

function lookupsIn(door: FakeDoor): number {
  return door.machines.reduce((sum, { statistics }) => sum + statistics.hits + statistics.misses, 0);
}

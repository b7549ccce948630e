/** Strings that change in place, on whole nodes in virtual time. */
import { expect, test, vi } from "vitest";
import { CremaCache } from "../../../src/library/api/crema-cache.ts";
import { redisOf, serve } from "../../support/virtual-redis.ts";
import { fleet as splitFleet } from "../reshard/split-fleet.ts";
import { fleet } from "./cross-shard-fleet.ts";

const MIB = 1024 * 1024;
class Cache extends CremaCache {}

test("a string of more than 16 MiB survives a split and a merge, with the writes during them", async () => {
  const { cluster, node, split } = await splitFleet(1, { machines: 1, options: { shards: 1 } });
  const connection = (await redisOf(node))();
  const send = (...commands) => serve(cluster, connection(...commands));
  await split(2);
  const key = ["a", "b", "c", "d", "e", "f"].find((name) => node.router.shardOf(name) === 1);
  await send(`SETRANGE ${key} ${20 * MIB} end`, `EXPIRE ${key} 1000`);
  let writes = 0;
  for (const shards of [1, 2]) {
    await cluster.settle(node.resharding.run({ shards }, { wait: false }));
    while (node.router.shardMap.count !== shards || node.control.map.split !== undefined) {
      expect(await send(`SETBIT ${key} ${writes++ * 70_001} 1`)).toEqual([0]);
      await cluster.run(50);
    }
  }
  expect(
    await send(`BITCOUNT ${key} 0 -4`, `GETRANGE ${key} -3 -1`, `STRLEN ${key}`, `PERSIST ${key}`),
  ).toEqual([writes, "end", 20 * MIB + 3, 1]);
});

test("a script across shards changes a long string on another node without a copy, and RENAME moves it", async () => {
  const { cluster, nodes, keys, send, onKey, script } = await fleet(1);
  const [bits, count, target] = keys;
  await onKey(bits, { type: "set-range", key: bits, offset: 20 * MIB, value: "end" });
  const read = vi.spyOn(nodes[0].router, "read");
  const source = `local key = KEYS[1]
    redis.call('incr', KEYS[2])
    redis.call('expire', key, 1000)
    return table.concat({
      redis.call('setbit', key, 2^28, 1), redis.call('getbit', key, 2^28), redis.call('append', key, '!'),
      redis.call('setrange', key, 5, 'ab'), redis.call('bitfield', key, 'incrby', 'u8', 2^29, 7)[1],
      redis.call('getrange', key, 5, 6), redis.call('strlen', key), redis.call('bitcount', key, -1, -1) }, ' ')`;
  const length = 2 ** 25 + 2;
  expect(await cluster.settle(script(source, [bits, count]))).toBe(
    `0 1 ${length} ${length} 7 ab ${2 ** 26 + 1} 3`,
  );
  expect(new Set(read.mock.calls.filter((call) => call[5] === "step").map(([, { type }]) => type))).toEqual(
    new Set(["copy-small-keys", "try-calls"]),
  );

  await onKey(count, { type: "delete", keys: [count] });
  await onKey(count, { type: "set-range", key: count, offset: 16 * MIB, value: "end" });
  expect(await cluster.settle(send({ type: "rename", from: count, to: target, onlyIfAbsent: false }))).toBe(
    1,
  );
  const redis = (await redisOf(nodes[1]))();
  expect(
    await serve(
      cluster,
      redis(`GETRANGE ${bits} 5 6`, `STRLEN ${bits}`, `GETRANGE ${target} ${16 * MIB} -1`, `EXISTS ${count}`),
    ),
  ).toEqual(["ab", 2 ** 26 + 1, "end", 0]);
});

test("a watch gets the value after each change of a script, and none beyond 16 MiB", async () => {
  const { cluster, node } = await splitFleet(2, { machines: 1, options: { shards: 1 } });
  const cache = new Cache(() => node);
  const watch = cache.watch("log");
  await cluster.settle(watch.started);
  const source = "redis.call('setrange', 'log', 100000, 'a') redis.call('append', 'log', 'b')";
  await serve(cluster, (await redisOf(node))()(["EVAL", source, 0], `SETRANGE log ${16 * MIB} c`));
  const seen = [];
  for await (const { type, value } of watch) if (seen.push([type, value?.slice(100_000)]) === 3) break;
  expect(seen).toEqual([
    ["put", "a"],
    ["put", "ab"],
    ["update", undefined],
  ]);
  expect((await cluster.settle(cache.get("log"))).length).toBe(16 * MIB + 1);
});

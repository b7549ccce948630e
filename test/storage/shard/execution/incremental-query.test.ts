/** Queries that go through many members are answered for the moment at which they were asked. */
// @tier main-compute
import { expect, it } from "vitest";
import type { Reply } from "../../../../src/storage/shard/reply.ts";
import { ShardDriver } from "../shard-driver.ts";

const MANY = 20_000;

function call(...args: string[]): { readonly type: "call"; readonly args: readonly string[] } {
  return { type: "call", args };
}

function filled(): ShardDriver {
  const shard = new ShardDriver();
  const numbers = Array.from({ length: MANY }, (_, n) => String(n));
  shard.run(call("sadd", "set", ...numbers));
  shard.run(call("hset", "hash", ...numbers.flatMap((n) => [n, `v${n}`])));
  shard.run(call("rpush", "list", ...numbers));
  shard.run(call("zadd", "zset", ...numbers.flatMap((n) => [n, n])));
  for (let n = 0; n < 500; n++) shard.run(call("xadd", "stream", `${n + 1}-0`, "f", "v"));
  return shard;
}

/** What `args` answer while the shard goes on, and how often that has paused. */
function asked(shard: ShardDriver, args: string[]): { reply: Reply; pauses: number } {
  const answer = shard.machine.longAnswer(call(...args), null);
  if (answer === null) throw new Error(`${args[0]} is answered at once`);
  for (let pauses = 0; ; pauses++) {
    const reply = answer.next();
    if (reply !== undefined) return { reply, pauses };
    // Whatever it reads changes under it.
    shard.run(call("sadd", "set", `new${pauses}`));
    shard.run(call("hset", "hash", String(pauses), "changed"));
    shard.run(call("lpop", "list"));
    shard.run(call("zadd", "zset", "-1", String(pauses)));
    shard.set(`weight:${pauses}`, "-5");
  }
}

it.each([
  ["smembers", "set"],
  ["sunion", "set", "set"],
  ["hgetall", "hash"],
  ["lrange", "list", "0", "-1"],
  ["zrange", "zset", "0", "-1", "withscores"],
  ["zunion", "2", "zset", "set"],
  ["sort_ro", "list", "desc"],
  ["sort_ro", "list", "by", "weight:*", "get", "#", "get", "weight:*"],
  ["dump", "hash"],
])("%s %s", (...args) => {
  const shard = filled();
  shard.set("weight:7", "9");
  const before = shard.machine.query(call(...args), null);
  const { reply, pauses } = asked(shard, args);
  expect(pauses).toBeGreaterThanOrEqual(2);
  expect(reply).toEqual(before);
  expect(shard.machine.snapshotsOpen).toBe(0);
});

it("what tells little of a large collection is answered at once", () => {
  const { machine } = filled();
  for (const args of [
    ["zrange", "zset", "5", "10"],
    ["lrange", "list", "-3", "-1"],
    ["srandmember", "set", "3"],
    ["xrange", "stream", "-", "+"],
  ])
    expect(machine.takesLong(call(...args))).toBe(false);
});

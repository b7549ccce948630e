/** What all calls have in common: expiry, growth, refusals, and the marks that they leave. */

import { expect, it } from "vitest";
import { ExpiredFirst } from "../../../src/storage/shard/cache-machine.ts";
import { lowerFormerKeyLimit } from "../../support/former-key-limit.ts";
import { CallDriver } from "./call-driver.ts";

it("a leader asks for the removal of an expired collection before it calls it absent", () => {
  const shard = new CallDriver();
  shard.call("HSET h a 1");
  shard.run({ type: "expire", key: "h", ttlMs: 100, condition: "always" });
  const query = { type: "call", args: ["HLEN", "h"] } as const;
  expect(shard.machine.query(query, shard.nowMs + 99)).toBe(1);
  const answer = shard.machine.query(query, shard.nowMs + 100);
  expect(answer instanceof ExpiredFirst && answer.items).toEqual([
    { key: "h", expiresAtMs: shard.nowMs + 100 },
  ]);
  shard.nowMs += 100;
  expect(shard.told("HSET h b 2")).toBe("1");
  expect(shard.told("HGETALL h")).toBe('["b" "2"]');
  expect(shard.ttl("h")).toBe(-1);
});

it("a write keeps the expiry, and a stored result has none", () => {
  const shard = new CallDriver();
  for (const key of ["a", "b"]) {
    shard.call(`SADD ${key} 1 2`);
    shard.run({ type: "expire", key, ttlMs: 1_000, condition: "always" });
  }
  shard.call("SADD a 3");
  shard.call("SUNIONSTORE b a");
  expect([shard.ttl("a"), shard.ttl("b")]).toEqual([1_000, -1]);
});

it("only calls that add something are judged by what they add", () => {
  const shard = new CallDriver();
  shard.call("SADD s 1 2 3");
  const grows = (line: string): readonly unknown[] => {
    const command = { type: "call", args: line.split(" ") } as const;
    const { bytes, entries } = shard.machine.growthOf(command);
    return [shard.machine.mayGrow(command), bytes > 0, entries];
  };
  expect(grows("SADD s 4")).toEqual([true, true, 0]);
  expect(grows("SADD new 4")).toEqual([true, true, 1]);
  expect(grows("SUNIONSTORE new s")).toEqual([true, true, 1]);
  expect(grows("SREM s 1")).toEqual([false, false, 0]);
  expect(grows("SPOP s")).toEqual([false, false, 0]);
});

it.each([
  ["HSET", 8, ["field", "value"]],
  ["RPUSH", 30, ["element"]],
  ["SADD", 14, ["member"]],
  ["ZADD", 13, ["score", "member"]],
  ["ZADD", 60, ["score", "member"]],
  ["ZADD", 200, ["score", "member"]],
  ["ZADD", 300, ["score", "member"]],
])("a leader expects no less growth of %s with texts of %i bytes than there is", (name, bytes, texts) => {
  const shard = new CallDriver();
  let expected = 0;
  for (let at = 0; at < 2_000; at++) {
    const member = texts.map((text) =>
      text === "score" ? String(at / 7) : String(at).padStart(bytes, text),
    );
    const args = [name, "key", ...member];
    expected += shard.machine.growthOf({ type: "call", args }).bytes;
    shard.callWith(args);
  }
  const { accountedBytes } = shard.machine;
  expect(expected).toBeGreaterThan(accountedBytes);
  expect(expected).toBeLessThan(accountedBytes * 1.7);
});

it("a leader expects a sorted set of all members of plain ones to be larger than these", () => {
  const shard = new CallDriver();
  shard.callWith(["SADD", "set", ...Array.from({ length: 1_000 }, (_, at) => `member:${at}`)]);
  const before = shard.machine.accountedBytes;
  const args = ["ZUNIONSTORE", "sorted", "1", "set"];
  const { bytes } = shard.machine.growthOf({ type: "call", args });
  shard.callWith(args);
  expect(bytes).toBeGreaterThan(shard.machine.accountedBytes - before);
});

it("a shard that holds as many keys as it can refuses only new ones", () => {
  lowerFormerKeyLimit(2);
  const shard = new CallDriver();
  shard.call("RPUSH l a b");
  shard.call("SADD s a b");
  for (const line of ["HSET h a 1", "SADD t a", "SMOVE s t a", "LMOVE l t LEFT LEFT", "SUNIONSTORE t s"]) {
    expect(`${line}: ${shard.told(line)}`).toBe(`${line}: shard-full`);
  }
  expect([shard.told("LLEN l"), shard.told("SCARD s"), shard.told("HDEL h a")]).toEqual(["2", "2", "0"]);
  expect(shard.told("RPUSH l c")).toBe("3");
});

it("what nobody knows, or cannot be asked, is refused", () => {
  const shard = new CallDriver();
  expect(shard.told("NOSUCH key")).toBe("ERR unknown command 'NOSUCH'");
  expect(shard.told("HSET h")).toBe("ERR wrong number of arguments for 'hset' command");
  expect(shard.machine.query({ type: "call", args: ["hset", "h", "a", "1"] }, null)).toMatchObject({
    text: "ERR 'hset' changes data and cannot be asked",
  });
});

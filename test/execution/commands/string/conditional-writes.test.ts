import { describe, expect, test } from "vitest";
import { refusal, useDoor } from "../../../servers/redis/commands/use-door.ts";
import { OK } from "../../../support/resp-client.ts";

const use = useDoor();
const DIGEST_OF_X = "eaf06c6480b2cd11";
const WRONG_TYPE = refusal(expect.stringMatching(/^WRONGTYPE/));

describe("SET with a condition on the value", () => {
  test("writes only if it holds; an absent key is unequal to everything", async () => {
    expect(await use.ask("SET k x IFEQ x")).toBeNull();
    expect(await use.ask("SET k x IFNE x")).toEqual(OK);
    expect(await use.ask("SET k y IFNE x GET")).toBe("x");
    expect(await use.ask("DIGEST k")).toBe(DIGEST_OF_X);
    expect(await use.ask(`SET k y IFDNE ${DIGEST_OF_X}`)).toBeNull();
    expect(await use.ask(`SET k y IFDEQ ${DIGEST_OF_X.toUpperCase()} PXAT 4000000000001`)).toEqual(OK);
    expect(await use.ask("SET k z IFEQ y KEEPTTL GET")).toBe("y");
    expect(await use.ask("PEXPIRETIME k")).toBe(4_000_000_000_001);
    expect(await use.ask("SET k z IFEQ z PXAT 1")).toEqual(OK);
    expect(await use.ask("EXISTS k")).toBe(0);
  });

  test("refuses other types, short digests and two conditions", async () => {
    await use.ask("SADD set a");
    await use.ask("SET k x");
    expect(await use.ask("SET set x IFNE a")).toEqual(WRONG_TYPE);
    expect(await use.ask("SET k y IFDEQ abc")).toEqual(
      refusal("ERR must be exactly 16 hexadecimal characters"),
    );
    for (const options of ["IFEQ x NX", "IFEQ x IFNE y", "IFEQ"])
      expect(await use.ask(`SET k y ${options}`)).toEqual(refusal("ERR syntax error"));
  });
});

test("DELEX and DELIFEQ delete only if the condition holds", async () => {
  await use.ask("MSET a x b x c x");
  await use.ask("SADD set a");
  const replies = [];
  for (const line of [
    "DELEX a IFEQ y",
    "DELEX a IFNE y",
    "DELEX a IFNE y",
    `DELEX b IFDEQ ${DIGEST_OF_X}`,
    "DELIFEQ c y",
    "DELIFEQ c x",
  ])
    replies.push(await use.ask(line));
  expect(replies).toEqual([0, 1, 0, 1, 0, 1]);
  expect(await use.ask("DELIFEQ set a")).toEqual(WRONG_TYPE);
  expect(await use.ask("DELEX set IFEQ a")).toEqual(
    refusal("ERR Key should be of string type if conditions are specified"),
  );
  expect(await use.ask("DELEX set")).toBe(1);
  expect(await use.ask("DBSIZE")).toBe(0);
});

describe("MSETEX", () => {
  test.each(["one shard", "two shards"])("stores all pairs or none on %s", async (where) => {
    const [a, b] = where === "one shard" ? ["{k}a", "{k}b"] : use.spread("k", 2);
    await use.ask(`SET ${a} old`);
    for (const condition of ["NX", "XX"])
      expect(await use.ask(`MSETEX 2 ${a} 1 ${b} 1 ${condition}`)).toBe(0);
    expect(await use.ask(`MGET ${a} ${b}`)).toEqual(["old", null]);
    expect(await use.ask(`MSETEX 2 ${a} 1 ${b} 2 PXAT 4000000000001`)).toBe(1);
    expect(await use.ask(`MSETEX 2 ${a} 3 ${b} 4 XX KEEPTTL`)).toBe(1);
    expect(await use.ask(`MGET ${a} ${b}`)).toEqual(["3", "4"]);
    expect(await use.ask(`PEXPIRETIME ${b}`)).toBe(4_000_000_000_001);
    expect(await use.ask(`MSETEX 2 ${a} 5 ${b} 6 EXAT 1`)).toBe(1);
    expect(await use.ask(`MSETEX 2 ${a} 7 ${b} 8 NX`)).toBe(1);
    expect(await use.ask(`TTL ${a}`)).toBe(-1);
  });

  test.each([
    ["0 a 1", "ERR invalid numkeys value"],
    ["2 a 1", "ERR wrong number of key-value pairs"],
    ["1 a 1 GET", "ERR syntax error"],
    ["1 a 1 EX 0", "ERR invalid expire time in 'msetex' command"],
  ])("refuses %s", async (words, text) => {
    expect(await use.ask(`MSETEX ${words}`)).toEqual(refusal(text));
  });
});

test("the server reports the Redis version that has them", async () => {
  expect(await use.ask("INFO server")).toContain("redis_version:8.2.0");
  expect(await use.ask("HELLO")).toContain("8.2.0");
});

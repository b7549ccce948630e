import { describe, expect, test } from "vitest";
import { refusal, useDoor } from "../../../servers/redis/commands/use-door.ts";
import { OK } from "../../../support/resp-client.ts";

const use = useDoor();

test("OBJECT IDLETIME says that nobody notes it", async () => {
  await use.ask("SET k v");
  expect(await use.ask("OBJECT IDLETIME k")).toEqual(
    refusal("ERR idle time not tracked: nodes note it if they have an --idle-ttl"),
  );
});

describe("OBJECT ENCODING", () => {
  test("of a string depends on its content, not on the command that wrote it", async () => {
    const told: unknown[] = [];
    for (const write of ["SET n 1", "APPEND n 2", "INCR n", "SETRANGE n 0 5", "SET n 1", "SETBIT n 40 1"]) {
      await use.ask(write);
      told.push(await use.ask("OBJECT ENCODING n"));
    }
    expect(told).toEqual(["int", "int", "int", "int", "int", "embstr"]);
  });

  test.each([
    ["SADD k 1 2 a", "SREM k a", "listpack", "intset"],
    [`HSET k a 1 b ${"x".repeat(65)}`, "HDEL k b", "hashtable", "listpack"],
    [`ZADD k 1 a 2 ${"x".repeat(65)}`, "ZPOPMAX k", "skiplist", "listpack"],
    [`RPUSH k ${"x".repeat(5_000)} ${"x".repeat(5_000)}`, "RPOP k", "quicklist", "listpack"],
  ])("%.12s, then %s: only the current members count", async (write, removal, before, after) => {
    await use.ask(write);
    expect(await use.ask("OBJECT ENCODING k")).toBe(before);
    await use.ask(removal);
    expect(await use.ask("OBJECT ENCODING k")).toBe(after);
  });

  test.each([
    ["HSET k f 12345678", "hash-max-listpack-value 7", "listpack", "hashtable"],
    ["HSET k a 1 b 2", "hash-max-ziplist-entries 1", "listpack", "hashtable"],
    ["SADD k 1 2 3", "set-max-intset-entries 2", "intset", "listpack"],
    ["SADD k a b c", "set-max-listpack-entries 2", "listpack", "hashtable"],
    ["SADD k abc", "set-max-listpack-value 2", "listpack", "hashtable"],
    ["ZADD k 1 a 2 b", "zset-max-listpack-entries 1", "listpack", "skiplist"],
    ["ZADD k 1 abc", "zset-max-ziplist-value 2", "listpack", "skiplist"],
    ["RPUSH k a b c d", "list-max-listpack-size 3", "listpack", "quicklist"],
    [`RPUSH k ${"x".repeat(5_000)}`, "list-max-ziplist-size -1", "listpack", "quicklist"],
    [`RPUSH k ${"x".repeat(9_000)}`, "list-max-listpack-size -3", "quicklist", "listpack"],
    ["XADD k 1 f v", "list-max-listpack-size 1", "stream", "stream"],
  ])("%.20s: CONFIG SET %s decides it", async (write, setting, usual, other) => {
    await use.ask(write);
    expect(await use.ask("OBJECT ENCODING k")).toBe(usual);
    const [name = ""] = setting.split(" ");
    const [, before] = (await use.ask(`CONFIG GET ${name}`)) as readonly string[];
    expect(await use.ask(`CONFIG SET ${setting}`)).toEqual(OK);
    expect(await use.ask("OBJECT ENCODING k")).toBe(other);
    await use.ask(`CONFIG SET ${name} ${before}`);
    expect(await use.ask("OBJECT ENCODING k")).toBe(usual);
  });
});

test.each([
  ["XTRIM s MAXLEN ~ 55", 10, 60],
  ["XTRIM s MAXLEN ~ 55 LIMIT 30", 10, 70],
  ["XTRIM s MINID ~ 46", 10, 60],
  ["XTRIM s MAXLEN ~ 0", 30, 0],
  ["XTRIM s MAXLEN 55", 10, 55],
  ["XTRIM s MAXLEN ~ 55", 100, 100],
])("%s: with stream-node-max-entries %d there are %d of 100 left", async (trim, entries, left) => {
  for (let id = 1; id <= 100; id++) await use.ask(`XADD s ${id} f v`);
  expect(await use.ask(`CONFIG SET stream-node-max-entries ${entries}`)).toEqual(OK);
  expect(await use.ask(trim)).toBe(100 - left);
  await use.ask("CONFIG SET stream-node-max-entries 100");
  expect(await use.ask("XLEN s")).toBe(left);
});

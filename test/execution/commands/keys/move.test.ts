/** MOVE, SWAPDB, and COPY with DB: from one database to another. */
import { expect, test } from "vitest";
import { refusal, useDoor } from "../../../servers/redis/commands/use-door.ts";
import { OK } from "../../../support/resp-client.ts";

const use = useDoor();
const SAME = refusal("ERR source and destination objects are the same");
const OUT_OF_RANGE = refusal("ERR DB index is out of range");

test("MOVE takes a key with its expiry along, unless there is one", async () => {
  await use.ask("SET k v PX 100000");
  expect(await use.ask("MOVE k 0")).toEqual(SAME);
  expect(await use.ask("MOVE k 16")).toEqual(OUT_OF_RANGE);
  expect(await use.ask("MOVE k x")).toEqual(refusal("ERR value is not an integer or out of range"));
  expect(await use.ask("MOVE none 1")).toBe(0);
  expect(await use.ask("MOVE k 1")).toBe(1);
  expect(await use.ask("GET k")).toBeNull();
  await use.ask("SET k new");
  expect(await use.ask("MOVE k 1")).toBe(0);
  await use.ask("SELECT 1");
  expect(await use.ask("GET k")).toBe("v");
  expect(await use.ask("PTTL k")).toBeGreaterThan(0);
});

test("COPY takes a key of any database to any", async () => {
  await use.ask("SELECT 2");
  await use.ask("RPUSH k a");
  expect(await use.ask("COPY k k")).toEqual(SAME);
  expect(await use.ask("COPY k k DB 2")).toEqual(SAME);
  expect(await use.ask("COPY k k DB 16")).toEqual(OUT_OF_RANGE);
  expect(await use.ask("COPY k k DB")).toEqual(refusal("ERR syntax error"));
  expect(await use.ask("COPY k k DB 0")).toBe(1);
  expect(await use.ask("COPY k k DB 0")).toBe(0);
  expect(await use.ask("COPY k k REPLACE DB 0")).toBe(1);
  await use.ask("SELECT 0");
  expect(await use.ask("LRANGE k 0 -1")).toEqual(["a"]);
});

test("SWAPDB exchanges the keys of all shards", async () => {
  const keys = use.spread("k", 4);
  for (const key of keys) await use.ask(`SET ${key} 0`);
  await use.ask("SELECT 1");
  await use.ask("SET one 1");
  expect(await use.ask("SWAPDB 0 1")).toEqual(OK);
  expect(await use.ask(`MGET ${keys.join(" ")} one`)).toEqual(["0", "0", "0", "0", null]);
  expect(await use.ask("SWAPDB x 1")).toEqual(refusal("ERR invalid first DB index"));
  expect(await use.ask("SWAPDB 1 x")).toEqual(refusal("ERR invalid second DB index"));
  expect(await use.ask("SWAPDB 1 16")).toEqual(OUT_OF_RANGE);
  await use.ask("SELECT 0");
  expect(await use.ask("KEYS *")).toEqual(["one"]);
});

test("FLUSHDB, DBSIZE and INFO tell databases apart, and FLUSHALL empties all", async () => {
  for (const request of ["SET a 0", "SELECT 1", "SET a 1", "SET b 1"]) await use.ask(request);
  expect(await use.ask("DBSIZE")).toBe(2);
  expect(await use.ask("INFO keyspace")).toBe(
    "# Keyspace\r\ndb0:keys=1,expires=0,avg_ttl=0\r\ndb1:keys=2,expires=0,avg_ttl=0\r\n",
  );
  expect(await use.ask("FLUSHDB")).toEqual(OK);
  expect(await use.ask("INFO keyspace")).toBe("# Keyspace\r\ndb0:keys=1,expires=0,avg_ttl=0\r\n");
  await use.ask("SET a 1");
  expect(await use.ask("FLUSHALL")).toEqual(OK);
  expect(await use.ask("INFO keyspace")).toBe("# Keyspace\r\n");
});

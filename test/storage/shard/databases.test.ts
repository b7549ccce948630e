import { describe, expect, it } from "vitest";
import { nameIn } from "../../../src/foundation/base/databases.ts";
import type { OfDatabaseQuery } from "../../../src/storage/shard/queries/of-database.ts";
import type { Reply } from "../../../src/storage/shard/reply.ts";
import { drained, restored, ShardDriver } from "./shard-driver.ts";

const ALL = { type: "scan", position: 0, count: 100, pattern: null } as const;

function ask(shard: ShardDriver, database: number, query: OfDatabaseQuery["query"] = ALL): Reply {
  return shard.machine.query({ type: "of-database", database, query }, null) as Reply;
}

function counts(shard: ShardDriver): Reply {
  return (shard.machine.query({ type: "key-counts" }, null) as readonly number[]).slice(0, 4);
}

/** Each value tells where it was written. */
function filled(): ShardDriver {
  const shard = new ShardDriver();
  const keys = [
    [0, "a"],
    [1, "a"],
    [1, "b"],
    [0, "c"],
    [2, "a"],
  ] as const;
  for (const [database, key] of keys) shard.set(nameIn(database, key), `${database}${key}`);
  return shard;
}

describe("databases of a shard", () => {
  it("have keys of their own, which are told without their marks", () => {
    const shard = filled();
    expect([0, 1, 2, 3].map((database) => ask(shard, database))).toEqual([
      [0, ["a", "c"]],
      [0, ["a", "b"]],
      [0, ["a"]],
      [0, []],
    ]);
    expect(ask(shard, 1, { ...ALL, pattern: "b*" })).toEqual([0, ["b"]]);
    expect(counts(shard)).toEqual([2, 2, 1, 0]);
    expect([0, 1, 2, 3].map((pick) => ask(shard, 1, { type: "random-key", pick }))).toEqual([
      "a",
      "b",
      "a",
      "b",
    ]);
  });

  it("are left out by whatever asks for no database", () => {
    const shard = filled();
    const answer = (query: Parameters<typeof shard.machine.query>[0]) => shard.machine.query(query, null);
    expect(answer({ type: "count" })).toBe(2);
    expect(answer(ALL)).toEqual([0, ["a", "c"]]);
    expect(answer({ type: "keys", pattern: "*", limit: 9 })).toEqual(["a", "c"]);
    expect([0, 1, 2].map((pick) => answer({ type: "random-key", pick }))).toEqual(["a", "c", "a"]);
  });

  it("do not count keys whose time is over", () => {
    const shard = filled();
    for (const database of [0, 1]) shard.set(nameIn(database, "brief"), "v", { ttlMs: 10 });
    expect(counts(shard)).toEqual([3, 3, 1, 0]);
    shard.nowMs += 11;
    shard.set(nameIn(2, "b"), "v");
    expect(counts(shard)).toEqual([2, 2, 2, 0]);
  });

  it.each([0, 1])("are emptied one by one: %i", (database) => {
    const shard = filled();
    const before = shard.machine.beginSnapshot();
    const known = restored(drained(before)).digest();
    const again = filled();
    const running = again.machine.beginSnapshot();
    expect(again.run({ type: "clear-database", database })).toBe(2);
    expect(counts(again)).toEqual(database === 0 ? [0, 2, 1, 0] : [2, 0, 1, 0]);
    expect(restored(drained(running)).digest()).toBe(known);
    expect(again.changes.at(-1)).toMatchObject({ type: "clear", key: nameIn(database, "") });
  });

  it("change their places with values and expiries", () => {
    const shard = filled();
    shard.run({ type: "call", args: ["rpush", nameIn(1, "l"), "x"] });
    shard.run({ type: "expire", key: nameIn(1, "b"), ttlMs: 500, condition: "always" });
    shard.run({ type: "swap-databases", first: 1, second: 0 });
    expect(ask(shard, 0)).toEqual([0, ["a", "b", "l"]]);
    expect(ask(shard, 1)).toEqual([0, ["a", "c"]]);
    expect([shard.get("a"), shard.get(nameIn(1, "a")), shard.get(nameIn(2, "a"))]).toEqual([
      "1a",
      "0a",
      "2a",
    ]);
    expect(shard.ttl("b")).toBe(500);
    expect(shard.machine.query({ type: "type-of", key: "l" }, null)).toBe("list");
  });

  it("do not hold up a scan of database 0 among very many keys of others", () => {
    const shard = new ShardDriver();
    const args = Array.from({ length: 25_000 }, (_, at) => [nameIn(1, `k${at}`), ""] as const);
    shard.run({ type: "set-many", pairs: args, onlyIfAllAbsent: false });
    shard.set("last", "v");
    const [position, keys] = ask(shard, 0) as readonly [number, readonly string[]];
    expect([position, keys]).toEqual([20_000, []]);
    expect(ask(shard, 0, { ...ALL, position })).toEqual([0, ["last"]]);
  });
});

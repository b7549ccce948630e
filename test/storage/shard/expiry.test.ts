import { describe, expect, it } from "vitest";
import { ExpiredFirst } from "../../../src/storage/shard/cache-machine.ts";
import type { Query } from "../../../src/storage/shard/query.ts";
import { outside, ShardDriver } from "./shard-driver.ts";

describe("expiry", () => {
  it("counts a key as absent for a command whose entry has reached its time", () => {
    const shard = new ShardDriver();
    shard.set("key", "old", { ttlMs: 10 });
    shard.nowMs += 9;
    expect(shard.set("key", "x", { condition: "if-absent" })).toBeNull();
    shard.nowMs += 1;
    expect(shard.set("key", "new", { condition: "if-absent" })).toBe(3);
    expect(shard.changes.map(({ type }) => type)).toEqual(["put", "expire", "put"]);
    expect(shard.ttl("key")).toBe(-1);
  });

  it("never goes back: an entry stamped earlier than the last acts at the last one's time", () => {
    const shard = new ShardDriver();
    shard.set("key", "old", { ttlMs: 10 });
    shard.nowMs += 50;
    shard.set("other", "1");
    shard.nowMs -= 50;
    expect(shard.set("key", "new", { condition: "if-present" })).toBeNull();
    expect(shard.machine.machineTimeMs).toBe(1_050);
    shard.set("key", "new", { ttlMs: 5 });
    expect(shard.ttl("key")).toBe(5);
  });

  it("is not undone by a stamp that is not a number", () => {
    const shard = new ShardDriver();
    shard.nowMs = Number.NaN;
    shard.set("key", "1");
    expect(shard.machine.machineTimeMs).toBe(1_000);
  });

  const queries: Query[] = [
    { type: "get", key: "key" },
    { type: "get-versioned", key: "key" },
    { type: "get-many", keys: ["other", "key", "key"] },
    { type: "exists", keys: ["key"] },
    { type: "length", key: "key" },
    { type: "get-range", key: "key", first: 0, last: -1 },
    { type: "ttl", key: "key" },
    { type: "type-of", key: "key" },
    { type: "count" },
    { type: "keys", pattern: "*", limit: 10 },
    { type: "scan", position: 0, count: 10, pattern: null },
    { type: "random-key", pick: 1 },
  ];

  it.each(queries)("is committed before a leader answers $type about the key", (query) => {
    const shard = new ShardDriver();
    shard.set("other", "1");
    shard.set("key", "value", { ttlMs: 10 });
    const before = shard.machine.query(query, shard.nowMs + 9);
    expect(before).not.toBeInstanceOf(ExpiredFirst);
    const first = shard.machine.query(query, shard.nowMs + 10);
    if (!(first instanceof ExpiredFirst)) throw new Error("an expired key was answered");
    expect(first.items).toEqual([{ key: "key", expiresAtMs: shard.nowMs + 10 }]);

    shard.nowMs += 10;
    shard.entry([outside({ type: "remove-expired", items: first.items })]);
    expect(shard.machine.query(query, shard.nowMs)).not.toBeInstanceOf(ExpiredFirst);
    expect(shard.machine.query(query, shard.nowMs)).toEqual(shard.machine.query(query, null));
  });

  it.each(queries)("makes the key absent for a local $type once entries have passed its time", (query) => {
    const shard = new ShardDriver();
    shard.set("other", "1");
    shard.set("key", "value", { ttlMs: 10 });
    shard.nowMs += 10;
    shard.set("other", "1");
    const local = shard.machine.query(query, null);
    shard.entry([outside({ type: "remove-expired", items: [{ key: "key", expiresAtMs: 1_010 }] })]);
    const removed = shard.machine.query(query, null);
    if (query.type === "scan") expect((local as unknown[])[1]).toEqual((removed as unknown[])[1]);
    else expect(local).toEqual(removed);
  });

  it("lists what is due without removing it", () => {
    const shard = new ShardDriver();
    for (let key = 0; key < 100; key++) shard.set(`key-${key}`, "1", { ttlMs: 10 + key });
    expect(shard.machine.nextExpiryMs()).toBe(1_010);
    expect(shard.machine.dueExpiries(1_009, 10)).toEqual([]);
    expect(shard.machine.dueExpiries(1_019, 100)).toHaveLength(10);
    expect(shard.machine.dueExpiries(1_019, 100)).toHaveLength(10);
    expect(shard.machine.dueExpiries(5_000, 7)).toHaveLength(7);
    expect(shard.machine.entryCount).toBe(100);
  });
});

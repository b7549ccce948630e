/** How much of `maxBytes` holds data, whatever the sizes of the values. */
import { describe, expect, test } from "vitest";
import { LocalStore, SharedStore } from "../../../src/library/local/index.ts";
import { checkInvariants } from "./invariants.ts";

const maxBytes = 4 << 20;
const BYTES = Buffer.alloc(200_000, "a pattern of 23 letters");

describe.each([
  ["a private store", (options) => new LocalStore({ maxBytes, ...options })],
  ["a shared store", (options) => SharedStore.create({ maxBytes, ...options })],
])("%s", (_, create) => {
  test.each(["lru", "lfu"])("stays full of intact values with %s while their size shifts", (eviction) => {
    const store = create({ eviction });
    const expected = (key: string) => BYTES.subarray(...key.split("-").map(Number));
    for (const size of [34_000, 17_000, 102_000, 23_000, 67_400, 45_000]) {
      for (let at = 0; at * size < 1.5 * maxBytes; at++) {
        const key = `${at}-${at + size}`;
        store.set(key, expected(key));
        // Eviction moves the keys that were used.
        if (at % 2 === 0) store.getInto(key, new Uint8Array(0));
      }
      const bytes = [...store.keys()].reduce((sum, key) => sum + expected(key).length, 0);
      expect(bytes / maxBytes, `${size} bytes`).toBeGreaterThan(0.8);
      checkInvariants(store);
    }
    expect([...store.keys()].filter((key) => !expected(key).equals(store.getView(key)))).toEqual([]);
  });

  test("overwrites values of the same size when it is full and cannot evict", () => {
    const store = create({ eviction: "none" });
    const entries = Array.from({ length: 130 }, (_, at) => [`key:${at}`, "a".repeat(34_000)]);
    expect(() => store.setMany(entries)).toThrow(/reached maxBytes/);
    expect(store.size * 34_000).toBeGreaterThan(0.85 * maxBytes);
    const text = "é".repeat(17_000);
    for (const key of store.keys()) store.set(key, text);
    expect([...store.keys()].filter((key) => store.get(key) !== text)).toEqual([]);
  });

  test("spares a used key whose fragments were compacted to a place after it", () => {
    const store = create({ maxBytes: 1 << 20 });
    store.set("deleted", BYTES.subarray(0, 58_000));
    store.set("used", BYTES.subarray(0, 12_000));
    store.delete("deleted");
    store.maintain();
    store.getView("used");
    for (let at = 0; store.stats().evictions === 0; at++) store.set(`${at}`, BYTES.subarray(0, 4_000));
    expect(store.has("used")).toBe(true);
  });

  test("frees index pages when larger values replace small ones", () => {
    const store = create({ maxBytes: 1 << 20 });
    const page = store.stats().indexBytes;
    for (let at = 0; at < 15_000; at++) store.set(`${at}`, "");
    expect(store.stats().indexBytes).toBeGreaterThan(3 * page);
    for (let at = 0; at < 5_000; at++) store.set(`large:${at}`, BYTES.subarray(0, 200));
    expect(store.stats().indexBytes).toBe(page);
    checkInvariants(store);
  });
});

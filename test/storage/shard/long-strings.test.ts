/** Strings that change in place: their limits, prices and errors. The fuzzer's target `strings` compares their contents with a model. */
// @tier main-compute
import { describe, expect, test } from "vitest";
import { STRING_BYTES_MAX, VALUE_BYTES_MAX } from "../../../src/foundation/base/limits.ts";
import { STORED_SINCE } from "../../../src/foundation/base/stored-versions.ts";
import { unlimitedRules } from "../../../src/storage/shard/current-entry.ts";
import { TOO_LONG_TO_READ } from "../../../src/storage/shard/metering/entry-meter.ts";
import { PagedString } from "../../../src/storage/store/collections/paged-string.ts";
import { NEWEST_RULES } from "../../support/entry-rules.ts";
import { call, MeteredShard, MIB, outcome, script, setBit, transaction } from "./metering/metered-shard.ts";
import { loaded, slicesOf } from "./snapshot/varied-shard.ts";

const OLD_RULES = unlimitedRules(STORED_SINCE.longStrings - 1);
const append = (key: string, value = "x") => ({ type: "append", key, value }) as const;
const setRange = (key: string, offset: number, value = "x") =>
  ({ type: "set-range", key, offset, value }) as const;
const bitField = (key: string, bytes: number) => call("bitfield", key, "INCRBY", "u8", `#${bytes - 1}`, "1");
const ask = ({ machine }: MeteredShard, query) => outcome(machine.query(query, null));
const lengthOf = (shard: MeteredShard, key: string) => ask(shard, { type: "length", key });

const WRITES = [
  ["SETBIT", (bytes: number) => setBit("key", bytes)],
  ["SETRANGE", (bytes: number) => setRange("key", bytes - 1)],
  ["BITFIELD", (bytes: number) => bitField("key", bytes)],
] as const;

describe.each(WRITES)("%s", (_, writeUpTo) => {
  test.each([
    [NEWEST_RULES, STRING_BYTES_MAX],
    [OLD_RULES, VALUE_BYTES_MAX],
  ])("makes a string as long as the cluster version allows: %#", (rules, bytesMax) => {
    const shard = new MeteredShard(rules);
    shard.run(writeUpTo(bytesMax - 1));
    expect(shard.entry([append("key"), append("key")])).toEqual([bytesMax, "value-too-large"]);
    expect(shard.run(writeUpTo(bytesMax + 1))).toMatch(/too-large|out of range/);
    expect(lengthOf(shard, "key")).toBe(bytesMax);
  });

  test("is refused beyond the memory limit, and still changes a string that is there", () => {
    const shard = new MeteredShard({ ...NEWEST_RULES, bytesMax: 40 * MIB });
    shard.run(writeUpTo(39 * MIB));
    expect(shard.run(writeUpTo(41 * MIB))).toMatch(/^OOM/);
    shard.limits = { ...NEWEST_RULES, bytesMax: MIB };
    shard.run(writeUpTo(20 * MIB));
    expect(ask(shard, { type: "get-range", key: "key", first: 20 * MIB - 1, last: 20 * MIB - 1 })).not.toBe(
      "\0",
    );
    expect(shard.machine.valueBytes).toBe(39 * MIB);
  });

  test("has a price that is independent of the length, except in older cluster versions", () => {
    const stepsOf = (rules, bytes: number): number => {
      const shard = new MeteredShard(rules);
      shard.run(setBit("key", bytes));
      shard.run(writeUpTo(1));
      return shard.machine.lastEntrySteps;
    };
    expect(stepsOf(NEWEST_RULES, 500 * MIB)).toBe(stepsOf(NEWEST_RULES, MIB));
    expect(stepsOf(OLD_RULES, 8 * MIB)).toBeGreaterThan(7 * stepsOf(OLD_RULES, MIB));
  });
});

test("a script sets 20,000 bits of the largest bitmap, and a limit takes them all back", () => {
  const shard = new MeteredShard();
  shard.run(setBit("key", STRING_BYTES_MAX, 0));
  const source = "for i = 0, 19999 do redis.call('setbit', 'key', i * 97, 1) end ";
  const count = () => shard.read(["bitcount", "key", "0", String(MIB)]);
  expect(shard.run(script(`${source} redis.call('get', 'key')`))).toMatch(
    /it has 536870912 bytes.*rolled back/,
  );
  expect(count()).toBe(0);
  shard.run(script(source));
  expect(count()).toBe(20_000);
});

test("at cluster version 5, what needs a whole string of more than 16 MiB fails and changes nothing", () => {
  const shard = new MeteredShard({ ...NEWEST_RULES, version: 5 });
  const key = "key";
  shard.run(setBit(key, VALUE_BYTES_MAX + 1));
  const set = { type: "set", key, value: "v", ttlMs: 0, condition: "always", expectedVersion: 0 } as const;
  const replies = [
    shard.run({ type: "ask", query: { type: "get", key } }),
    shard.run({ type: "ask", query: { type: "get-many", keys: [key] } }),
    shard.run({ type: "ask", query: { type: "get-versioned", key } }),
    shard.run({ type: "ask", query: { type: "get-range", key, first: 0, last: -1 } }),
    shard.read(["dump", key]),
    shard.run({ type: "ask", query: { type: "call", args: ["digest", key] } }),
    shard.run({ type: "get-delete", key }),
    shard.run({ type: "get-expire", key, ttlMs: 1 }),
    shard.run({ ...set, returnOld: true }),
    shard.run(transaction([append(key), { type: "get-delete", key }])),
  ];
  expect(new Set(replies)).toEqual(new Set([TOO_LONG_TO_READ.text]));
  expect(ask(shard, { type: "get-range", key, first: 1, last: -1 })).toHaveLength(VALUE_BYTES_MAX);
  expect(lengthOf(shard, key)).toBe(VALUE_BYTES_MAX + 1);
});

test.each([NEWEST_RULES, OLD_RULES])(
  "a paged string has the replies, prices and snapshots of a flat one: %#",
  (rules) => {
    const text = `HYLL${"\0".repeat(100_000)}x`;
    const [flat, paged] = [new MeteredShard(rules), new MeteredShard(rules)];
    flat.set("key", "HYLL");
    flat.set("key", text);
    paged.set("key", "HYLL");
    paged.run(setRange("key", text.length - 1));
    const commands = [
      "'get', 'key'",
      "'mget', 'key'",
      "'type', 'key'",
      "'object', 'encoding', 'key'",
      "'memory', 'usage', 'key'",
      "'dump', 'key'",
      "'digest', 'key'",
      "'incr', 'key'",
      "'incrbyfloat', 'key', 1",
      "'pfadd', 'key', 'a'",
      "'sort', 'key'",
      "'sunion', 'key'",
      "'llen', 'key'",
      "'delex', 'key', 'ifeq', 'x'",
      "'set', 'key', 'x', 'ifeq', 'x'",
      "'set', 'other', 'x'",
      "'copy', 'key', 'other', 'replace'",
      "'bitop', 'not', 'result', 'key'",
      "'rename', 'other', 'result'",
      "'getdel', 'result'",
    ];
    const traceOf = (shard: MeteredShard) =>
      commands.map((words) => [
        shard.run(script(`return redis.pcall(${words})`)),
        shard.machine.lastEntrySteps,
      ]);
    expect(traceOf(paged)).toEqual(traceOf(flat));
    for (const form of ["blocks", "entries"])
      expect(
        Buffer.concat(slicesOf(paged.machine, form)).equals(Buffer.concat(slicesOf(flat.machine, form))),
      ).toBe(true);
  },
);

test("a snapshot has a string of more than 16 MiB in parts, as it was when the snapshot began", () => {
  const shard = new MeteredShard();
  shard.run(setRange("key", 17 * MIB, "end"));
  shard.run(setRange("key", 9 * MIB, "middle".repeat(5_000)));
  expect(loaded(slicesOf(shard.machine, "blocks")).digest()).toBe(shard.machine.digest());
  const source = shard.machine.beginSnapshot("blocks");
  const parts: PagedString[] = [];
  for (let chunk = source.next(1); chunk !== null; chunk = source.next(1)) {
    for (const record of chunk.records) if ("value" in record) parts.push(record.value as PagedString);
    shard.entry([setRange("key", 9 * MIB, "changed"), append("key")]);
  }
  expect(Math.max(...parts.map(({ length }) => length))).toBe(64 * 1024);
  expect(parts.join("").replaceAll("\0", "")).toBe(`${"middle".repeat(5_000)}end`);
});

test("a restore adds each part of a string once, also to a replica that holds the earlier ones flat", () => {
  const shard = new MeteredShard();
  const part = (from: number, letter: string) =>
    ({
      type: "restore",
      key: "key",
      value: PagedString.from(letter.repeat(20_000)),
      from,
      ttlMs: 0,
      overwrites: true,
    }) as const;
  shard.set("key", "a".repeat(20_000));
  shard.entry([part(20_000, "b"), part(20_000, "b"), part(40_000, "c")]);
  expect(ask(shard, { type: "get", key: "key" })).toBe(
    [..."abc"].map((letter) => letter.repeat(20_000)).join(""),
  );
});

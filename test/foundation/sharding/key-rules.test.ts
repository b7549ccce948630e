import * as fc from "fast-check";
import { expect, it } from "vitest";
import { suggestionsFrom } from "../../../src/control/placement-rules/rule-suggestions.ts";
import { guardKeyOf } from "../../../src/foundation/base/computed-keys.ts";
import { nameIn } from "../../../src/foundation/base/databases.ts";
import { loadKeyHash } from "../../../src/foundation/sharding/key-hash.ts";
import { KeyRules, patternProblem } from "../../../src/foundation/sharding/key-rules.ts";
import { ShardMap } from "../../../src/foundation/sharding/shard-map.ts";
import { CrossShardPrefixes } from "../../../src/requests/routing/cross-shard-prefixes.ts";

const { modulo } = await loadKeyHash();

it.each([
  ["bull:*:", "bull:mail:1:lock", "bull:mail:"],
  ["bull:*:", "bull::wait", "bull::"],
  ["bull:*:", "bull:mail", null],
  ["bull:*:", "xbull:mail:1", null],
  ["bull:*:", "bull:mail:{7}", null],
  ["bull:*:", "bull:mail:{}", "bull:mail:"],
  ["rq:", "rq:job:1", "rq:"],
  ["a:*:b:", "a:1:c:b:", null],
  ["a: a:*:", "a:1:2", "a:"],
  ["*:", "lock:x", null],
])("with the rules '%s', %s is placed by %s", (rules, key, prefix) => {
  const end = new KeyRules(rules).prefixEnd(key, 0, key.length);
  expect(end < 0 ? null : key.slice(0, end)).toBe(prefix);
});

it.each(["", "*", "bull:*", "a**:", "a b", "{a}", "a?", "ä:", "lock:*:", "crema:", "a".repeat(129)])(
  "refuses the pattern '%s'",
  (pattern) => expect(patternProblem(pattern)).not.toBeNull(),
);

it.each([undefined, "crc16"])(
  "places a key as its prefix, in any database or buffer, with its guard (%s)",
  async (keyHash) => {
    const text = (...units) => fc.string({ unit: fc.constantFrom(...units), minLength: 1, maxLength: 7 });
    const plain = new ShardMap({ shardCount: 16, keyHash }, modulo);
    await fc.assert(
      fc.property(text("a", ":", "*:"), text("a", "b", ":", ":", "{", "}"), (pattern, key) => {
        const map = new ShardMap({ shardCount: 16, keyHash, keyRules: pattern }, modulo);
        const matched = new RegExp(`^${pattern.replaceAll("*", "[^:]*")}`).exec(key)?.[0];
        const prefix = /^[^{]*\{[^}]+\}/.test(key) ? undefined : matched;
        const shard = plain.shardOf(prefix ?? key);
        expect(map.shardOf(key)).toBe(shard);
        expect(map.shardOf(nameIn(3, key))).toBe(shard);
        expect(map.shardOfKeyIn(`{a:${key}:a}`, 3, 3 + key.length)).toBe(shard);
        if (prefix !== undefined) expect(map.shardOf(guardKeyOf(key))).toBe(shard);
      }),
      { numRuns: 2_000 },
    );
  },
);

it("suggests the widest frequent pattern, amid any number of rare ones, and forgets it in time", () => {
  let nowMs = 0;
  const prefixes = new CrossShardPrefixes({ nowMs: () => nowMs });
  for (let at = 0; at < 1_000; at++) {
    prefixes.note([`bull:q${at % 3}:wait`, `bull:q${at % 3}:${at}`]);
    prefixes.note([`bull:mail:${at}:lock`, `bull:mail:${at}:logs`]);
    prefixes.note([`rare${at}:a`, `rare${at}:b`]);
    prefixes.note(["a", "b"]);
    prefixes.note(["tag:{a}", "tag:{b}"]);
  }
  expect(prefixes.counts().length).toBeLessThanOrEqual(64);
  expect(suggestionsFrom(prefixes.counts(), "").map(({ pattern }) => pattern)).toEqual(["bull:*:"]);
  expect(suggestionsFrom(prefixes.counts(), "bull:")).toEqual([]);
  nowMs = 3_600_000;
  expect(suggestionsFrom(prefixes.counts(), "")).toEqual([]);
});

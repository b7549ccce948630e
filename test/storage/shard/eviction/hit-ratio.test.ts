/**
 * Choosing is worth its name: what stays in a shard at its limit is what exact LRU would have kept, or better.
 */
// @tier full-compute
import { describe, expect, it } from "vitest";
import { exactLru, hitRatio, PATTERNS, type Pattern, shardOf } from "./access-patterns.ts";

const ACCESSES = 150_000;
const KEYS_MAX = 2_000;
/** Points of a hundred that a policy may be worse than exact LRU: on young keys it is a little, elsewhere it is not. */
const ALLOWANCE: Readonly<Record<string, number>> = { recency: 0.75 };

describe.each(["lru", "lfu"] as const)("the policy %s", (policy) => {
  it.each(Object.keys(PATTERNS))("finds as many keys as exact LRU under the pattern %s", (name) => {
    const pattern = PATTERNS[name] as Pattern;
    const exact = 100 * hitRatio(exactLru(KEYS_MAX), pattern, ACCESSES);
    for (const slack of [1, 100]) {
      const ours = 100 * hitRatio(shardOf(policy, KEYS_MAX, slack), pattern, ACCESSES);
      expect(ours).toBeGreaterThan(exact - (ALLOWANCE[name] ?? 0));
    }
  });
});

/** Requests `count` keys from `first` on, and returns the number of hits. */
function request(cache, prefix: string, count: number, first = 0): number {
  return Array.from({ length: count }, (_, at) => cache(`${prefix}:${first + at}`)).filter(Boolean).length;
}

it.each([
  ["lru", 1],
  ["lfu", 1],
  ["lfu", 8],
] as const)(
  "%s keeps the hottest keys, which are also the oldest, among keys that are read %i times",
  (policy, reads) => {
    const cache = shardOf(policy, 1_000, 16);
    request(cache, "counter", 100);
    let hits = 0;
    for (let at = 0; at < 4_000; at++) {
      for (let read = 0; read <= reads; read++) cache(`page:${at}`);
      hits += request(cache, "counter", 1, at % 100);
    }
    expect(hits).toBe(4_000);
  },
);

it("lfu admits a new working set to a full shard, and keeps it through a scan", () => {
  const cache = shardOf("lfu", 500, 8);
  request(cache, "old", 600);
  for (let round = 0; round < 8; round++) request(cache, "used", 200);
  request(cache, "scan", 5_000);
  expect(request(cache, "used", 200)).toBe(200);
});

it("lfu lengthens probation when new keys are read again late", () => {
  const cache = shardOf("lfu", 500, 8);
  let hits = 0;
  for (let at = 0; at < 4_000; at++) hits += Number(cache(`key:${at + 100}`)) + Number(cache(`key:${at}`));
  expect(hits).toBeGreaterThan(3_500);
});

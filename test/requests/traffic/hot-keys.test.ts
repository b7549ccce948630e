/** The estimates of hot keys and of rates, on a clock that the test moves. */
import { expect, test } from "vitest";
import { nameIn } from "../../../src/foundation/base/databases.ts";
import { HotKeys, KeyCounts, KeySampler } from "../../../src/requests/traffic/hot-keys.ts";
import { RecentRate } from "../../../src/requests/traffic/recent-rate.ts";

function open() {
  let nowMs = 0;
  const clock = { nowMs: () => nowMs };
  const hot = new HotKeys(clock);
  const sampler = new KeySampler(clock, hot);
  /** Sends `perSecond` reads for `seconds`, and returns how many were sampled. */
  const load = (perSecond: number, seconds: number, keyAt: (at: number) => string): number => {
    let samples = 0;
    for (let at = 0; at < perSecond * seconds; at++) {
      nowMs += 1_000 / perSecond;
      if (!sampler.isDue()) continue;
      sampler.sample([keyAt(at)], false);
      samples++;
    }
    return samples;
  };
  return { hot, load };
}

test("a hot key stands out among a million cold ones, also if it is every second request", () => {
  const { hot, load } = open();
  const samples = load(100_000, 15, (at) => (at % 2 === 0 ? "hot" : `user:${at}`));
  const { keys, prefixes } = hot.rates();
  expect(samples).toBeLessThan(0.01 * 1_500_000);
  expect([keys[0][0], prefixes[0][0]]).toEqual(["hot", "user:"]);
  for (const [, reads] of [keys[0], prefixes[0]]) expect(Math.abs(reads / 50_000 - 1)).toBeLessThan(0.1);
  expect(keys.length).toBeLessThanOrEqual(2_048);
});

test("a light load is counted exactly, also after a heavy one, which is forgotten", () => {
  const { hot, load } = open();
  load(100_000, 2, () => "before");
  load(20, 60, () => "after");
  const { keys } = hot.rates();
  expect(keys.map(([name]) => name)).toEqual(["after"]);
  expect(keys[0][1]).toBeCloseTo(20, 0);
});

test("prefixes end at the first three separators, and keep their database", () => {
  const { hot } = open();
  hot.add(nameIn(10, "a:b/c:d:e"), 0, 1);
  expect(hot.rates().prefixes.map(([name]) => name)).toEqual(
    ["a:", "a:b/", "a:b/c:"].map((name) => nameIn(10, name)),
  );
});

test("long keys do not grow the table beyond its bytes", () => {
  const counts = new KeyCounts();
  for (let at = 0; at < 500; at++) counts.add(String(at).padEnd(60_000, "k"), 1, 0);
  expect(counts.uses().reduce((bytes, [name]) => bytes + name.length, 0)).toBeLessThan(330_000);
});

test("a rate follows the last ten seconds", () => {
  const rate = new RecentRate(0);
  for (let nowMs = 0; nowMs < 12_000; nowMs += 10) rate.add(1, nowMs);
  expect(rate.perSecond(12_000)).toBeCloseTo(100, 0);
  expect(rate.perSecond(22_000)).toBe(0);
});

test("takes no more samples per second at a million requests than at a thousand, and still estimates their number", () => {
  let [nowMs, samples, estimate] = [0, 0, 0];
  const add = (_name, reads) => {
    if (nowMs < 2_000) return;
    samples++;
    estimate += reads;
  };
  const sampler = new KeySampler({ nowMs: () => nowMs }, { add });
  for (; nowMs < 12_000; nowMs++)
    for (let left = 1_000; left > 0; left--) if (sampler.isDue()) sampler.sample(["key"], false);
  expect(samples).toBeLessThan(800);
  expect(Math.abs(estimate / 10_000_000 - 1)).toBeLessThan(0.15);
});

// @tier main-compute
/** The former values of a snapshot count at what they keep alive, although large collections share most of it at first. */
import { describe, expect, test } from "vitest";
import { ShardDriver } from "../shard-driver.ts";

const MEMBERS = 20_000;
const padded = (at) => `${at}`.padEnd(100, "x");
const setRange = (at, value) => ({ type: "set-range", key: "k", offset: 100 * at, value });

/** For each kind: the command that adds some members, and a short one that changes the page of one member. */
describe.each([
  [
    "hash",
    (all) => ["hset", "k", ...all.flatMap((at) => [at, padded(at)])],
    (at) => ["hset", "k", `n${at}`, 1],
  ],
  ["set", (all) => ["sadd", "k", ...all.map(padded)], (at) => ["sadd", "k", at]],
  [
    "sorted set",
    (all) => ["zadd", "k", ...all.flatMap((at) => [at, `${at}`.padEnd(20)])],
    (at) => ["zadd", "k", at, at],
  ],
  ["list", (all) => ["rpush", "k", ...all.map(padded)], (at) => ["lset", "k", at, 1]],
  ["stream", ([at]) => ["xadd", "k", `${at + 1}-0`, "f", padded(at)], (at) => ["xdel", "k", `${at}-0`]],
  ["string", ([at]) => setRange(at, "x".repeat(50_000)), (at) => setRange(at, "1")],
])("a large %s", (kind, add, change) => {
  test.each(["ahead of", "being read by"])("%s a snapshot counts as writes replace it", (place) => {
    const shard = new ShardDriver();
    const call = (args) => shard.run(Array.isArray(args) ? { type: "call", args: args.map(String) } : args);
    const step = kind === "stream" ? 3 : 500;
    for (let from = 0; from < MEMBERS; from += step)
      call(add(Array.from({ length: step }, (_, at) => from + at)));
    const bytes = shard.machine.accountedBytes;
    const source = shard.machine.beginSnapshot();
    if (place === "being read by") source.next(16_384);
    const share = () => Math.max(...Array.from({ length: 100 }, () => source.copiedBytes)) / bytes;
    call(change(7));
    // One member may divide a whole branch of a sorted set.
    expect(share()).toBeLessThan(kind === "sorted set" ? 0.3 : 0.1);
    for (let at = 0; at < MEMBERS; at += 6) call(change(at + 1));
    expect(share()).toBeGreaterThan(0.5);
    expect(share()).toBeLessThan(1.5);
    while (source.next(65_536) !== null);
    expect(source.copiedBytes).toBe(0);
  });
});

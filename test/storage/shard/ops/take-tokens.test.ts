import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import type { TakeTokensOp } from "../../../../src/storage/shard/ops/take-tokens.ts";
import { faultOf, ShardDriver } from "../shard-driver.ts";

const take = (change: Partial<TakeTokensOp>): TakeTokensOp => ({
  type: "take-tokens",
  key: "limit",
  way: "bucket",
  count: 1,
  limit: 10,
  periodMs: 1_000,
  burst: 10,
  ...change,
});

describe("a bucket", () => {
  it("lets its burst pass at once, and then as much as comes back", () => {
    const shard = new ShardDriver();
    expect(shard.run(take({ count: 7 }))).toEqual([1, 3, 0]);
    expect(shard.run(take({ count: 4 }))).toEqual([0, 3, 100]);
    shard.nowMs += 100;
    expect(shard.run(take({ count: 4 }))).toEqual([1, 0, 0]);
    expect(shard.run(take({}))).toEqual([0, 0, 100]);
    shard.nowMs += 5_000;
    expect(shard.run(take({ count: 10 }))).toEqual([1, 0, 0]);
  });

  it("is forgotten when it is full", () => {
    const shard = new ShardDriver();
    shard.run(take({ count: 5 }));
    expect(shard.ttl("limit")).toBe(500);
  });
});

describe("a window", () => {
  it("counts what passed in the time before as if it had come evenly", () => {
    const shard = new ShardDriver();
    shard.nowMs = 10_000;
    const some = (count: number): TakeTokensOp => take({ way: "window", count });
    expect(shard.run(some(10))).toEqual([1, 0, 0]);
    expect(shard.run(some(1))).toEqual([0, 0, 1_100]);
    shard.nowMs += 1_100;
    expect(shard.run(some(1))).toEqual([1, 0, 0]);
    expect(shard.run(some(5))).toEqual([0, 0, 500]);
    shard.nowMs += 500;
    expect(shard.run(some(5))).toEqual([1, 0, 0]);
  });
});

it("a refused request may pass after the time that it was told, and not before", async () => {
  const requests = fc.array(fc.tuple(fc.nat(400), fc.integer({ min: 1, max: 6 })), { maxLength: 30 });
  await fc.assert(
    fc.property(requests, fc.constantFrom("bucket", "window" as const), (all, way) => {
      const shard = new ShardDriver();
      for (const [afterMs, count] of all) {
        shard.nowMs += afterMs;
        const command = take({ way, count, limit: 6, burst: 6 });
        const [taken, , waitMs = 0] = shard.run(command) as number[];
        if (taken === 1) continue;
        expect(waitMs).toBeGreaterThan(0);
        shard.nowMs += waitMs - 1;
        if (waitMs > 1) expect((shard.run(command) as number[])[0]).toBe(0);
        shard.nowMs += 2;
        expect((shard.run(command) as number[])[0]).toBe(1);
      }
    }),
  );
});

it("a key that is no limit is refused and left alone", () => {
  const shard = new ShardDriver();
  shard.set("limit", "a text");
  expect(faultOf(shard.run(take({})))).toBe("wrong-type");
  expect(shard.get("limit")).toBe("a text");
});

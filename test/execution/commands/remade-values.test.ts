/** Calls that write a whole value anew. Their answers are in test/servers/redis/redis-transcript.txt; here is what a shard must know of them. */

import { describe, expect, it } from "vitest";
import { SHARD_COMMANDS } from "../../../src/execution/commands/command-table.ts";
import { VALUE_BYTES_MAX } from "../../../src/foundation/base/limits.ts";
import { CacheMachine } from "../../../src/storage/shard/cache-machine.ts";
import type { Reply } from "../../../src/storage/shard/reply.ts";
import { NO_RUNNER } from "../../../src/storage/shard/scripts/script-runner.ts";
import { HeatMeter, USES_MAX } from "../../../src/storage/store/heat.ts";
import { ENGINE_COSTS, entryBytes } from "../../../src/storage/store/memory-cost.ts";
import { faultOf, setCommand } from "../../storage/shard/shard-driver.ts";
import { CallDriver } from "./call-driver.ts";

const remake = (...args: string[]) => ({ type: "call", args }) as const;

describe("a value that is made anew", () => {
  it.each([
    ["BITOP", ["bitop", "OR", "new", "small", "large"], 5_000],
    ["COPY", ["copy", "large", "new"], 5_000],
    ["BITFIELD beyond the end", ["bitfield", "new", "SET", "u8", "80000", "1"], 10_001],
    ["PFADD", ["pfadd", "new", "a", "b"], 26],
    ["PFADD of many", ["pfadd", "new", ...Array.from({ length: 3_000 }, (_, at) => `${at}`)], 12_304],
  ])("by %s counts with its bytes before it is there", (_, args, bytes) => {
    const shard = new CallDriver();
    shard.set("small", "x");
    shard.set("large", "x".repeat(5_000));
    const { machine } = shard;
    const before = machine.accountedBytes;
    const growth = machine.growthOf(remake(...args));
    expect(growth).toEqual({ bytes: entryBytes(ENGINE_COSTS, "new", 0, false) + bytes, entries: 1 });
    shard.run(remake(...args));
    expect(machine.accountedBytes - before).toBeLessThanOrEqual(growth.bytes);
    expect(shard.get("new")?.length).toBeGreaterThan(bytes / 3);
  });

  it("keeps its expiry with BITFIELD and PFADD, loses it with BITOP, and has that of the source with COPY", () => {
    const shard = new CallDriver();
    for (const key of ["field", "count", "result"]) shard.set(key, "", { ttlMs: 5_000 });
    shard.run({ type: "get-delete", key: "count" });
    shard.run(remake("pfadd", "count"));
    shard.run({ type: "expire", key: "count", ttlMs: 5_000, condition: "always" });
    shard.run(remake("pfadd", "count", "a"));
    shard.run(remake("bitfield", "field", "SET", "u8", "0", "65"));
    shard.run(remake("bitop", "NOT", "result", "field"));
    shard.run(remake("copy", "field", "copy"));
    const ttls = ["field", "count", "result", "copy"].map((key) =>
      shard.machine.query({ type: "ttl", key }, null),
    );
    expect(ttls).toEqual([5_000, 5_000, -1, 5_000]);
  });

  it("is not made beyond the limit of a value", () => {
    const shard = new CallDriver();
    const last = String(VALUE_BYTES_MAX * 8 - 8);
    const beyond = String(VALUE_BYTES_MAX * 8 - 7);
    expect(faultOf(shard.run(remake("bitfield", "k", "SET", "u8", beyond, "1")))).toBe("refused");
    expect(shard.run(remake("bitfield", "k", "SET", "u8", last, "1"))).toEqual([0]);
  });
});

it("a copy of a collection and its source change independently", () => {
  const shard = new CallDriver();
  const fields = Array.from({ length: 500 }, (_, at) => `f${at} ${at}`).join(" ");
  shard.call(`HSET a ${fields}`);
  expect(shard.run(remake("copy", "a", "b"))).toBe(1);
  shard.call("HSET a f1 changed");
  shard.call("HDEL b f2");
  expect([shard.told("HMGET a f1 f2"), shard.told("HMGET b f1 f2")]).toEqual([
    '["changed" "2"]',
    '["1" nil]',
  ]);
  expect(shard.told("HLEN b")).toBe("499");
});

it("PFCOUNT answers for a hundred thousand members what Redis does, and for a union, too", () => {
  const shard = new CallDriver();
  for (let part = 0; part < 10; part++)
    shard.run(remake("pfadd", `k${part % 2}`, ...Array.from({ length: 10_000 }, (_, at) => `${part}:${at}`)));
  const counted = ["PFCOUNT k0", "PFCOUNT k1", "PFCOUNT k0 k1"].map((line) => Number(shard.call(line)));
  expect(counted).toEqual([50_723, 50_583, 101_305]);
  shard.run(remake("pfmerge", "both", "k0", "k1"));
  expect(shard.call("PFCOUNT both")).toBe(counted[2]);
});

it("PFCOUNT answers a number for whatever has the form of a HyperLogLog", () => {
  const shard = new CallDriver();
  const header = `HYLL\0${"\0".repeat(11)}`;
  const counts = ["\0", "\xff", "\x55"].map((byte) => {
    shard.set("k", header + byte.repeat(12_288));
    return shard.call("PFCOUNT k");
  });
  expect(counts).toEqual([0, Number.MAX_SAFE_INTEGER, expect.any(Number)]);
  expect(counts.every((count) => Number.isSafeInteger(count))).toBe(true);
});

it("a replica tells how much a key was used, if it counts that, but not as a part of an entry", () => {
  let nowMs = 0;
  const objects = (machine: CacheMachine): Reply | undefined => {
    const command = { session: 0, sequence: 0, lowWater: 0 };
    const open = { type: "open-session", node: "00000000000000aa", boot: "00000000000000bb" } as never;
    const [session] = machine.apply(1 as never, 1, [{ ...command, command: open }]);
    const write = { session: session as number, sequence: 1, lowWater: 1, command: setCommand("k", "1") };
    machine.apply(2 as never, 1, [write]);
    for (let times = 0; times < 3; times++) machine.query({ type: "get", key: "k" }, null);
    nowMs += 5_000;
    const query = { type: "object", key: "k", limits: null } as const;
    const steps = [{ command: null, query }];
    const together = { session: session as number, sequence: 2, lowWater: 2 };
    const transaction = { type: "transaction", steps, conditions: [] } as const;
    expect(machine.apply(3 as never, 1, [{ ...together, command: transaction }])).toEqual([
      [["int", -1, -1, 152]],
    ]);
    return machine.query(query, null) as Reply;
  };
  expect(objects(new CacheMachine({}, null, NO_RUNNER, SHARD_COMMANDS))).toEqual(["int", -1, -1, 58]);
  expect(objects(new CacheMachine({}, new HeatMeter(USES_MAX.lru, null), NO_RUNNER, SHARD_COMMANDS))).toEqual(
    ["int", -1, -1, 58],
  );
  expect(
    objects(new CacheMachine({}, new HeatMeter(USES_MAX.lfu, () => nowMs), NO_RUNNER, SHARD_COMMANDS)),
  ).toEqual(["int", 4_900, 3, 58]);
});

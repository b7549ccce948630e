import { describe, expect, it } from "vitest";
import { SHARD_COMMANDS } from "../../../../src/execution/commands/command-table.ts";
import { VALUE_BYTES_MAX } from "../../../../src/foundation/base/limits.ts";
import { logOpSpec } from "../../../../src/storage/shard/log-op-table.ts";
import type { Query } from "../../../../src/storage/shard/query.ts";
import type { Reply } from "../../../../src/storage/shard/reply.ts";
import type { SingleOp, Step } from "../../../../src/storage/shard/transactions/step.ts";
import type { Condition } from "../../../../src/storage/shard/transactions/transaction.ts";
import { drained, faultOf, restored, ShardDriver, setCommand } from "../shard-driver.ts";

const doing = (command: SingleOp): Step => ({ command, query: null });
const asking = (query: Query): Step => ({ command: null, query });
const increment = (key: string): Step => doing({ type: "increment", key, by: 1 });
const get = (key: string): Step => asking({ type: "get", key });

function transact(shard: ShardDriver, steps: readonly Step[], conditions: readonly Condition[] = []): Reply {
  return shard.run({ type: "transaction", steps, conditions });
}

function versionOf(shard: ShardDriver, key: string): number {
  const reply = shard.machine.query({ type: "get-versioned", key }, null) as readonly Reply[] | null;
  return (reply?.[1] as number | undefined) ?? 0;
}

describe("a transaction on one shard", () => {
  it("does its steps in their order, and each sees those before it", () => {
    const shard = new ShardDriver();
    expect(transact(shard, [get("n"), increment("n"), get("n"), increment("n")])).toEqual([null, 1, "1", 2]);
    expect(shard.get("n")).toBe("2");
  });

  it("answers a refused step with its fault and carries out the others", () => {
    const shard = new ShardDriver();
    shard.set("text", "abc");
    const replies = transact(shard, [increment("a"), increment("text"), increment("b")]) as readonly Reply[];
    expect([replies[0], faultOf(replies[1]), replies[2]]).toEqual([1, "not-an-integer", 1]);
  });

  it("does nothing when a key has changed, appeared or gone since its version was read", () => {
    const shard = new ShardDriver();
    shard.set("a", "1");
    const version = versionOf(shard, "a");
    expect(transact(shard, [increment("n")], [{ key: "a", version }])).toEqual([1]);
    expect(transact(shard, [increment("n")], [{ key: "b", version: 0 }])).toEqual([2]);
    shard.set("a", "1");
    shard.set("b", "1");
    expect(transact(shard, [increment("n")], [{ key: "a", version }])).toBeNull();
    expect(transact(shard, [increment("n")], [{ key: "b", version: 0 }])).toBeNull();
    shard.run({ type: "delete", keys: ["a"] });
    expect(transact(shard, [increment("n")], [{ key: "a", version }])).toBeNull();
    expect(shard.get("n")).toBe("2");
  });

  it("takes a key whose time is over at its entry for absent", () => {
    const shard = new ShardDriver();
    shard.set("a", "1", { ttlMs: 100 });
    const version = versionOf(shard, "a");
    shard.nowMs += 100;
    expect(transact(shard, [get("a")], [{ key: "a", version }])).toBeNull();
    expect(transact(shard, [get("a")], [{ key: "a", version: 0 }])).toEqual([null]);
  });

  it("is applied once, and a replica restored from a snapshot knows its replies", () => {
    const shard = new ShardDriver();
    const command = { type: "transaction", steps: [increment("n"), get("n")], conditions: [] } as const;
    const one = { session: shard.session, sequence: 1, lowWater: 1, command };
    expect(shard.entry([one, one])).toEqual([
      [1, "1"],
      [1, "1"],
    ]);
    const machine = restored(drained(shard.machine.beginSnapshot()));
    expect(machine.digest()).toBe(shard.machine.digest());
    expect(machine.apply((machine.appliedIndex + 1) as never, 1_000, [one])).toEqual([[1, "1"]]);
  });

  it("answers scans and random keys alike on replicas that were asked before and that were not", () => {
    const asked = new ShardDriver();
    const other = new ShardDriver();
    const keys = Array.from({ length: 5_000 }, (_, at) => `k${at}`);
    for (const shard of [asked, other])
      shard.entry([
        {
          session: shard.session,
          sequence: 1,
          lowWater: 1,
          command: { type: "set-many", pairs: keys.map((key) => [key, "1"]), onlyIfAllAbsent: false },
        },
      ]);
    const [position] = asked.machine.query({ type: "scan", position: 0, count: 10, pattern: null }, null) as [
      number,
    ];
    asked.machine.query({ type: "random-key", pick: 63 }, null);
    const steps = [
      doing({ type: "append", key: "late", value: "1" }),
      asking({ type: "scan", position, count: 10_000, pattern: "late" }),
      asking({ type: "random-key", pick: 7 }),
    ];
    const command = { type: "transaction", steps, conditions: [] } as const;
    const entries = [asked, other].map((shard) =>
      shard.entry([{ session: shard.session, sequence: 2, lowWater: 1, command }]),
    );
    expect(entries[0]).toEqual(entries[1]);
    expect(asked.machine.digest()).toBe(other.machine.digest());
  });

  it("refuses the last reads when the replies together would be too large to travel", () => {
    const shard = new ShardDriver();
    shard.set("large", "x".repeat(VALUE_BYTES_MAX));
    const replies = transact(shard, [get("large"), get("large"), increment("n")]) as readonly Reply[];
    expect([String(replies[0]).length, faultOf(replies[1]), replies[2]]).toEqual([
      VALUE_BYTES_MAX,
      "value-too-large",
      1,
    ]);
  });

  it.each([
    ["does not run", true, 2],
    ["of an older cluster version still runs", false, 50],
  ])("%s the reads that follow too large a reply", (_, isNewest, hits) => {
    const shard = isNewest ? new ShardDriver().upgrade() : new ShardDriver();
    shard.set("large", "x".repeat(VALUE_BYTES_MAX));
    const range = asking({ type: "get-range", key: "large", first: 1, last: -1 });
    const replies = transact(shard, Array(50).fill(range)) as readonly Reply[];
    expect(replies.slice(1).map(faultOf)).toEqual(Array(49).fill("value-too-large"));
    expect(replies[0]).toHaveLength(VALUE_BYTES_MAX - 1);
    expect(shard.machine.statistics.hits).toBe(hits);
  });

  it("grows by what its steps add, and not at all when none can", () => {
    const { machine } = new ShardDriver();
    const adds = { type: "transaction", steps: [increment("n"), get("a")], conditions: [] } as const;
    const removes = { ...adds, steps: [doing({ type: "delete", keys: ["a"] }), get("a")] };
    expect([machine.mayGrow(adds), machine.mayGrow(removes)]).toEqual([true, false]);
    expect(machine.growthOf(adds)).toEqual(machine.growthOf({ type: "increment", key: "n", by: 1 }));
  });
});

it("a transaction names the keys and values of its conditions and steps", () => {
  const named: string[] = [];
  const payload = { key: (key: string) => named.push(key), value: (value: string) => named.push(value) };
  const steps = [doing(setCommand("a", "1")), get("b")];
  const command = { type: "transaction", steps, conditions: [{ key: "c", version: 1 }] } as const;
  logOpSpec(command).carry(command, payload, SHARD_COMMANDS);
  expect(named).toEqual(["c", "a", "1", "b"]);
});

import fc from "fast-check";
import { expect, test } from "vitest";
import { planReplicas, planWithinLimits } from "../../src/placement/plan.ts";
import { NO_USAGE } from "../../src/placement/usage.ts";
import { idOf } from "../cluster/example-map.ts";
import { amount } from "../support/amount.ts";

const EQUAL_SHARDS = Array(16).fill(10);

/** Starts with the first `founders` of `machines`, and plans until nothing moves. */
function settle(machines, founders: number, shardBytes: number[] = EQUAL_SHARDS) {
  const members = machines.map(({ zone = "", state = "alive", weight = 1 }, at) => ({
    id: idOf(at + 1),
    zone,
    state,
    weight,
  }));
  const capacityOf = ({ bytes, fatalBytes = Infinity }) => ({
    limit: { bytes, entries: Infinity, heapBytes: Infinity },
    reserved: NO_USAGE,
    fatalBytes,
  });
  const sizes = {
    shards: shardBytes.map((bytes) => ({ ...NO_USAGE, bytes })),
    machines: new Map(members.map(({ id }, at) => [id, capacityOf(machines[at])])),
  };
  const input = { shards: shardBytes.length, replicationFactor: 3 };
  const bytesIn = (rows) =>
    members.map(({ id }) =>
      shardBytes.reduce((sum, bytes, shard) => sum + (rows[shard].includes(id) ? bytes : 0), 0),
    );
  let current = planReplicas({
    ...input,
    members: members.slice(0, founders).map((member) => ({ ...member, state: "alive" })),
    current: [],
  });
  const before = bytesIn(current);
  // One shard at a time, as when moves are throttled.
  for (let moves = 0; moves < 200; moves++) {
    const { rows, unmet } = planWithinLimits({ ...input, members, current, sizes });
    const next = rows.findIndex((row, shard) => `${row.toSorted()}` !== `${current[shard].toSorted()}`);
    if (next < 0) return { before, held: bytesIn(rows), unmet };
    current = current.with(next, rows[next]);
  }
  throw new Error("the placement does not settle");
}

const sized = (...limits: number[]) => limits.map((bytes) => ({ bytes }));

test("moves for balance and zones settle, keep all copies and fill no machine beyond its limit", () => {
  const machine = fc.record({
    bytes: fc.integer({ min: 10, max: 400 }),
    zone: fc.constantFrom("a", "b", "c"),
  });
  const shards = fc.array(fc.nat(40), { minLength: 4, maxLength: 16 });
  fc.assert(
    fc.property(fc.array(machine, { minLength: 4, maxLength: 8 }), shards, (machines, shardBytes) => {
      const { before, held, unmet } = settle(machines, 3, shardBytes);
      expect(unmet.copies).toBe(0);
      for (const [at, { bytes }] of machines.entries())
        expect(held[at]).toBeLessThanOrEqual(Math.max(bytes, before[at]));
    }),
    { numRuns: amount(60, 3_000), endOnFailure: true },
  );
});

test("unequal machines fill in proportion, unless their weights differ", () => {
  expect(settle(sized(400, 400, 400, 200, 200), 3).held).toEqual([120, 120, 120, 60, 60]);
  const weighted = sized(400, 400, 400, 200, 200).map((machine, at) => ({
    ...machine,
    weight: at < 2 ? 1 : 2,
  }));
  expect(settle(weighted, 3).held).toEqual([60, 60, 120, 120, 120]);
});

test("the first machine of a zone takes what fits", () => {
  const machines = ["a", "a", "b", "b", "c"].map((zone) => ({ zone, bytes: 125 }));
  const { held, unmet } = settle(machines, 4);
  expect([held[4], unmet.zones]).toEqual([110, 5]);
});

test("a small machine gets no third copy that does not fit, also after a failure", () => {
  expect(settle(sized(200, 200, 50), 2)).toMatchObject({ held: [160, 160, 40], unmet: { copies: 12 } });
  expect(settle([{ bytes: 200, state: "dead" }, ...sized(200, 200, 50)], 3).held[3]).toBe(40);
});

test("a full cache is repaired, but not beyond the memory of a process", () => {
  const dead = { bytes: 120, state: "dead" };
  expect(settle([dead, ...sized(120, 120, 120)], 4).held).toEqual([0, 160, 160, 160]);
  const bounded = Array(3).fill({ bytes: 130, fatalBytes: 130 });
  expect(settle([dead, ...bounded], 4).held.slice(1)).toEqual([130, 130, 130]);
});

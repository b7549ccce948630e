import * as fc from "fast-check";
import { expect, test } from "vitest";
import { planReplicas, planWithinLimits } from "../../../src/fleet/placement/plan.ts";
import { NO_USAGE } from "../../../src/fleet/placement/usage.ts";
import { amount } from "../../support/amount.ts";
import { idOf } from "../cluster/example-map.ts";

const EQUAL_SHARDS = Array(16).fill(10);

/** Starts with the first `founders` of `machines`, or with these machines for each shard, and plans until nothing moves. */
function settle(
  machines,
  founders: number | number[][],
  shardBytes: number[] = EQUAL_SHARDS,
  isCache = false,
) {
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
    evicts: true,
  });
  const sizes = {
    isCache,
    shards: shardBytes.map((bytes) => ({ ...NO_USAGE, bytes })),
    machines: new Map(members.map(({ id }, at) => [id, capacityOf(machines[at])])),
  };
  const input = { shards: shardBytes.length, replicationFactor: 3 };
  const bytesIn = (rows) =>
    members.map(({ id }) =>
      shardBytes.reduce((sum, bytes, shard) => sum + (rows[shard].includes(id) ? bytes : 0), 0),
    );
  let current = Array.isArray(founders)
    ? founders.map((row) => row.map((at) => members[at].id))
    : planReplicas({
        ...input,
        members: members.slice(0, founders).map((member) => ({ ...member, state: "alive" })),
        current: [],
      });
  const before = bytesIn(current);
  let peak = before;
  // One shard at a time, as when moves are throttled. A move waits for room, unless the plan says that there will be none.
  for (let moves = 0; moves < 200; moves++) {
    const { rows, unmet, overfilling } = planWithinLimits({ ...input, members, current, sizes });
    const moving = [...rows.keys()].filter(
      (shard) => `${rows[shard].toSorted()}` !== `${current[shard].toSorted()}`,
    );
    const held = bytesIn(current);
    if (moving.length === 0) return { before, held, peak, unmet, rows };
    const fits = (shard) =>
      bytesIn(current.with(shard, rows[shard])).every(
        (bytes, at) => bytes <= Math.max(held[at], machines[at].bytes),
      );
    const next = moving.find((shard) => overfilling.has(shard) || fits(shard));
    if (next === undefined) throw new Error("all moves wait for room");
    current = current.with(next, rows[next]);
    peak = bytesIn(current).map((bytes, at) => Math.max(bytes, peak[at]));
  }
  throw new Error("the placement does not settle");
}

const sized = (...limits: number[]) => limits.map((bytes) => ({ bytes }));

test("moves for balance and zones settle, keep all copies and fill no machine beyond its limit", async () => {
  const machine = fc.record({
    bytes: fc.integer({ min: 10, max: 400 }),
    zone: fc.constantFrom("a", "b", "c"),
  });
  const shards = fc.array(fc.oneof(fc.nat(40), fc.nat(5), fc.nat(150)), { minLength: 4, maxLength: 16 });
  await fc.assert(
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
  expect(settle([dead, ...sized(120, 120, 120)], 4, EQUAL_SHARDS, true).held).toEqual([0, 160, 160, 160]);
  const bounded = Array(3).fill({ bytes: 130, fatalBytes: 130 });
  expect(settle([dead, ...bounded], 4, EQUAL_SHARDS, true).held.slice(1)).toEqual([130, 130, 130]);
});

test.each(["dead", "draining"])(
  "a small machine makes room for the copies of a %s one that a large machine cannot take",
  (state) => {
    const rows = [
      [0, 1, 2],
      [0, 1, 2],
      [2, 3, 4],
      [2, 3, 4],
      [0, 3, 4],
    ];
    const { held, peak, unmet } = settle(
      [{ bytes: 100, state }, ...sized(1_000, 40, 36, 36)],
      rows,
      Array(5).fill(10),
    );
    expect([held[0], held[1], unmet.copies]).toEqual([0, 50, 0]);
    expect(Math.max(peak[3], peak[4])).toBeLessThanOrEqual(36);
  },
);

test("repairs settle, and overfill no machine while a machine with ample room lacks one of its shards", async () => {
  const limits = fc.array(fc.integer({ min: 60, max: 160 }), { minLength: 3, maxLength: 5 });
  const shards = fc.array(fc.integer({ min: 1, max: 30 }), { minLength: 6, maxLength: 16 });
  await fc.assert(
    fc.property(limits, shards, (small, shardBytes) => {
      const machines = [{ bytes: 100, state: "draining" }, ...sized(10_000, ...small)];
      const { held, rows } = settle(machines, machines.length, shardBytes);
      const overfilled = held.flatMap((bytes, at) => (bytes > machines[at].bytes ? idOf(at + 1) : []));
      expect(
        rows.filter((row) => !row.includes(idOf(2)) && row.some((id) => overfilled.includes(id))),
      ).toEqual([]);
    }),
    {
      numRuns: amount(40, 2_000),
      examples: [
        [
          [124, 67, 153, 99],
          [4, 18, 13, 18, 25, 30, 28, 26, 13, 15, 25, 11, 21],
        ],
      ],
      endOnFailure: true,
    },
  );
});

test("large shards that share machines are spread, unless they are small against the limits", () => {
  const rows = [...Array(8).keys()].map((shard) => (shard < 4 ? [0, 1, 2] : [3, 4, 5]));
  const shardBytes = [100, 100, 5, 5, 5, 5, 5, 5];
  expect(Math.max(...settle(sized(...Array(6).fill(300)), rows, shardBytes).held)).toBeLessThanOrEqual(120);
  const { before, held } = settle(sized(...Array(6).fill(30_000)), rows, shardBytes);
  expect(held).toEqual(before);
});

test("a machine that stays full while others have room is reported, and an evenly full cache is not", () => {
  expect(settle(sized(400, 400, 160), 3).unmet.limits).toBe(1);
  expect(settle(sized(160, 160, 160), 3).unmet.limits).toBe(0);
});

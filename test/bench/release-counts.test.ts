import { expect, it } from "vitest";
import { compareCounts } from "./release-counts.ts";

/** Compares SET, whose counts in successive starts are `starts`, and GET, which is equal in both builds. */
async function compared(other, ...starts) {
  const counted = [];
  const results = await compareCounts(["SET", "GET"], async (operations) => {
    const ours = starts[counted.length % starts.length];
    counted.push(operations.join());
    const build = (set) => new Map(operations.map((name) => [name, name === "SET" ? set : { calls: 9 }]));
    return { ours: build(ours), peer: build(other) };
  });
  return { verdicts: results.map(({ verdict }) => verdict), counted };
}

it.each([
  ["calls", 100, 30, "ok"],
  ["calls", 100, 105, "ok"],
  ["calls", 100, 106, "ROSE"],
  ["calls", 100, 0, "NOT COUNTED"],
  ["copies", 8, 9, "ROSE"],
  ["copies", 8, Number.NaN, "NOT COUNTED"],
  ["messages", 6, 6.4, "ok"],
  ["messages", 6, 7, "ROSE"],
  ["messages", 2, 0, "ok"],
  ["log entries", 0, 0.1, "ok"],
  ["log entries", 0, 1, "ROSE"],
])("%s that go from %d to %d are %s", async (measure, other, ours, verdict) => {
  expect((await compared({ [measure]: other }, { [measure]: ours })).verdicts).toEqual([verdict, "ok"]);
});

it.each([
  { calls: [100], verdict: "ok", counted: ["SET,GET"] },
  { calls: [120, 100, 100], verdict: "ok", counted: ["SET,GET", "SET", "SET"] },
  { calls: [120, 100, 120], verdict: "ROSE", counted: ["SET,GET", "SET", "SET"] },
])("a count fails only if most starts of its nodes say so: $calls", async ({ calls, verdict, counted }) => {
  const starts = calls.map((each) => ({ calls: each }));
  expect(await compared({ calls: 100 }, ...starts)).toEqual({ verdicts: [verdict, "ok"], counted });
});

import { expect, test } from "vitest";
import { plotSvg } from "../plots/plot.ts";
import { faultsOf, plotOf, tableOf } from "./report.ts";

function row(rates, more = {}) {
  const results = rates.map((rate, at) => ({ factor: [1, 3, 10][at], rate, errors: {} }));
  const calm = {
    failedShare: 0,
    longestMs: 80,
    recoverySeconds: 0.2,
    killed: 0,
    declaredDead: 0,
    newTerms: 0,
  };
  return { workload: "scripts", via: "redis", shards: 1, peakMib: 300, results, ...calm, ...more };
}

test("a row passes if ten times the load keeps 0.6 of its best rate", () => {
  expect(faultsOf(row([80, 100, 60]))).toEqual([]);
  expect(faultsOf(row([80, 100, 59]))).toEqual(["only 0.59 of the best rate succeeded"]);
  expect(faultsOf(row([0, 0, 0]))).toHaveLength(1);
});

test.for([{ killed: 1 }, { declaredDead: 1 }, { failedShare: 0.02 }, { recoverySeconds: Infinity }])(
  "a row fails with %o",
  (fault) => expect(faultsOf(row([100, 100, 100], fault))).toHaveLength(1),
);

test("the plot shows the mean of an interface and the lowest row", () => {
  const rows = [row([100, 100, 100]), row([10, 10, 5])];
  const plot = plotOf(rows);
  expect(plot.panels[0].lines.map(({ name, points }) => [name, points[2].value])).toEqual([
    ["Redis", 0.75],
    ["lowest row", 0.5],
  ]);
  expect(plotSvg(plot)).toContain("10 x");
  expect(tableOf(rows)).toContain("scripts, Redis");
});

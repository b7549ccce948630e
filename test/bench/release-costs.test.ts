import { expect, it } from "vitest";
import { compareCosts, compareMean, compareOverStarts, EXEMPT_ROWS } from "./release-costs.ts";
import { RELEASE_ROWS } from "./rows.ts";

const measured = (perSecond, cores, loadCores = 0) => ({ perSecond, serverCores: [cores, cores], loadCores });
const peer = measured(1_000, 0.5);

it("a build that gets less of the machine is not slower", () => {
  const pairs = [{ ours: measured(500, 0.25), peer }];
  expect(compareCosts({ type: "resp" }, pairs)).toEqual({
    oursUs: 1_000,
    otherUs: 1_000,
    ratio: 1,
    isSlower: false,
  });
});

it("a build is slower only if most pairs say so", () => {
  const [equal, slow] = [1_000, 750].map((perSecond) => ({ ours: measured(perSecond, 0.5), peer }));
  expect(compareCosts({ type: "resp" }, [equal, slow, equal]).isSlower).toBe(false);
  expect(compareCosts({ type: "resp" }, [slow, equal, slow]).isSlower).toBe(true);
});

it.each([
  { rates: [1_000], isSlower: false },
  { rates: [750, 1_000, 1_000], isSlower: false },
  { rates: [750, 1_000, 750], isSlower: true },
])("a row is slower only if most starts of its processes say so: $rates", async ({ rates, isSlower }) => {
  const restarts = [];
  const result = await compareOverStarts({ type: "resp" }, 0.85, async (isRestart) => {
    const ours = measured(rates[restarts.length], 0.5);
    restarts.push(isRestart);
    return Array(5).fill({ ours, peer });
  });
  expect(result.isSlower).toBe(isSlower);
  expect(restarts).toEqual(rates.map((_, at) => at > 0));
});

it("an exempt row exists, and still fails below its own floor", () => {
  for (const [name, floor] of EXEMPT_ROWS) {
    const { work } = RELEASE_ROWS[name];
    const isSlowerAt = (ratio) =>
      compareCosts(work, [{ ours: measured(1_000 * ratio, 0.5), peer }], floor).isSlower;
    expect([isSlowerAt(1.1 * floor), isSlowerAt(0.9 * floor)]).toEqual([false, true]);
  }
});

it("the load counts only if it runs Crema's code", () => {
  const pairs = [{ ours: measured(1_000, 0.5, 1), peer }];
  const works = [
    { type: "embedded" },
    { type: "library", library: "crema" },
    { type: "library", library: "http" },
  ];
  expect(works.map((work) => compareCosts(work, pairs).ratio)).toEqual([0.5, 0.5, 1]);
});

it("small losses in most rows fail the run", () => {
  expect(compareMean([0.9, 0.9, 1]).isSlower).toBe(true);
  expect(compareMean([0.87, 1.1, 1]).isSlower).toBe(false);
});

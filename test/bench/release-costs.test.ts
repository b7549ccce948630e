import { expect, it } from "vitest";
import { compareCosts } from "./release-costs.ts";

const measured = (perSecond, cores, loadCores = 0) => ({ perSecond, serverCores: [cores, cores], loadCores });
const peer = measured(1_000, 0.5);

it("a build that gets less of the machine is not slower", () => {
  const pairs = [{ ours: measured(500, 0.25), peer }];
  expect(compareCosts({ type: "resp" }, pairs)).toEqual({
    oursUs: 1_000,
    otherUs: 1_000,
    ratio: 1,
  });
});

it("a build is slower only if most pairs say so", () => {
  const [equal, slow] = [1_000, 750].map((perSecond) => ({ ours: measured(perSecond, 0.5), peer }));
  expect(compareCosts({ type: "resp" }, [equal, slow, equal]).ratio).toBe(1);
  expect(compareCosts({ type: "resp" }, [slow, equal, slow]).ratio).toBeCloseTo(0.75);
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

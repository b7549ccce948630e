import { expect, it } from "vitest";
import { barsSvg } from "./bars.ts";
import { elementsOf } from "./well-formed.ts";

it("draws bars in proportion to their values, in the colour of their series", () => {
  const svg = barsSvg("a < b", [
    { group: "one", series: "P=1", value: 0.25 },
    { group: "one", series: "P=16", value: 0.5 },
    { group: "two", series: "P=1", value: 1 },
  ]);
  expect(() => elementsOf(svg)).not.toThrow();
  const bars = [...svg.matchAll(/class="dot-(\d)" x="120" y="\d+" width="(\d+)"/g)];
  expect(bars.map(([, color, width]) => `${color} ${width}`)).toEqual(["0 144", "1 288", "0 576"]);
});

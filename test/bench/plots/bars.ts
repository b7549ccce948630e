/** Ratios as groups of horizontal bars, in SVG. */
import { linearAxis } from "./axis.ts";
import { GEOMETRY, pageSvg, text } from "./plot.ts";

export interface Bar {
  readonly group: string;
  readonly series: string;
  readonly value: number;
}

const LEFT = 120;
const BAR_HEIGHT = 14;
const GROUP_GAP = 10;
const LEGEND_WIDTH = 140;

/** The axis reaches 1 at least. */
export function barsSvg(title: string, bars: readonly Bar[]): string {
  const { width, right, top } = GEOMETRY;
  const groups = [...new Set(bars.map(({ group }) => group))];
  const series = [...new Set(bars.map((bar) => bar.series))];
  const axis = linearAxis([1, ...bars.map(({ value }) => value)]);
  const xOf = (value: number): number => Math.round(LEFT + (width - LEFT - right) * axis.place(value));
  const yOf = (group: number): number => top + group * (series.length * BAR_HEIGHT + GROUP_GAP);
  const bottom = yOf(groups.length);
  const box = (color: number, x: number, y: number, length: number): string =>
    `<rect class="dot-${color}" x="${x}" y="${y}" width="${length}" height="${BAR_HEIGHT - 2}"/>`;
  return pageSvg(title, bottom + 28, [
    ...axis.ticks.flatMap((tick) => [
      `<path class="grid" d="M${xOf(tick)} ${top}V${bottom}"/>`,
      text("size", xOf(tick), bottom + 16, "middle", tick.toFixed(2)),
    ]),
    ...series.flatMap((name, at) => {
      const x = width - right - (series.length - at) * LEGEND_WIDTH;
      return [box(at, x, top - 20, 20), text("name", x + 28, top - 10, "start", name)];
    }),
    ...groups.map((name, at) => text("label", LEFT - 8, (yOf(at) + yOf(at + 1)) / 2 - 2, "end", name)),
    ...bars.flatMap((bar) => {
      const at = series.indexOf(bar.series);
      const y = yOf(groups.indexOf(bar.group)) + at * BAR_HEIGHT;
      const end = xOf(bar.value);
      return [box(at, LEFT, y, end - LEFT), text("value", end + 6, y + 10, "start", bar.value.toFixed(2))];
    }),
  ]);
}

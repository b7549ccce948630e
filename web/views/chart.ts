/**
 * Curves over the last hour, with a value axis and a time axis.
 */
import type { Series } from "../../src/servers/http/history-answer.ts";
import { type ElementData, html, svg } from "../dom/element.ts";
import { axisTop } from "../scale.ts";
import { bytes } from "./numbers.ts";

export interface Curve {
  readonly meaning: string;
  readonly values: Series;
}

export interface ChartParts {
  readonly title: string;
  readonly unit: (value: number) => string;
  readonly curves: readonly Curve[];
  /** Between two values. */
  readonly stepMs: number;
  /** The time of the last value. */
  readonly untilMs: number;
  /** Of the scale. Default: a round number above the highest value. */
  readonly top?: number;
}

const [WIDTH, HEIGHT] = [360, 100];
/** A young node has little to show. */
const MINUTES_SHOWN = [4, 16, 60];

export function chart({ title, unit, curves, stepMs, untilMs, top }: ChartParts): ElementData {
  const measured = curves.flatMap(({ values }) => values.filter((value) => value !== null));
  const highest = Math.max(0, ...measured);
  const lastedMinutes = ((curves[0]?.values.length ?? 0) * stepMs) / 60_000;
  const minutes = MINUTES_SHOWN.find((each) => lastedMinutes <= each) ?? 60;
  const step = (WIDTH * stepMs) / (minutes * 60_000);
  const scale = top ?? axisTop(highest, unit === bytes);
  const timeAt = (part: number) =>
    new Date((untilMs || Date.now()) - (1 - part) * minutes * 60_000).toTimeString().slice(0, 5);
  const told = curves.map(({ meaning, values }) => {
    const last = values.at(-1) ?? null;
    return `${meaning} ${last === null ? "–" : unit(last)}`;
  });
  return html(
    "figure",
    { key: title },
    html(
      "figcaption",
      {},
      html("strong", {}, title),
      html("span", {}, measured.length === 0 ? "no data" : `max ${unit(highest)}`),
    ),
    html(
      "div",
      { class: "value-axis", "aria-hidden": "true" },
      [1, 0.5, 0].map((part) => html("span", {}, unit(scale * part))),
    ),
    svg(
      "svg",
      {
        viewBox: `0 0 ${WIDTH} ${HEIGHT}`,
        preserveAspectRatio: "none",
        role: "img",
        "aria-label": `${title}, now: ${told.join(", ")}`,
      },
      [0.25, 0.5, 0.75].map((part) =>
        svg("line", { class: "grid", x1: WIDTH * part, x2: WIDTH * part, y1: 0, y2: HEIGHT }),
      ),
      [0, HEIGHT / 2].map((y) => svg("line", { class: "grid", x1: 0, x2: WIDTH, y1: y, y2: y })),
      curves.map(({ values }, at) =>
        svg("path", { class: `curve curve-${at}`, d: path(values, step, scale) }),
      ),
    ),
    html(
      "div",
      { class: "axis", "aria-hidden": "true" },
      [0, 0.5, 1].map((part) => html("span", {}, timeAt(part))),
    ),
    html(
      "ul",
      { class: "key" },
      told.map((text, at) => html("li", { class: `key-${at}` }, text)),
    ),
  );
}

/** A gap where there was nothing to measure; a value between two gaps is a short line. */
function path(values: Series, step: number, scale: number): string {
  let drawn = "";
  for (const [at, value] of values.entries()) {
    if (value === null) continue;
    const x = WIDTH - (values.length - 1 - at) * step;
    const y = HEIGHT * (1 - value / scale);
    const isFirst = (values[at - 1] ?? null) === null;
    drawn += isFirst
      ? `M${Math.max(0, x - step).toFixed(1)} ${y.toFixed(1)}H${x.toFixed(1)}`
      : `L${x.toFixed(1)} ${y.toFixed(1)}`;
  }
  return drawn;
}

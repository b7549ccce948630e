/**
 * Curves over the last hour, now at the right edge.
 */
import type { Series } from "../../src/http/history-answer.ts";
import { type ElementData, html, svg } from "../dom/element.ts";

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
  /** Of the scale. Default: the highest value. */
  readonly top?: number;
}

const [WIDTH, HEIGHT] = [360, 100];
/** A young node has little to show. */
const MINUTES_SHOWN = [5, 15, 60];

export function chart({ title, unit, curves, stepMs, top }: ChartParts): ElementData {
  const measured = curves.flatMap(({ values }) => values.filter((value) => value !== null));
  const highest = Math.max(0, ...measured);
  const lastedMinutes = ((curves[0]?.values.length ?? 0) * stepMs) / 60_000;
  const minutes = MINUTES_SHOWN.find((each) => lastedMinutes <= each) ?? 60;
  const step = (WIDTH * stepMs) / (minutes * 60_000);
  const scale = top ?? (highest || 1);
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
      curves.map(({ values }, at) =>
        svg("path", { class: `curve curve-${at}`, d: path(values, step, scale) }),
      ),
    ),
    html(
      "div",
      { class: "axis", "aria-hidden": "true" },
      html("span", {}, `${minutes} min ago`),
      html("span", {}, "now"),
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
    const y = HEIGHT - 2 - (value / scale) * (HEIGHT - 6);
    const isFirst = (values[at - 1] ?? null) === null;
    drawn += isFirst
      ? `M${(x - step).toFixed(1)} ${y.toFixed(1)}H${x.toFixed(1)}`
      : `L${x.toFixed(1)} ${y.toFixed(1)}`;
  }
  return drawn;
}

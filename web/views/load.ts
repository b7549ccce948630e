/**
 * The last hour of the whole fleet or of one machine, and the slowest commands.
 */
import type { HistoryAnswer, HistorySeries } from "../../src/servers/http/history-answer.ts";
import { type Content, html } from "../dom/element.ts";
import type { Picture } from "../picture.ts";
import { namesIn } from "../remembered.ts";
import { showLoadOf } from "../watching.ts";
import { type Curve, chart } from "./chart.ts";
import { bytes, milliseconds, plain, share } from "./numbers.ts";
import { table } from "./table.ts";

interface ChartPlan {
  readonly title: string;
  readonly unit: (value: number) => string;
  readonly curves: readonly (readonly [keyof HistorySeries, string])[];
  /** Of the scale, where it is not the highest value. */
  readonly top?: number;
}

const CHARTS: readonly ChartPlan[] = [
  {
    title: "Requests per second",
    unit: plain,
    curves: [
      ["reads", "reads"],
      ["writes", "writes"],
    ],
  },
  {
    title: "Redis command latency",
    unit: milliseconds,
    curves: [
      ["latencyP99Ms", "p99"],
      ["latencyMedianMs", "median"],
    ],
  },
  {
    title: "Memory",
    unit: bytes,
    curves: [
      ["processBytes", "processes"],
      ["dataBytes", "data"],
    ],
  },
  { title: "Hit rate", unit: share, curves: [["hitRatio", "found"]], top: 1 },
  {
    title: "Evicted keys per second",
    unit: plain,
    curves: [["evictions", "evicted, counted on each replica"]],
  },
  {
    title: "Failed requests per second",
    unit: plain,
    curves: [
      ["failures", "failed"],
      ["refusedWrites", "refused: full"],
    ],
  },
  {
    title: "Disk in use",
    unit: share,
    curves: [["diskUsedShare", "fullest node"]],
    top: 1,
  },
  { title: "Disk writes per second", unit: bytes, curves: [["diskBytes", "written"]] },
  { title: "Disk write latency", unit: milliseconds, curves: [["diskSyncMs", "average"]] },
];
/** Without a data directory there is nothing to show. */
const OF_DISKS: readonly string[] = [
  "diskUsedShare",
  "diskBytes",
  "diskSyncMs",
] satisfies readonly (keyof HistorySeries)[];

/** The last ten seconds of the whole cluster in one line. */
export function clusterLoad({ fleet, status }: Picture): Content {
  if (fleet === null || status === null) return null;
  const figure = (title: string, name: keyof HistorySeries, unit: (value: number) => string): Content => {
    const value = fleet.series[name].at(-1) ?? null;
    return html(
      "div",
      {},
      html("dt", {}, title),
      html("dd", { class: "total" }, value === null ? "–" : unit(value)),
    );
  };
  return html(
    "section",
    { key: "cluster-load", "aria-label": "Load of the whole cluster" },
    html(
      "dl",
      { class: "totals" },
      figure("Reads/s", "reads", plain),
      figure("Writes/s", "writes", plain),
      figure("Failed/s", "failures", plain),
      figure("p99 latency", "latencyP99Ms", milliseconds),
      figure("Hit rate", "hitRatio", share),
      figure("Data, all replicas", "dataBytes", bytes),
    ),
    fleet.silent.length > 0 &&
      html("p", { class: "quiet" }, `No metrics from: ${fleet.silent.map(namesIn(status).of).join(", ")}`),
  );
}

export function loadView(picture: Picture): Content {
  const { fleet, loadOf, load, status } = picture;
  if (fleet === null || status === null)
    return html("p", { key: "load" }, "No metrics have been reported yet.");
  const shown = loadOf === null ? fleet : load;
  const names = namesIn(status);
  const hasDisks = fleet.series.diskUsedShare.some((used) => used !== null);
  return [
    html(
      "section",
      { key: "load", "aria-labelledby": "load" },
      html("h2", { id: "load" }, `Last hour: ${loadOf === null ? "whole cluster" : names.of(loadOf)}`),
      html(
        "p",
        { class: "actions" },
        html("label", { for: "load-of" }, "Show"),
        html(
          "select",
          { id: "load-of", onchange: choose },
          html("option", { value: "", selected: loadOf === null }, "whole cluster"),
          status.members.map(({ nodeId }) =>
            html("option", { key: nodeId, value: nodeId, selected: nodeId === loadOf }, names.of(nodeId)),
          ),
        ),
        fleet.silent.length > 0 &&
          html("span", { class: "quiet" }, `No metrics from: ${fleet.silent.map(names.of).join(", ")}`),
      ),
      shown === null
        ? html("p", {}, "This machine has not reported metrics yet.")
        : html(
            "div",
            { class: "charts" },
            CHARTS.filter(({ curves }) => hasDisks || !curves.some(([name]) => OF_DISKS.includes(name))).map(
              (plan) => planned(plan, shown),
            ),
          ),
    ),
    machineLoads(fleet, names.of),
    shown !== null && slowest(shown, names.of),
  ];
}

function choose({ target }: Event): void {
  if (target instanceof HTMLSelectElement) showLoadOf(target.value === "" ? null : target.value);
}

function planned(
  { title, unit, curves, top }: ChartPlan,
  { series, stepMs, untilMs }: HistoryAnswer,
): Content {
  const drawn = curves.map(([name, meaning]): Curve => ({ meaning, values: series[name] }));
  return chart({ title, unit, curves: drawn, stepMs, untilMs, ...(top === undefined ? {} : { top }) });
}

function machineLoads({ machines }: HistoryAnswer, nameOf: (nodeId: string) => string): Content {
  const orNothing = (value: number | null, unit: (value: number) => string) =>
    value === null ? "–" : unit(value);
  return html(
    "section",
    { key: "machine-loads", class: "figures", "aria-labelledby": "machine-loads" },
    html("h2", { id: "machine-loads" }, "Load per machine, last ten seconds"),
    table(
      "Busiest first",
      ["Machine", "Requests/s", "p99 latency", "Memory", "Limit used", "Hit rate"],
      machines.map(({ nodeId, requests, latencyP99Ms, processBytes, usedShare, hitRatio }) => [
        html("button", { class: "link", onclick: () => showLoadOf(nodeId) }, nameOf(nodeId)),
        plain(requests),
        orNothing(latencyP99Ms, milliseconds),
        bytes(processBytes),
        share(usedShare),
        orNothing(hitRatio, share),
      ]),
    ),
  );
}

function slowest({ commands, slow }: HistoryAnswer, nameOf: (nodeId: string) => string): Content {
  return html(
    "section",
    { key: "slowest", class: "figures", "aria-labelledby": "slowest" },
    html("h2", { id: "slowest" }, "Slowest commands"),
    table(
      "Average since the machines started",
      ["Command", "Mean", "Calls"],
      commands.map(({ command, meanMs, calls }) => [command, milliseconds(meanMs), plain(calls)]),
    ),
    table(
      "From recent slow requests",
      ["Command", "Took", "At", "Machine", "Client"],
      slow.map(({ command, tookMs, time, nodeId, address }) => [
        command,
        milliseconds(tookMs),
        new Date(time).toTimeString().slice(0, 8),
        nameOf(nodeId),
        address,
      ]),
    ),
  );
}

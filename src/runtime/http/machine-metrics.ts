/** One `/metrics` page for all workers of a machine. Each series gets the label `worker`, so that a restart resets only its own counters. */
import type { OtherWorkers, WorkerAnswers } from "../../requests/contracts/other-workers.ts";
import { metricHeader } from "./resp-metrics-text.ts";

export function machineMetricsText(pages: WorkerAnswers<string>): string {
  /** By metric name: its header, and the series of all workers, which the format wants in one block. */
  const metrics = new Map<string, { readonly header: Set<string>; readonly series: string[] }>();
  for (const [worker, page] of pages) {
    let metric = { header: new Set<string>(), series: [] as string[] };
    for (const line of page.split("\n")) {
      const [, name] = /^# (?:HELP|TYPE) (\S+)/.exec(line) ?? [];
      if (name !== undefined) {
        metric = metrics.get(name) ?? { header: new Set(), series: [] };
        metrics.set(name, metric);
        metric.header.add(line);
      } else if (line !== "") {
        metric.series.push(line.replace(/[{ ]/, (next) => `{worker="${worker}"${next === "{" ? "," : "} "}`));
      }
    }
  }
  return [...metrics.values()].flatMap(({ header, series }) => [...header, ...series, ""]).join("\n");
}

export function workerCountsText({ wanted, running }: OtherWorkers["counts"], prefix: string): string {
  return [
    ...metricHeader(prefix, "workers", "gauge"),
    `${prefix}workers ${wanted}`,
    ...metricHeader(prefix, "workers_serving", "gauge"),
    `${prefix}workers_serving ${running}`,
    "",
  ].join("\n");
}

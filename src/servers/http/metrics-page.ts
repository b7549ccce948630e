/**
 * `/metrics` in Prometheus' text form: what the process, the node, the Redis door and this door count. Figures of the process
 * are only gathered from the first question on: a node that nobody watches neither loads the library for them nor measures its
 * event loop a hundred times a second.
 */

import { LatencyBuckets } from "../../requests/traffic/latency-buckets.ts";
import { ENTRANCES, type RequestMeter } from "../../requests/traffic/request-meter.ts";
import type { AdminApi } from "../admin/admin-api.ts";
import type { OtherWorkers, WorkerAnswers } from "../admin/other-workers.ts";
import type { LoginCounters } from "../redis/client-logins.ts";
import type { RespStats } from "../redis/resp-stats.ts";
import type { NodeMetrics } from "./node-metrics.ts";
import { problemMetricsText } from "./problem-metrics.ts";
import { latencyLines, metricHeader, respMetricsText } from "./resp-metrics-text.ts";

const PREFIX = "crema_";

/** Gathers all metrics of one node when somebody asks. */
export class MetricsPage {
  readonly contentType = "text/plain; version=0.0.4; charset=utf-8";
  readonly #admin: AdminApi;
  readonly #meter: RequestMeter;
  readonly #resp: RespStats | null;
  readonly #logins: LoginCounters | null;
  readonly #workers: OtherWorkers | null;
  /** By labels. */
  readonly #httpDurations = new Map<string, LatencyBuckets>();
  #httpStrangers = 0;
  #node: Promise<NodeMetrics> | null = null;

  /** `resp` is null when the Redis door is closed. */
  constructor(
    admin: AdminApi,
    meter: RequestMeter,
    resp: RespStats | null,
    logins: LoginCounters | null = null,
    workers: OtherWorkers | null = null,
  ) {
    this.#workers = workers;
    workers?.handle("metrics", () => this.#ownText());
    this.#logins = logins;
    this.#admin = admin;
    this.#meter = meter;
    this.#resp = resp;
  }

  /** Counts one answered HTTP request; `route` is the pattern, never the path: paths have no end. */
  httpAnswered(route: string, method: string, status: number, seconds: number): void {
    const labels = `route="${route}",method="${method}",status="${status}"`;
    let durations = this.#httpDurations.get(labels);
    if (durations === undefined) {
      durations = new LatencyBuckets();
      this.#httpDurations.set(labels, durations);
    }
    durations.observe(seconds * 1_000);
  }

  /** Counts one wrong password. */
  httpStranger(): void {
    this.#httpStrangers++;
  }

  async text(): Promise<string> {
    const workers = this.#workers;
    const problems = problemMetricsText(await this.#admin.clusterProblems(), this.#admin.members(), PREFIX);
    const page =
      workers === null
        ? await this.#ownText()
        : machineMetricsText(await workers.ask("metrics", null, "all"));
    return `${page}\n${problems}\n${workerCountsText(workers?.counts ?? { wanted: 1, running: 1 }, PREFIX)}`;
  }

  async #ownText(): Promise<string> {
    this.#node ??= import("./node-metrics.ts").then(({ openNodeMetrics }) => openNodeMetrics(PREFIX));
    const node = await this.#node;
    const own = `${await node.text(this.#admin.metrics())}\n${this.#durationsText()}\n${this.#httpText()}`;
    return this.#resp === null ? own : `${own}\n${respMetricsText(this.#resp, PREFIX)}`;
  }

  #durationsText(): string {
    const name = `${PREFIX}request_duration_seconds`;
    return [
      ...metricHeader(PREFIX, "request_duration_seconds", "histogram"),
      ...ENTRANCES.flatMap((via) => [
        ...latencyLines(name, `via="${via}",kind="read"`, this.#meter.counts[via].reads),
        ...latencyLines(name, `via="${via}",kind="write"`, this.#meter.counts[via].writes),
      ]),
      "",
    ].join("\n");
  }

  #httpText(): string {
    const durations = `${PREFIX}http_request_duration_seconds`;
    return [
      ...metricHeader(PREFIX, "http_request_duration_seconds", "histogram"),
      ...[...this.#httpDurations].flatMap(([labels, latency]) => latencyLines(durations, labels, latency)),
      ...metricHeader(PREFIX, "http_authentications_failed_total", "counter"),
      `${PREFIX}http_authentications_failed_total ${this.#httpStrangers}`,
      ...metricHeader(PREFIX, "client_authentications_failed_total", "counter"),
      `${PREFIX}client_authentications_failed_total ${this.#logins?.failed ?? 0}`,
      ...metricHeader(PREFIX, "client_requests_denied_total", "counter"),
      `${PREFIX}client_requests_denied_total ${this.#logins?.denied ?? 0}`,
      "",
    ].join("\n");
  }
}

/** One `/metrics` page for all workers of a machine. Each series gets the label `worker`, so that a restart resets only its own counters. */
function machineMetricsText(pages: WorkerAnswers<string>): string {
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

function workerCountsText({ wanted, running }: OtherWorkers["counts"], prefix: string): string {
  return [
    ...metricHeader(prefix, "workers", "gauge"),
    `${prefix}workers ${wanted}`,
    ...metricHeader(prefix, "workers_serving", "gauge"),
    `${prefix}workers_serving ${running}`,
    "",
  ].join("\n");
}

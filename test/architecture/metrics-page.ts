/**
 * Generates docs/reference/metrics.md from the help texts and from the response of a running node, which has the types and labels.
 */

import { LATENCY_BOUNDS_MS } from "../../src/requests/traffic/latency-buckets.ts";
import { METRIC_GROUPS } from "../../src/servers/http/metric-texts.ts";
import { FAMILIES } from "../../src/servers/redis/resp-stats.ts";

const INTRODUCTION = `# Metrics

Every node serves these metrics at \`GET /metrics\` in the Prometheus text format. They describe that node unless
the meaning says otherwise. [Monitoring](../guides/monitoring.md) recommends alerts, and
[examples/monitoring](../../examples/monitoring) has alert rules and a Grafana dashboard.

The histograms of requests have buckets at ${LATENCY_BOUNDS_MS.map((ms) => ms / 1_000).join(", ")} seconds.
The values of the label \`family\` are ${FAMILIES.map(code).join(", ")}.

<!-- Generated from src/servers/http/metric-texts.ts: \`npx vitest run test/examples/monitoring.test.ts --update\` rewrites this page. -->
`;

/** Labels of prom-client's metrics that appear only while there is something to count. */
const OCCASIONAL_LABELS: Readonly<Record<string, readonly string[]>> = {
  nodejs_active_handles: ["type"],
  nodejs_active_requests: ["type"],
  nodejs_active_resources: ["type"],
  nodejs_gc_duration_seconds: ["kind"],
};

/** `response` is `/metrics` of a node with a data directory that has already served an HTTP request. */
export function metricsPage(response: string): string {
  const ofProcess = [...response.matchAll(/^# HELP crema_((?:process|nodejs)_\w+) (.*)$/gm)];
  const groups = {
    ...METRIC_GROUPS,
    "Process and Node.js": Object.fromEntries(ofProcess.map(([, name = "", text = ""]) => [name, text])),
  };
  const sections = Object.entries(groups).map(([title, texts]) => {
    const rows = Object.entries(texts).map(([name, text]) => row(response, name, text));
    return `## ${title}\n\n| metric | type | labels | meaning |\n|---|---|---|---|\n${rows.join("\n")}\n`;
  });
  const note =
    "prom-client provides the metrics of the last table. A node starts collecting them at the first scrape.\n";
  return [INTRODUCTION, ...sections, note].join("\n");
}

function row(response: string, name: string, text: string): string {
  const [, type] = new RegExp(`^# TYPE crema_${name} (\\w+)$`, "m").exec(response) ?? [];
  if (type === undefined) throw new Error(`the node does not serve crema_${name}`);
  const [, sample = ""] = new RegExp(`^crema_${name}(?:_count)?\\{(.*)\\}`, "m").exec(response) ?? [];
  const labels =
    OCCASIONAL_LABELS[name] ?? [...sample.matchAll(/(\w+)="[^"]*"/g)].map(([, label = ""]) => label);
  const meaning = text
    .replaceAll(/--[a-z-]+|CREMA_\w+|crema backup|\/readyz/g, code)
    .replaceAll(/\b\w+_total\b/g, (other) => code(`crema_${other}`))
    .replace("docs/reference/errors.md", "[Errors](errors.md)");
  return `| ${code(`crema_${name}`)} | ${type} | ${labels.map(code).join(", ")} | ${meaning} |`;
}

function code(text: string): string {
  return `\`${text}\``;
}

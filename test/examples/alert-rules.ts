/**
 * Generates examples/monitoring/alerts.yaml and the manual's table of alerts: one rule for each kind of problem, and those for what only a
 * scraper can see.
 */
import { PROBLEM_KINDS, type ProblemDefinition } from "../../src/servers/admin/problems.ts";

const HEADER = `# Alerts for Prometheus, explained in docs/reference/status.md. \`job\` is the name that prometheus.yaml gives to the nodes.
# Every node reports the problems of the whole cluster in crema_problems, so an alert names the affected machine in the label \`node\`.
#
# Generated from src/servers/admin/problems.ts: \`npx vitest run test/examples/monitoring.test.ts --update\` rewrites this file.

groups:
  - name: crema
    rules:
`;

/** These alerts also fire if no node can report the problem: all are down, or an outage has made all unready. */
const SCRAPED_SIGNS: Readonly<Record<string, string>> = {
  "member-down": 'up{job="crema"} == 0',
  "not-ready": 'crema_ready{job="crema"} == 0',
};

interface Rule extends Omit<ProblemDefinition, "isNote" | "alertBridges"> {
  readonly expr: string;
}

/** Conditions that no member can detect, because they compare processes or span restarts, or come from prom-client. */
export const SCRAPER_RULES: readonly Rule[] = [
  {
    alert: "CremaNobodyReady",
    expr: 'max(crema_ready{job="crema"}) == 0',
    alertAfter: "30s",
    severity: "critical",
    meaning: "No node is ready",
    remedy: "crema status names the shards without a leader.",
  },
  {
    alert: "CremaMemberMissing",
    expr: 'max(crema_cluster_machines{job="crema"}) > count(up{job="crema"} == 1)',
    alertAfter: "10m",
    severity: "warning",
    meaning: "The cluster has more machines than Prometheus can scrape",
    remedy: "Find the missing one with crema members.",
  },
  {
    alert: "CremaMapBehind",
    expr: 'max(crema_cluster_map_version{job="crema"}) - on() group_right() crema_cluster_map_version{job="crema"} > 0',
    alertAfter: "2m",
    severity: "warning",
    meaning: "A node has an old cluster map",
    remedy:
      "It is partitioned, or belongs to another cluster. Check the firewall, and crema status on both sides.",
  },
  {
    alert: "CremaRestarts",
    expr: 'changes(crema_process_start_time_seconds{job="crema"}[30m]) > 2',
    severity: "warning",
    meaning: "A process restarts repeatedly",
    remedy: "Check its log and exit code. 137 is a memory limit.",
  },
  {
    alert: "CremaFileDescriptors",
    expr: 'crema_process_open_fds{job="crema"} > 0.8 * crema_process_max_fds{job="crema"}',
    severity: "warning",
    meaning: "A process is near its limit of file descriptors",
    remedy: "Raise LimitNOFILE.",
  },
];

export function alertRules(): string {
  const ofProblems = Object.entries(PROBLEM_KINDS).map(([kind, definition]): Rule => {
    const series = `crema_problems{job="crema",kind="${kind}"}`;
    const { alertBridges } = definition;
    const listed = `max by (node) (${alertBridges === undefined ? series : `max_over_time(${series}[${alertBridges}])`}) > 0`;
    const sign = SCRAPED_SIGNS[kind];
    return { ...definition, expr: sign === undefined ? listed : `${sign} or on() ${listed}` };
  });
  return HEADER + [...ofProblems, ...SCRAPER_RULES].map(ruleText).join("\n");
}

/** Returns `page` with its table of alerts rewritten from the definitions. */
export function withAlertTable(page: string): string {
  const rows = [
    "| alert | problem | meaning | what to do |\n|---|---|---|---|\n",
    ...Object.entries(PROBLEM_KINDS).map(([kind, definition]) =>
      tableRow(definition, `\`${kind}\`${definition.isNote ? " (note)" : ""}`),
    ),
    ...SCRAPER_RULES.map((rule) => tableRow(rule, "")),
  ];
  const table = /^\| alert \|.*\n(\|.*\n)+/m;
  if (!table.test(page)) throw new Error("the page has no table of alerts");
  return page.replace(table, () => rows.join(""));
}

/** Matches the commands, flags and routes in the plain text of a definition. */
const CODE =
  /crema (config unset( [a-z-]+)?|config set \w+ \w+|[a-z][a-z-]*( --[a-z-]+)?)|--[a-z-]+|\/readyz|CLIENT PAUSE/g;

function tableRow({ alert, meaning, remedy }: ProblemDefinition, problem: string): string {
  const explanation = `${meaning}. | ${remedy}`.replaceAll(CODE, "`$&`");
  return `| \`${alert}\` | ${problem} | ${explanation} |\n`;
}

function ruleText({ alert, expr, alertAfter, severity, meaning, remedy }: Rule): string {
  const lines = [
    `- alert: ${alert}`,
    `  expr: ${expr}`,
    ...(alertAfter === undefined ? [] : [`  for: ${alertAfter}`]),
    "  labels:",
    `    severity: ${severity}`,
    "  annotations:",
    `    summary: "${meaning}{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"`,
    `    description: "${remedy}"`,
  ];
  return lines.map((line) => `      ${line}\n`).join("");
}

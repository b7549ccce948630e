/**
 * Exports the cluster's problems in Prometheus' text format. For everything that a cluster can detect itself, the alert rules
 * read only this metric.
 */
import { PROBLEM_KINDS, type Problem } from "../admin/problems.ts";
import type { MemberStatus } from "../admin/status.ts";
import { metricHeader } from "./resp-metrics-text.ts";

/**
 * Returns one series for each kind and affected machine. Every kind also has a series with an empty `node`, which counts the
 * problems of the whole cluster and is otherwise 0.
 */
export function problemMetricsText(
  problems: readonly Problem[],
  members: readonly MemberStatus[],
  prefix: string,
): string {
  const names = new Map<string, string>();
  for (const { nodeId, worker, name, address } of members) {
    const machine = worker?.machine ?? nodeId;
    const label = names.get(machine) ?? (name || address);
    names.set(machine, label).set(nodeId, label);
  }
  const counts = new Map(
    Object.entries(PROBLEM_KINDS).map(([kind, { severity }]) => [labelsOf(kind, severity, ""), 0]),
  );
  for (const { kind, severity, nodes } of problems)
    for (const node of nodes.length === 0 ? [""] : nodes) {
      const labels = labelsOf(kind, severity, names.get(node) ?? node);
      counts.set(labels, (counts.get(labels) ?? 0) + 1);
    }
  return [
    ...metricHeader(prefix, "problems", "gauge"),
    ...[...counts].map(([labels, count]) => `${prefix}problems{${labels}} ${count}`),
    "",
  ].join("\n");
}

function labelsOf(kind: string, severity: string, node: string): string {
  const escaped = node.replace(/[\\"]/g, "\\$&").replaceAll("\n", "\\n");
  return `kind="${kind}",severity="${severity}",node="${escaped}"`;
}

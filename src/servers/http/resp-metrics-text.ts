/**
 * The Redis door's counters in Prometheus' text form. Written by hand: its histograms are counted in plain arrays on
 * the hot path, and a library's histogram would have to be fed one observation at a time.
 */

import { LATENCY_BOUNDS_MS, type LatencyBuckets } from "../../requests/traffic/latency-buckets.ts";
import { COMMAND_SPECS } from "../redis/command-specs.ts";
import { FAMILIES, OUTCOMES, type RespStats } from "../redis/resp-stats.ts";
import { metricText } from "./metric-texts.ts";

/** All metrics of `stats`, each name beginning with `prefix`. */
export function respMetricsText(stats: RespStats, prefix: string): string {
  return [
    ...simpleLines(stats, prefix),
    ...metricHeader(prefix, "resp_commands_total", "counter"),
    ...commandLines(stats, `${prefix}resp_commands_total`),
    ...metricHeader(prefix, "resp_command_duration_seconds", "histogram"),
    ...commandLatencyLines(stats, `${prefix}resp_command_duration_seconds`),
    "",
  ].join("\n");
}

function simpleLines(stats: RespStats, prefix: string): readonly string[] {
  const rows: readonly (readonly ["counter" | "gauge", string, number])[] = [
    ["gauge", "resp_connections", stats.connectionsOpen],
    ["counter", "resp_connections_accepted_total", stats.connectionsAccepted],
    ["counter", "resp_connections_rejected_total", stats.connectionsRejected],
    ["counter", "resp_protocol_errors_total", stats.protocolErrors],
    ["counter", "resp_slow_readers_total", stats.slowReaders],
    ["counter", "resp_unknown_commands_total", stats.unknownCommands],
    ["counter", "resp_authentications_failed_total", stats.denied.auth],
    ["counter", "resp_requests_denied_total", stats.denied.channel + stats.denied.command + stats.denied.key],
    ["counter", "resp_read_bytes_total", stats.bytesRead],
    ["counter", "resp_written_bytes_total", stats.bytesWritten],
    ["counter", "resp_socket_writes_total", stats.socketWrites],
  ];
  return rows.flatMap(([type, name, value]) => [
    ...metricHeader(prefix, name, type),
    `${prefix}${name} ${value}`,
  ]);
}

function commandLines(stats: RespStats, name: string): readonly string[] {
  const lines: string[] = [];
  for (const [index, { name: command }] of COMMAND_SPECS.entries()) {
    lines.push(`${name}{command="${command}"} ${stats.commands[index]?.calls ?? 0}`);
  }
  return lines;
}

function commandLatencyLines(stats: RespStats, name: string): readonly string[] {
  return FAMILIES.flatMap((family) =>
    OUTCOMES.flatMap((outcome) =>
      latencyLines(name, `family="${family}",outcome="${outcome}"`, stats.latency(family, outcome)),
    ),
  );
}

/** The lines of one histogram in seconds. */
export function latencyLines(name: string, labels: string, latency: LatencyBuckets): readonly string[] {
  const lines: string[] = [];
  let below = 0;
  for (const [bucket, boundMs] of LATENCY_BOUNDS_MS.entries()) {
    below += latency.counts[bucket] ?? 0;
    lines.push(`${name}_bucket{${labels},le="${boundMs / 1_000}"} ${below}`);
  }
  lines.push(`${name}_bucket{${labels},le="+Inf"} ${latency.total}`);
  lines.push(`${name}_sum{${labels}} ${latency.totalMs / 1_000}`);
  lines.push(`${name}_count{${labels}} ${latency.total}`);
  return lines;
}

/** What stands before the lines of the metric `name`. */
export function metricHeader(prefix: string, name: string, type: string): readonly string[] {
  return [`# HELP ${prefix}${name} ${metricText(name)}`, `# TYPE ${prefix}${name} ${type}`];
}

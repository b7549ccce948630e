/** LATENCY: when this node was slow, and how long its requests take. */

import type { Subcommands } from "../../../execution/commands/command-spec.ts";
import { defineCommand, NO_KEYS } from "../../../execution/commands/define-command.ts";
import {
  bulkForm,
  integerForm,
  plainForm,
  verbatimForm,
} from "../../../execution/commands/replies/reply-forms.ts";
import { runSubcommand } from "../../../execution/commands/subcommands.ts";
import type { LatencyEvents } from "../latency-events.ts";
import type { Request } from "../request.ts";

const BAR_LENGTH = 40;
const SHOWN_MAX = 20;

export const LATENCY = defineCommand<Request>({
  name: "latency",
  executes: "node",
  arity: -2,
  flags: ["admin", "noscript", "loading", "stale"],
  keys: NO_KEYS,
  family: "server",
  // What the same client asked before is in it.
  order: "alone",
  group: "server",
  syntax: "",
  summary: "A container for latency diagnostics commands.",
  differences:
    "Covers this node. The events are `command` (a slow request, timed as for SLOWLOG) and `event-loop` (a stall). `latency-monitor-threshold` starts at `--slow-request`.",
  subcommands: () => SUBCOMMANDS,
  run: (request) => runSubcommand(request, SUBCOMMANDS),
});

const SUBCOMMANDS: Subcommands<Request> = {
  doctor: {
    arity: 2,
    usage: "DOCTOR",
    summary: "Return a human-readable latency report.",
    run: (request) => request.answer(verbatimForm, report(request.client.services.latency)),
  },
  graph: {
    arity: 3,
    usage: "GRAPH <event>",
    summary: "Return a graph of the latest samples of an <event>.",
    run: drawGraph,
  },
  histogram: {
    arity: -2,
    usage: "HISTOGRAM [COMMAND ...]",
    summary: "Return a latency histogram for each command, in microseconds.",
    run: answerHistograms,
  },
  history: {
    arity: 3,
    usage: "HISTORY <event>",
    summary: "Return the timestamp and latency of the latest samples of an <event>.",
    run(request) {
      const samples = request.client.services.latency.history(request.arg(2));
      request.answer(
        plainForm,
        samples.map(({ atSeconds, ms }) => [atSeconds, ms]),
      );
    },
  },
  latest: {
    arity: 2,
    usage: "LATEST",
    summary: "Return the latest sample of each event: its timestamp, its latency and the maximum latency.",
    run(request) {
      const { latency } = request.client.services;
      request.answer(
        plainForm,
        latency.names.map((event) => {
          const last = latency.history(event).at(-1);
          return [event, last?.atSeconds ?? 0, last?.ms ?? 0, latency.highestMs(event)];
        }),
      );
    },
  },
  reset: {
    arity: -2,
    usage: "RESET [<event> ...]",
    summary: "Reset the named events, or all of them.",
    run(request) {
      const { latency } = request.client.services;
      const named = request.args.slice(2);
      const events = named.length === 0 ? latency.names : named;
      request.answer(integerForm, events.filter((event) => latency.reset(event)).length);
    },
  },
};

function answerHistograms(request: Request): void {
  const { times } = request.client.services;
  const wanted = request.args.slice(2).map((name) => name.toLowerCase());
  const names = wanted.length === 0 ? times.names(null) : wanted.flatMap((name) => times.names(name));
  request.answer((writer) => {
    writer.map(names.length);
    for (const name of names) {
      const histogram = times.histogram(name);
      writer.bulk(name);
      writer.map(2);
      writer.bulk("calls");
      writer.integer(histogram.at(-1)?.[1] ?? 0);
      writer.bulk("histogram_usec");
      writer.map(histogram.length);
      for (const [upToMicros, count] of histogram) {
        writer.integer(upToMicros);
        writer.integer(count);
      }
    }
  }, null);
}

function drawGraph(request: Request): void {
  const { latency, shardApi } = request.client.services;
  const event = request.arg(2);
  const samples = latency.history(event).slice(-SHOWN_MAX);
  if (samples.length === 0) {
    request.refuse(`ERR No samples available for event '${event}'`);
    return;
  }
  const times = samples.map(({ ms }) => ms);
  const high = Math.max(...times);
  const nowSeconds = Math.floor(shardApi.wallMs() / 1_000);
  const lines = samples.map(({ atSeconds, ms }) => {
    const bar = "#".repeat(Math.max(1, Math.round((ms / Math.max(1, high)) * BAR_LENGTH)));
    return `${`${nowSeconds - atSeconds} s ago`.padStart(12)} ${bar} ${ms}`;
  });
  const head = `${event} - high ${high} ms, low ${Math.min(...times)} ms (all time high ${latency.highestMs(event)} ms)`;
  request.answer(bulkForm, [head, "-".repeat(80), ...lines, ""].join("\n"));
}

function report(latency: LatencyEvents): string {
  if (latency.thresholdMs === Number.POSITIVE_INFINITY) {
    return "Latency monitoring is disabled. Enable it with a threshold in milliseconds: CONFIG SET latency-monitor-threshold 100\n";
  }
  const lines = latency.names.map((event) => {
    const samples = latency.history(event);
    const average = Math.round(samples.reduce((sum, { ms }) => sum + ms, 0) / samples.length);
    return `${event}: ${samples.length} samples, average ${average} ms, maximum ${latency.highestMs(event)} ms\n`;
  });
  if (lines.length === 0) return `No event reached ${latency.thresholdMs} ms since the last reset.\n`;
  return `${lines.join("")}SLOWLOG GET lists slow requests. The node's log names the work in long event loop turns.\n`;
}

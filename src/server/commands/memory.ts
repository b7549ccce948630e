/** MEMORY: what this node and single keys take. */

import v8 from "node:v8";
import { SINCE } from "../../base/cluster-version.ts";
import type { Subcommands } from "../../commands/command-spec.ts";
import { defineCommand } from "../../commands/define-command.ts";
import { bulkForm, integerForm, replyArray, verbatimForm } from "../../commands/replies/reply-forms.ts";
import { runSubcommand } from "../../commands/subcommands.ts";
import { processMemory } from "../process-memory.ts";
import type { Request } from "../request.ts";
import type { RespServices } from "../resp-services.ts";

export const MEMORY = defineCommand<Request>({
  name: "memory",
  executes: "node",
  arity: -2,
  flags: [],
  keys: {
    find: (args) => (args[1]?.toLowerCase() === "usage" && args.length > 2 ? [2] : []),
    flags: "RO",
    access: "read",
  },
  family: "server",
  order: "keys",
  group: "server",
  syntax: "",
  summary: "A container for memory diagnostics commands.",
  differences: "STATS has different fields. USAGE counts as the [limits](limits.md) do.",
  subcommands: () => SUBCOMMANDS,
  run: (request) => runSubcommand(request, SUBCOMMANDS),
});

const SUBCOMMANDS: Subcommands<Request> = {
  doctor: {
    arity: 2,
    usage: "DOCTOR",
    summary: "Return a human-readable report on free memory.",
    run: (request) => request.answer(verbatimForm, report(request.client.services)),
  },
  "malloc-stats": {
    arity: 2,
    usage: "MALLOC-STATS",
    summary: "Return the sizes of V8's heap spaces.",
    run(request) {
      const lines = v8
        .getHeapSpaceStatistics()
        .map((space) => `${space.space_name}: ${space.space_used_size} of ${space.space_size} bytes used\n`);
      request.answer(verbatimForm, lines.join(""));
    },
  },
  purge: {
    arity: 2,
    usage: "PURGE",
    summary: "Refused: Node.js releases memory automatically.",
    run: (request) => request.refuse("ERR not supported: Node.js releases memory automatically"),
  },
  stats: {
    arity: 2,
    usage: "STATS",
    summary: "Return the memory usage of the node.",
    run: answerStatistics,
  },
  usage: {
    arity: -3,
    usage: "USAGE <key> [SAMPLES <count>]",
    summary: "Return the accounted bytes of a <key> and its value, including all members.",
    reads: true,
    run: answerUsage,
  },
};

function answerUsage(request: Request): void {
  const [, , key = "", option, samples, ...more] = request.args;
  const isSampled = option?.toLowerCase() === "samples" && /^[0-9]+$/.test(samples ?? "");
  if (more.length > 0 || (option !== undefined && !isSampled)) {
    request.refuse("ERR syntax error");
    return;
  }
  const { consistency, timeoutMs, client } = request;
  // Inside MULTI it is asked behind the transaction.
  const { shardApi } = client;
  if (!shardApi.allows(SINCE.collections)) {
    request.refuse("ERR MEMORY USAGE needs a cluster whose members all run 0.2.0");
    return;
  }
  shardApi.read(shardApi.shardOf(key), { type: "object", key, limits: null }, consistency, timeoutMs, {
    reply: (value) =>
      Array.isArray(value)
        ? request.answer(integerForm, replyArray(value)[3] ?? null)
        : request.answer(bulkForm, value),
    fail: (error) => request.fail(error),
  });
}

function answerStatistics(request: Request): void {
  const { heapUsed, external, rss } = processMemory();
  const { gauges } = request.client.services.admin.metrics();
  const keys = gauges.cache_replica_keys ?? 0;
  const dataset = gauges.cache_accounted_bytes ?? 0;
  const fields: readonly (readonly [string, number])[] = [
    ["total.allocated", heapUsed + external],
    ["keys.count", keys],
    ["keys.bytes-per-key", keys === 0 ? 0 : Math.round(dataset / keys)],
    ["dataset.bytes", dataset],
    ["heap.bytes-limit", v8.getHeapStatistics().heap_size_limit],
    ["process.resident", rss],
  ];
  request.answer((writer) => {
    writer.map(fields.length);
    for (const [name, value] of fields) {
      writer.bulk(name);
      writer.integer(value);
    }
  }, null);
}

function report({ admin, settings }: RespServices): string {
  const { used_heap_size: used, heap_size_limit: limit } = v8.getHeapStatistics();
  const limited = Number(settings.get("maxmemory"));
  const dataset = admin.metrics().gauges.cache_accounted_bytes ?? 0;
  const room = limited === 0 ? "" : `Keys use ${percent(dataset, limited)} of --max-memory. `;
  return `${room}The process uses ${percent(used, limit)} of its heap limit.\n`;
}

function percent(part: number, whole: number): string {
  return `${Math.round((part / whole) * 100)} %`;
}

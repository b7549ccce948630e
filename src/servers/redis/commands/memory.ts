/** MEMORY: what this node and single keys take. */

import v8 from "node:v8";
import type { Subcommands } from "../../../execution/commands/command-spec.ts";
import { defineCommand } from "../../../execution/commands/define-command.ts";
import { verbatimForm } from "../../../execution/commands/replies/reply-forms.ts";
import { answerUsage, MEMORY_FACTS, USAGE } from "../../../execution/commands/server/memory.ts";
import { runSubcommand } from "../../../execution/commands/subcommands.ts";
import { processMemory } from "../process-memory.ts";
import type { Request } from "../request.ts";
import type { RespServices } from "../resp-services.ts";

export const MEMORY = defineCommand<Request>({
  ...MEMORY_FACTS,
  differences: "STATS has different fields. USAGE counts as the [limits](limits.md) do.",
  subcommands: () => SUBCOMMANDS,
  run: (request: Request) => runSubcommand(request, SUBCOMMANDS),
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
  // Inside MULTI it is asked after the transaction.
  usage: { ...USAGE, run: (request) => answerUsage(request, request.client.shardApi) },
};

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

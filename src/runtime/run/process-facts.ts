/**
 * What a process tells a maintainer about itself, for `GET /debug`: what runs where, with which options, and what happened lately.
 */
import { availableParallelism, release, totalmem } from "node:os";
import { getHeapStatistics } from "node:v8";
import type { OptionDescription } from "../../foundation/config/option-kinds.ts";
import { NODE_OPTIONS } from "../../foundation/config/option-table.ts";
import type { NodeOptions } from "../../foundation/config/options.ts";
import { withoutArguments } from "../../foundation/config/seed-source.ts";
import type { RecentPast } from "./recent-past.ts";
import { VERSION } from "./version.ts";

export function processFacts(options: NodeOptions, recent: RecentPast): object {
  return {
    release: VERSION,
    nodeJs: process.version,
    nodeJsFlags: plainFlags(process.execArgv),
    system: `${process.platform} ${release()} ${process.arch}`,
    processors: availableParallelism(),
    memoryBytes: totalmem(),
    heapBytesMax: getHeapStatistics().heap_size_limit,
    time: new Date().toISOString(),
    uptimeSeconds: Math.round(process.uptime()),
    options: withoutSecrets({
      ...options,
      seeds: options.seeds.map(withoutArguments),
      replicaOf: options.replicaOf.map(withoutArguments),
    }),
    events: recent.events,
    log: recent.lines,
  };
}

/** The values of all options, but for those that `table` calls secret, or does not know. That there is none is no secret. */
export function withoutSecrets(
  options: object,
  table: Readonly<Record<string, Pick<OptionDescription, "isSecret">>> = NODE_OPTIONS,
): object {
  const entries = Object.entries(options).map(([name, value]) => {
    const isShown = name in table && table[name]?.isSecret !== true;
    return [name, isShown || value === "" ? value : "left out"] as const;
  });
  return Object.fromEntries(entries);
}

/** Those that are a switch or set a number. Others may hold anything, such as the program itself after `--eval`. */
export function plainFlags(flags: readonly string[]): readonly string[] {
  return flags.filter((flag) => /^--[a-z][a-z-]*(=\d+)?$/.test(flag));
}

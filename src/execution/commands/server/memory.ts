/** MEMORY USAGE. The server adds the subcommands that describe its process. */
import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import type { CommandContext } from "../command-context.ts";
import type { Subcommands } from "../command-spec.ts";
import { defineCommand } from "../define-command.ts";
import { SYNTAX_ERROR } from "../replies/error-text.ts";
import { bulkForm, integerForm, replyArray } from "../replies/reply-forms.ts";
import { runSubcommand } from "../subcommands.ts";

export const MEMORY_FACTS = {
  name: "memory",
  executes: "node",
  arity: -2,
  flags: [],
  keys: {
    find: (args: readonly string[]) => (args[1]?.toLowerCase() === "usage" && args.length > 2 ? [2] : []),
    flags: "RO",
    access: "read",
  },
  family: "server",
  order: "keys",
  group: "server",
  syntax: "",
  summary: "A container for memory diagnostics commands.",
} as const;

export const USAGE = {
  arity: -3,
  usage: "USAGE <key> [SAMPLES <count>]",
  summary: "Return the accounted bytes of a <key> and its value, including all members.",
  reads: true,
} as const;

const SUBCOMMANDS: Subcommands = { usage: { ...USAGE, run: answerUsage } };

/** The MEMORY command for scripts, with USAGE only. It is deterministic, because accounted bytes are equal on all replicas. */
export const MEMORY = defineCommand({
  ...MEMORY_FACTS,
  since: STORED_SINCE.scriptInspection,
  subcommands: () => SUBCOMMANDS,
  run: (context: CommandContext) => runSubcommand(context, SUBCOMMANDS),
});

export function answerUsage(context: CommandContext, shardApi = context.shardApi): void {
  const [, , key = "", option, samples, ...more] = context.args;
  const isSampled = option?.toLowerCase() === "samples" && /^[0-9]+$/.test(samples ?? "");
  if (more.length > 0 || (option !== undefined && !isSampled)) {
    context.refuse(SYNTAX_ERROR);
    return;
  }
  const { consistency, timeoutMs } = context;
  shardApi.read(shardApi.shardOf(key), { type: "object", key, limits: null }, consistency, timeoutMs, {
    reply: (value) =>
      Array.isArray(value)
        ? context.answer(integerForm, replyArray(value)[3] ?? null)
        : context.answer(bulkForm, value),
    fail: (error) => context.fail(error),
  });
}

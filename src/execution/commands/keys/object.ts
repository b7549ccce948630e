/** OBJECT: how a value is kept, and how much it is used. */

import { ErrorReply, type Reply } from "../../../storage/shard/reply.ts";
import type { CommandContext } from "../command-context.ts";
import type { Subcommands } from "../command-spec.ts";
import { defineCommand } from "../define-command.ts";
import { bulkForm, integerForm, replyArray, replyNumber } from "../replies/reply-forms.ts";
import { runSubcommand } from "../subcommands.ts";

const NO_FREQUENCY =
  "ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please note that when switching between policies at runtime LRU and LFU data will take some time to adjust.";
const NO_IDLE_TIME = "ERR idle time not tracked: nodes note it if they have an --idle-ttl";

export const OBJECT = defineCommand({
  name: "object",
  executes: "node",
  arity: -2,
  flags: ["readonly"],
  keys: { first: 2, last: 2, flags: "RO" },
  family: "read",
  order: "keys",
  group: "generic",
  syntax: "",
  summary: "A container for object introspection commands.",
  differences: "FREQ needs the policy `lfu` and a limit. IDLETIME needs `--idle-ttl`.",
  subcommands: () => SUBCOMMANDS,
  run: (context) => runSubcommand(context, SUBCOMMANDS),
});

const SUBCOMMANDS: Subcommands = {
  encoding: {
    arity: 3,
    usage: "ENCODING <key>",
    summary: "Return the kind of internal representation that Redis would use for the value of a <key>.",
    run: (context) => describe(context, ([encoding]) => context.answer(bulkForm, encoding ?? null)),
  },
  freq: {
    arity: 3,
    usage: "FREQ <key>",
    summary: "Return the access frequency of the <key>, from 0 to 7, under the LFU policy.",
    run: (context) =>
      describe(context, ([, , uses]) => answerCount(context, replyNumber(uses), NO_FREQUENCY)),
  },
  idletime: {
    arity: 3,
    usage: "IDLETIME <key>",
    summary: "Return the seconds since the last access to the <key>.",
    run: (context) =>
      describe(context, ([, idleMs]) =>
        answerCount(context, Math.floor(replyNumber(idleMs) / 1_000), NO_IDLE_TIME),
      ),
  },
  refcount: {
    arity: 3,
    usage: "REFCOUNT <key>",
    summary: "Return the number of references of the value of a <key>: always 1.",
    run: (context) => describe(context, () => context.answer(integerForm, 1)),
  },
};

/** Gives `answer` what is known of the key; answers null by itself where there is none. */
function describe(context: CommandContext, answer: (facts: readonly Reply[]) => void): void {
  const { shardApi, consistency, timeoutMs } = context;
  const key = context.arg(2);
  shardApi.read(
    shardApi.shardOf(key),
    { type: "object", key, limits: context.encodingLimits ?? null },
    consistency,
    timeoutMs,
    {
      reply(value) {
        if (value === null || value instanceof ErrorReply) context.answer(bulkForm, value);
        else answer(replyArray(value));
      },
      fail: (error) => context.fail(error),
    },
  );
}

/** Negative: nobody counts. */
function answerCount(context: CommandContext, count: number, refusal: string): void {
  if (count < 0) context.refuse(refusal);
  else context.answer(integerForm, count);
}

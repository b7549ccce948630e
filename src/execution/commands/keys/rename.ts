/** RENAME and RENAMENX: move a value with its expiry to another key. */

import { NO_TTL } from "../../../storage/shard/log-op.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import { uncounted } from "../../../storage/shard/supported-operations.ts";
import type { CommandContext } from "../command-context.ts";
import type { CommandSpec } from "../command-spec.ts";
import { defineCommand } from "../define-command.ts";
import { CROSS_SLOT, NO_SUCH_KEY } from "../replies/error-text.ts";
import { integerForm, okForm, type ReplyForm, replyArray } from "../replies/reply-forms.ts";
import { transactOf } from "../shared/cross-shard.ts";
import { mergeUnlessRefused, targetShard } from "../shared/scatter-gather.ts";

export const RENAME = renameSpec("rename", false, okForm, "Renames a key and overwrites the destination.");
export const RENAMENX = renameSpec(
  "renamenx",
  true,
  integerForm,
  "Renames a key only when the target key name doesn't exist.",
);

function renameSpec(name: string, onlyIfAbsent: boolean, form: ReplyForm, summary: string): CommandSpec {
  return defineCommand({
    name,
    executes: "node",
    arity: 3,
    flags: onlyIfAbsent ? ["write", "fast"] : ["write"],
    keys: { first: 1, last: 2, flags: ["RW access delete", onlyIfAbsent ? "OW insert" : "OW update"] },
    family: "write",
    order: "cross-shard",
    group: "generic",
    syntax: "key newkey",
    summary,
    differences:
      "A value that moves to [another shard](#keys-on-several-shards) is copied, which takes time and memory.",
    run(context) {
      const from = context.arg(1);
      const to = context.arg(2);
      const shard = targetShard(context.shardApi, [from, to]);
      if (shard === null) moveFar(context, { from, to, onlyIfAbsent, form });
      else context.writeOn(shard, { type: "rename", from, to, onlyIfAbsent }, form);
    },
  });
}

interface Move {
  readonly from: string;
  readonly to: string;
  readonly onlyIfAbsent: boolean;
  readonly form: ReplyForm;
}

/** Before `STORED_SINCE.crossShardExecution`, and only for a string: reads the value, and moves it if both keys are still the same then; else it begins again. */
function moveFar(context: CommandContext, { from, to, onlyIfAbsent, form }: Move): void {
  const { shardApi, timeoutMs } = context;
  const transact = transactOf(context);
  if (transact === null) {
    context.refuse(CROSS_SLOT);
    return;
  }
  const fail = (error: Parameters<CommandContext["fail"]>[0]): void => context.fail(error);
  const source = shardApi.shardOf(from);
  const target = shardApi.shardOf(to);
  const move = (found: Reply, version: number): void => {
    if (found === null) {
      context.refuse(NO_SUCH_KEY);
      return;
    }
    const [value, foundVersion, remainingMs] = replyArray(found) as [string | null, number, number];
    if (onlyIfAbsent && version !== 0) context.answer(form, 0);
    else if (value === null) context.refuse(CROSS_SLOT);
    else {
      const ttlMs = remainingMs < 0 ? NO_TTL : Math.max(1, Math.ceil(remainingMs));
      const set = { type: "set", key: to, value, ttlMs, condition: "always", expectedVersion: 0 } as const;
      transact(
        [
          { shard: source, command: { type: "delete", keys: [from] }, query: null },
          { shard: target, command: { ...set, returnOld: false }, query: null },
        ],
        [
          { shard: source, key: from, version: foundVersion },
          { shard: target, key: to, version },
        ],
        timeoutMs,
        {
          reply: (replies) => {
            if (replies === null) context.later(() => moveFar(context, { from, to, onlyIfAbsent, form }));
            else mergeUnlessRefused(context, replyArray(replies), () => context.answer(form, 1));
          },
          fail,
        },
      );
    }
  };
  shardApi.read(
    source,
    uncounted(shardApi, { type: "get-versioned", key: from }),
    "linearizable",
    timeoutMs,
    {
      reply: (found) =>
        shardApi.read(target, { type: "versions", keys: [to] }, "linearizable", timeoutMs, {
          reply: (versions) => move(found, Number(replyArray(versions)[0])),
          fail,
        }),
      fail,
    },
  );
}

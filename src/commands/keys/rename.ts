/** RENAME and RENAMENX: move a value with its expiry to another key. To another shard only a string moves. */

import { NO_TTL } from "../../shard/log-op.ts";
import type { Reply } from "../../shard/reply.ts";
import type { CommandContext } from "../command-context.ts";
import type { CommandSpec } from "../command-spec.ts";
import { defineCommand } from "../define-command.ts";
import { CROSS_SLOT, NO_SUCH_KEY } from "../replies/error-text.ts";
import { integerForm, okForm, type ReplyForm, replyArray } from "../replies/reply-forms.ts";
import { transactOf } from "../shared/cross-shard.ts";
import { commonShard, mergeUnlessRefused } from "../shared/scatter-gather.ts";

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
    order: "shard",
    group: "generic",
    syntax: "key newkey",
    summary,
    differences:
      "Strings can move to any shard. For other types, and inside `MULTI`, both keys must be on [one shard](#keys-values-and-requests).",
    run(call) {
      const from = call.arg(1);
      const to = call.arg(2);
      if (commonShard(call.door, [from, to]) === null) moveFar(call, { from, to, onlyIfAbsent, form });
      else call.writeKey(from, { type: "rename", from, to, onlyIfAbsent }, form);
    },
  });
}

interface Move {
  readonly from: string;
  readonly to: string;
  readonly onlyIfAbsent: boolean;
  readonly form: ReplyForm;
}

/** Reads the value, and moves it if both keys are still the same then; else it begins again. */
function moveFar(call: CommandContext, { from, to, onlyIfAbsent, form }: Move): void {
  const { door, timeoutMs } = call;
  const transact = transactOf(call);
  if (transact === null) {
    call.refuse(CROSS_SLOT);
    return;
  }
  const fail = (error: Parameters<CommandContext["fail"]>[0]): void => call.fail(error);
  const source = door.shardOf(from);
  const target = door.shardOf(to);
  const move = (found: Reply, version: number): void => {
    if (found === null) {
      call.refuse(NO_SUCH_KEY);
      return;
    }
    const [value, foundVersion, remainingMs] = replyArray(found) as [string | null, number, number];
    if (onlyIfAbsent && version !== 0) call.answer(form, 0);
    else if (value === null) call.refuse(CROSS_SLOT);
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
            if (replies === null) call.later(() => moveFar(call, { from, to, onlyIfAbsent, form }));
            else mergeUnlessRefused(call, replyArray(replies), () => call.answer(form, 1));
          },
          fail,
        },
      );
    }
  };
  door.read(source, { type: "get-versioned", key: from }, "linearizable", timeoutMs, {
    reply: (found) =>
      door.read(target, { type: "versions", keys: [to] }, "linearizable", timeoutMs, {
        reply: (versions) => move(found, Number(replyArray(versions)[0])),
        fail,
      }),
    fail,
  });
}

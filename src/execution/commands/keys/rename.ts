/** RENAME and RENAMENX: move a value with its expiry to another key. */

import type { CommandSpec } from "../command-spec.ts";
import { defineCommand } from "../define-command.ts";
import { CROSS_SLOT } from "../replies/error-text.ts";
import { integerForm, okForm, type ReplyForm } from "../replies/reply-forms.ts";
import { isConfined, targetShard } from "../shared/scatter-gather.ts";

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
      if (isConfined(context.shardApi, shard)) context.refuse(CROSS_SLOT);
      else context.writeOn(shard, { type: "rename", from, to, onlyIfAbsent }, form);
    },
  });
}

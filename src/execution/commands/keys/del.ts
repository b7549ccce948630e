/** DEL and UNLINK: remove keys and answer how many there were. */

import type { CommandFlag } from "../../../storage/shard/execution/command-metadata.ts";
import { keysOf } from "../command-facts.ts";
import type { CommandSpec } from "../command-spec.ts";
import { defineCommand } from "../define-command.ts";
import { keyCommand } from "../key-command.ts";
import { integerForm } from "../replies/reply-forms.ts";
import { writing } from "../shared/cross-shard.ts";
import { MULTI_KEY_WRITE } from "../shared/differences.ts";
import { gatherByKey } from "../shared/scatter-gather.ts";

export const DEL = deleteSpec("del", ["write"], "Deletes one or more keys.");
export const UNLINK = deleteSpec("unlink", ["write", "fast"], "Asynchronously deletes one or more keys.");

function deleteSpec(name: string, flags: readonly CommandFlag[], summary: string): CommandSpec {
  return defineCommand({
    name,
    executes: "node",
    arity: -2,
    flags,
    keys: { first: 1, last: -1, flags: "RM delete" },
    family: "write",
    order: "shard",
    group: "generic",
    syntax: "key [key ...]",
    summary,
    differences: MULTI_KEY_WRITE,
    ...keyCommand({
      form: integerForm,
      parse: (call) => call.args.count === 2 && call.delete(),
      otherwise(context) {
        let removed = 0;
        gatherByKey(
          context,
          keysOf(context.spec, context.args),
          writing(context, (part) => ({ type: "delete", keys: part.keys })),
          (count) => {
            removed += Number(count);
          },
          () => context.answer(integerForm, removed),
        );
      },
    }),
  });
}

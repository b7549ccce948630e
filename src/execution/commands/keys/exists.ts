/** EXISTS, and TOUCH, which here is the same question: nothing is evicted by idle time on the client's word. */

import { keysOf } from "../command-facts.ts";
import type { CommandSpec } from "../command-spec.ts";
import { defineCommand } from "../define-command.ts";
import { keyCommand } from "../key-command.ts";
import { integerForm } from "../replies/reply-forms.ts";
import { reading } from "../shared/cross-shard.ts";
import { MULTI_KEY_READ } from "../shared/differences.ts";
import { gatherByKey } from "../shared/scatter-gather.ts";

export const EXISTS = existsSpec("exists", "Determines whether one or more keys exist.");
export const TOUCH = existsSpec(
  "touch",
  "Returns the number of existing keys out of those specified after updating the time they were last accessed.",
);

function existsSpec(name: string, summary: string): CommandSpec {
  return defineCommand({
    name,
    executes: "node",
    arity: -2,
    flags: ["readonly", "fast"],
    keys: { first: 1, last: -1, flags: "RO" },
    family: "read",
    order: "keys",
    group: "generic",
    syntax: "key [key ...]",
    summary,
    differences: MULTI_KEY_READ,
    ...keyCommand({
      form: integerForm,
      parse: (call) => call.args.count === 2 && call.exists(),
      otherwise(context) {
        let found = 0;
        gatherByKey(
          context,
          keysOf(context.spec, context.args),
          reading(context, (part) => ({ type: "exists", keys: part.keys })),
          (count) => {
            found += Number(count);
          },
          () => context.answer(integerForm, found),
        );
      },
    }),
  });
}

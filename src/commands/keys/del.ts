/** DEL and UNLINK: remove keys and answer how many there were. */
import { writing } from "../shared/cross-shard.ts";
import { type CommandFlag, keysOf } from "../command-facts.ts";
import type { CommandSpec } from "../command-spec.ts";
import { gatherByKey } from "../shared/scatter-gather.ts";
import { integerForm } from "../replies/reply-forms.ts";

export const DEL = deleteSpec("del", ["write"], "Deletes one or more keys.");
export const UNLINK = deleteSpec("unlink", ["write", "fast"], "Asynchronously deletes one or more keys.");

function deleteSpec(name: string, flags: readonly CommandFlag[], summary: string): CommandSpec {
  return {
    name,
    arity: -2,
    flags,
    firstKey: 1,
    lastKey: -1,
    keyStep: 1,
    family: "write",
    order: "shard",
    group: "generic",
    syntax: "key [key ...]",
    summary,
    run(call) {
      if (call.args.length === 2) {
        const key = call.arg(1);
        call.writeKey(key, { type: "delete", keys: [key] }, integerForm);
        return;
      }
      let removed = 0;
      gatherByKey(
        call,
        keysOf(call.spec, call.args),
        writing(call, (part) => ({ type: "delete", keys: part.keys })),
        (count) => {
          removed += Number(count);
        },
        () => call.answer(integerForm, removed),
      );
    },
  };
}

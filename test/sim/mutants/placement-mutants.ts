/** Bugs in changes of placement rules. */
import type { Mutant } from "./mutant.ts";

function mutant(name: string, what: string, file: string, find: string, replace: string): Mutant {
  const edits = [{ file: `src/${file}`, find, replace }];
  return {
    name,
    what,
    edits,
    world: "placement-rules",
    caughtBy: ["keys-on-their-shard", "placement-rules"],
  };
}

export const PLACEMENT_MUTANTS: readonly Mutant[] = Object.freeze([
  mutant(
    "shard-trusts-the-senders-map",
    "A shard does not check the keys of requests: a client with an old map stores a key where nobody looks.",
    "storage/shard/placement/key-fence.ts",
    "return this.#isRefused;",
    "return false;",
  ),
  mutant(
    "rule-changes-without-a-fence",
    "Keys that a change would move can still be written: one is created after the check and stranded.",
    "storage/shard/ops/set-placement.ts",
    "epoch, rules, next, movedRevision });",
    "epoch, rules, next: next && null, movedRevision });",
  ),
  mutant(
    "rule-is-checked-only-before-the-fence",
    "The keys are not checked again behind the fence: one that was created in between is stranded.",
    "control/placement-rules/rule-changes.ts",
    "await this.#checkAll(pending, checked, what)",
    "checked",
  ),
]);

/** Bugs that show when consumers stop reading. */
import type { Mutant } from "./mutant.ts";

function mutant(name: string, what: string, file: string, find: string, replace: string): Mutant {
  return { name, what, edits: [{ file, find, replace }], world: "slow-consumers", caughtBy: ["scenario"] };
}

export const BACKLOG_MUTANTS: readonly Mutant[] = Object.freeze([
  mutant(
    "slow-consumer-is-never-cut-off",
    "The sum of the backlogs is counted, but may exceed its bound.",
    "src/foundation/scheduler/backlogs.ts",
    "backlog.cutOff();",
    "",
  ),
  mutant(
    "each-watcher-gets-its-own-copy",
    "A change is encoded for each link, so a burst cuts off watchers that read at once.",
    "src/streams/changes/served-watches.ts",
    "whole ??= changeBody(change, true);",
    "whole = changeBody(change, true);",
  ),
  mutant(
    "cut-off-watch-goes-on",
    "The changes of a slow link are dropped without ending its subscriptions, so its watchers have a gap.",
    "src/streams/changes/served-watches.ts",
    'for (const id of link.subscriptions.keys()) this.#end(link, id, "retry");',
    "",
  ),
  mutant(
    "near-cache-is-sent-values",
    "A near cache gets the value of every change under its prefix.",
    "src/streams/changes/served-watches.ts",
    "!wantsNotes && !isBare",
    "!wantsNotes",
  ),
]);

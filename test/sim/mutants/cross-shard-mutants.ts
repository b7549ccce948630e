/** Bugs in commands and scripts across shards. */
import type { Mutant } from "./mutant.ts";

function mutant(name: string, what: string, file: string, find: string, replace: string): Mutant {
  return {
    name,
    what,
    edits: [{ file: `src/${file}`, find, replace }],
    world: "cross-shard",
    caughtBy: ["cross-shard"],
  };
}

export const CROSS_SHARD_MUTANTS: readonly Mutant[] = Object.freeze([
  mutant(
    "script-is-not-undone",
    "A script that meets a key of another shard keeps its writes, and then runs again.",
    "execution/scripts/lua-scripts.ts",
    "journal?.rollBack();",
    "journal?.commit();",
  ),
  mutant(
    "absent-copy-is-not-checked",
    "A commit does not check that a key which was absent still is.",
    "storage/shard/cross-shard/workspace.ts",
    "if (!isUsed) continue;",
    "if (!isUsed || version === 0) continue;",
  ),
  mutant(
    "cross-shard-read-is-not-checked",
    "A command that only reads is answered from copies that may be old.",
    "requests/routing/cross-shard/attempt.ts",
    "(await this.#validate(parts, unwritten[0])) &&",
    "",
  ),
  mutant(
    "remote-call-forgets-earlier-writes",
    "A call on a large collection of another node does not see the earlier writes of its script.",
    "storage/shard/cross-shard/working-set.ts",
    "calls: [...remote.writes, call]",
    "calls: [call]",
  ),
  {
    ...mutant(
      "keys-listed-without-locks",
      "A script lists the keys of one shard after the other, while keys move between them.",
      "storage/shard/cross-shard/workspace.ts",
      "if (!this.deps.holdsAllShards) throw",
      "if (!this.deps.holdsAllShards && listing === null) throw",
    ),
    // A slow link lengthens the time between the listings of two shards.
    options: { faults: ["cross-shard", "slow-link", "heavy-tail"] },
  },
]);

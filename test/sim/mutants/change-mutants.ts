/** Bugs of the change stream. */
import type { Mutant } from "./mutant.ts";

function mutant(name: string, what: string, file: string, find: string, replace: string): Mutant {
  const edits = [{ file: `src/streams/changes/stream/${file}`, find, replace }];
  return { name, what, edits, world: "changes", caughtBy: ["changes"] };
}

export const CHANGE_MUTANTS: readonly Mutant[] = Object.freeze([
  mutant(
    "commit-without-its-parts",
    "A commit is delivered before the parts on other shards have arrived: a consumer sees half of a transaction.",
    "merger.ts",
    "if (queue.passedRound > open.round || this.#hasPassedMerge(queue, open)) return true;",
    "if (queue.passedRound > open.round || open.commit !== null) return true;",
  ),
  mutant(
    "position-forgets-early-parts",
    "A position does not list the parts that came with their commits: a consumer that resumes applies them twice.",
    "shard-queue.ts",
    "transactions: [...this.early]",
    "transactions: []",
  ),
  mutant(
    "backlog-hides-a-gap",
    "A position that has left the backlog continues with the oldest frame that is left: changes are missed without notice.",
    "change-log.ts",
    'if (sequence < base.sequence) return "compacted";',
    'if (sequence < base.sequence) return "held";',
  ),
  mutant(
    "consistent-after-snapshots",
    "A copy counts as consistent once it has caught up after its snapshots, although transactions may still be split.",
    "cuts.ts",
    '        this.#enter("settling");\n',
    '        this.#enter("settling");\n        this.#phase = "consistent";\n',
  ),
  mutant(
    "cut-from-an-old-round",
    "A cut is served by a round of barriers that began before it was requested, so it lacks acknowledged writes.",
    "stream-intake.ts",
    "const id = this.merger.round + 1;",
    "const id = this.merger.round;",
  ),
  {
    ...mutant(
      "copy-falls-out-of-the-backlog",
      "Changes that leave the backlog during a snapshot are not kept, so the consumer of a busy shard gets snapshot after snapshot.",
      "change-log.ts",
      "this.#victim().trimOldest();",
      "this.#victim().dropOldest();",
    ),
    world: "busy-consumer",
    caughtBy: ["scenario"],
  },
]);

/** One bug for each rule that makes ordered batches safe. */
import type { Edit, Mutant } from "./mutant.ts";

const LOCKS = "src/storage/shard/transactions/key-locks.ts";
const PARTICIPANT = "src/storage/shard/transactions/two-phase-participant.ts";

function mutant(name: string, what: string, world: string, edit: Edit): Mutant {
  return { name, what, edits: [edit], world, caughtBy: [world === "batches" ? "redis" : "scenario"] };
}

export const BATCH_MUTANTS: readonly Mutant[] = Object.freeze([
  mutant(
    "batch-ends-without-the-order",
    "A shard applies batches in the order in which their ends arrive, which may be the opposite of that on shard 0.",
    "batches",
    {
      file: PARTICIPANT,
      find: "const earlier = this.batchesBefore();",
      replace: "const earlier: number[] = [];",
    },
  ),
  mutant(
    "recovery-ends-without-the-order",
    "A leader that finishes the batch of a dead sender passes the batches before it.",
    "stalled-batches",
    {
      file: "src/requests/routing/transactions/orphaned-transactions.ts",
      find: "after: outcome as BatchOrder",
      replace: "after: []",
    },
  ),
  mutant(
    "command-passes-a-held-batch",
    "A command does not wait for the held part of a batch, which other shards have applied.",
    "stalled-batches",
    {
      file: LOCKS,
      find: "keys.some((key) => this.#queues.has(key));\n  }\n\n  /**\n",
      replace:
        "keys.some((key) => this.#queues.get(key)?.some((claim) => !claim.isOrdered));\n  }\n\n  /**\n",
    },
  ),
  mutant(
    "command-waits-for-one-batch",
    "A command waits only for the batch that was prepared last, although an earlier one may have committed before the command was sent.",
    "stalled-batches",
    { file: LOCKS, find: "if (!before.isOrdered) return;", replace: "if (at < queue.length) return;" },
  ),
  mutant(
    "batch-passes-a-transaction",
    "A batch takes keys that a transaction has locked or waits for.",
    "stalled-batches",
    { file: LOCKS, find: "this.#locking > 0 || foundKeys !== null", replace: "foundKeys !== null" },
  ),
  mutant(
    "batch-is-forgotten-early",
    "Shard 0 forgets a batch before all shards have applied it, so later batches pass it.",
    "stalled-batches",
    {
      file: "src/requests/routing/pipelines/ordered-batch.ts",
      find: "      this.#endRuns();\n    }\n",
      replace:
        "      this.#endRuns();\n      writes.done(id);\n      writes.send(DECIDER, this.#owner.takeForget(), writes.nowMs + 1_000, { reply() {}, fail() {} });\n    }\n",
    },
  ),
  mutant(
    "aborted-batch-is-applied",
    "A part is applied when its batch is aborted, and again when its requests are repeated.",
    "stalled-batches",
    {
      file: PARTICIPANT,
      find: "if (commits && part.batch !== undefined)",
      replace: "if (part.batch !== undefined)",
    },
  ),
  mutant(
    "snapshot-loses-the-order",
    "A replica that has started from a snapshot takes the decided batches for ordinary transactions.",
    "stalled-batches",
    {
      file: "src/storage/shard-codec/snapshot-codec.ts",
      find: "record.isBatch ? BATCH_DECISION : DECISION",
      replace: "DECISION",
    },
  ),
]);

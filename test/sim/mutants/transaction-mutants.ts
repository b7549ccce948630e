/**
 * Bugs of transactions over several shards.
 */
import type { Mutant } from "./mutant.ts";

export const TRANSACTION_MUTANTS: readonly Mutant[] = Object.freeze([
  {
    name: "claim-forgotten",
    what: "A shard that has prepared its part lets others at the keys: they see half of a transaction, or write between its steps.",
    edits: [
      {
        file: "src/storage/shard/transactions/key-locks.ts",
        find: "    if (this.count === 0) return false;\n",
        replace: "    if (this.count >= 0) return false;\n",
      },
    ],
    world: "transactions",
    caughtBy: ["transactions"],
  },
  {
    name: "decides-twice",
    what:
      "Who asks about an undecided transaction is told that it does not commit, and nobody remembers that: it commits later, " +
      "without the shards that have given it up.",
    edits: [
      {
        file: "src/storage/shard/transactions/two-phase-participant.ts",
        find:
          '    session.remember(sequence, FAULTS["transaction-ended"]);\n' +
          '    stored?.settle(FAULTS["transaction-ended"]);\n',
        replace: "",
      },
    ],
    world: "transactions",
    caughtBy: ["transactions", "sessions-applied-once"],
  },
  {
    name: "claim-outlives-its-transaction",
    what: "The keys of a transaction that does not commit stay claimed: whoever wants them waits for ever.",
    edits: [
      {
        file: "src/storage/shard/transactions/two-phase-participant.ts",
        find: "    this.claims.release(claim);\n    this.#advance(index);\n    return replies;\n",
        replace:
          "    if (commits) this.claims.release(claim);\n    this.#advance(index);\n    return replies;\n",
      },
    ],
    world: "transactions",
    caughtBy: ["replicas-equal", "transactions", "liveness"],
  },
  {
    name: "promises-undecided",
    what: "A caller is answered, and the other shards do their parts, though nobody knows whether the deciding one has committed.",
    edits: [
      {
        file: "src/requests/routing/transactions/two-phase-coordinator.ts",
        find: "          if (error.ambiguous) this.#findOut(error);\n",
        replace:
          "          if (error.ambiguous && this.#predicted.size === this.#others.length) this.#promise([]);\n" +
          "          else if (error.ambiguous) this.#findOut(error);\n",
      },
    ],
    world: "transactions",
    caughtBy: ["transactions"],
  },
  {
    name: "wide-read-trusts-one-look",
    what: "A read from several shards does not ask whether a transaction came between their answers: MGET sees half of it.",
    edits: [
      {
        file: "src/requests/routing/transactions/cross-shard-read.ts",
        find: "    if (!isCurrent) isWhole = false;\n",
        replace: "    if (!isCurrent && index < before.index) isWhole = false;\n",
      },
    ],
    world: "transactions",
    caughtBy: ["transactions"],
  },
  {
    name: "shard-keeps-its-databases",
    what: "One shard does not follow when two databases change their places: each of them has a part of the other.",
    edits: [
      {
        file: "src/storage/shard/ops/swap-databases.ts",
        find: "    if (first === second) return null;\n",
        replace: "    if (first === second || shard.keyspace.size % 2 === 1) return null;\n",
      },
    ],
    world: "transactions",
    caughtBy: ["transactions"],
  },
  {
    name: "databases-swap-twice",
    what: "Whoever has no answer and repeats the change of two databases has it done once more on the shard that decides: they are as before there.",
    edits: [
      {
        file: "src/storage/shard/sessions/session-commands.ts",
        find: "      if (known !== undefined) return known;\n    }\n",
        replace:
          '      const isSwap = JSON.stringify(command).includes("swap-databases");\n' +
          "      if (known !== undefined && !isSwap) return known;\n    }\n",
      },
    ],
    world: "transactions",
    caughtBy: ["transactions", "sessions-applied-once"],
  },
] satisfies readonly Mutant[]);

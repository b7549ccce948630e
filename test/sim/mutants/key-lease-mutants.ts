/** Bugs of leases, and of writes that depend on a lock. */
import type { Edit, Mutant } from "./mutant.ts";
import type { WorldOptions } from "./worlds.ts";

const TABLE = "src/storage/shard/locks/lease-table.ts";

function mutant(name: string, what: string, edit: Edit, options: WorldOptions = {}): Mutant {
  return { name, what, edits: [edit], world: "key-leases", options, caughtBy: ["key-leases"] };
}

export const KEY_LEASE_MUTANTS: readonly Mutant[] = Object.freeze([
  mutant(
    "lease-deletes-a-detached-key",
    "The end of a lease deletes a key that was written again without it.",
    {
      file: TABLE,
      find: "entry?.version === version ? entry : undefined",
      replace: "version > 0 ? entry : undefined",
    },
  ),
  mutant("lease-is-renewed-on-one-shard", "A round of renewals reaches only the first shard of a lease.", {
    file: "src/library/api/locks/lease-shards.ts",
    find: "const shards = [...known.keys()];",
    replace: "const shards = [...known.keys()].slice(0, 1);",
  }),
  mutant(
    "lease-ignores-a-split",
    "The holder of a lease does not renew it on the shard that a split has added.",
    {
      file: "src/library/api/locks/lease-shards.ts",
      find: "holdersOf(former, this.#count, count)",
      replace: "holdersOf(former, this.#count, count).slice(0, 1)",
    },
    { shards: 1, faults: ["key-leases", "split"] },
  ),
  {
    ...mutant(
      "merge-forgets-leases",
      "The leased keys of a merged shard stay for ever.",
      {
        file: "src/storage/shard/locks/lock-table.ts",
        find: 'else if (record.type === "lease") this.leases.restore(record);',
        replace: 'else if (record.type === "lease") return;',
      },
      { shards: 4, faults: ["key-leases", "merge"] },
    ),
    // The comparison of a merged shard with its two halves includes leases, and runs before a lease can end.
    caughtBy: ["key-leases", "one-owner"],
  },
  mutant("guard-takes-any-holder", "A shard applies a guarded transaction although its ticket has ended.", {
    file: "src/storage/shard/transactions/transaction.ts",
    find: "return shard.locks.isHeld(ticket);",
    replace: 'return key.startsWith("lock:") || shard.locks.isHeld(ticket);',
  }),
  mutant(
    "lock-passes-on-during-a-guarded-commit",
    "A lock passes on while a prepared transaction relies on it, so the former holder writes after its successor has begun.",
    {
      file: "src/storage/shard/locks/lock-table.ts",
      find: "return this.#shard.claimed.reliesOn(ticket.lock.name, ticket);",
      replace: "return ticket.id < 0;",
    },
    { shards: 4 },
  ),
]);

/** Bugs of read replicas. */
import type { Mutant } from "./mutant.ts";

function mutant(name: string, what: string, file: string, find: string, replace: string): Mutant {
  const edits = [{ file: `src/library/read-replica/${file}`, find, replace }];
  return { name, what, edits, world: "read-replicas", caughtBy: ["read-replicas"] };
}

export const REPLICA_MUTANTS: readonly Mutant[] = Object.freeze([
  mutant(
    "replica-serves-while-loading",
    "A replica answers reads during its first copy: they see some shards and not others.",
    "read-replica.ts",
    "if (this.#capacityError !== null) return this.#capacityError;\n    if (this.#isLoading)",
    "if (this.#capacityError !== null) return this.#capacityError;\n    if (this.copy.source === null)",
  ),
  mutant(
    "replica-advances-beside-a-resent-shard",
    "While one shard is sent again, the changes of the others are applied at once: reads see half of a transaction.",
    "replica-copy.ts",
    "staged.waiting.push(record);",
    "this.shard(record.shard).applyRecord(record);",
  ),
  mutant(
    "replica-log-spans-a-resent-shard",
    "The log goes on after a shard was sent again: after a restart the replica lacks what came in between.",
    "replica-store.ts",
    "if (!continues) for",
    "if (!continues && nowMs < 0) for",
  ),
  mutant(
    "replica-snapshot-counts-before-it-is-whole",
    "A snapshot is written under its final name: a kill meanwhile leaves no usable copy.",
    "replica-store.ts",
    "await files.append(draft, Buffer.concat(pieces));",
    'await files.append(draft.replace("draft", "snapshot"), Buffer.concat(pieces));\n      await files.rename(draft.replace("draft", "snapshot"), draft);',
  ),
  mutant(
    "replica-accepts-an-old-cut",
    "A wait for acknowledged writes ends with a cut that began before it: a writer does not read its write.",
    "read-replica.ts",
    "this.#reached.cut >= cut",
    "this.#reached.cut >= cut - 1",
  ),
]);

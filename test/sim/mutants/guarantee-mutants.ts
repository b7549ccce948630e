/** Bugs that lose or half apply what a script, a queue, a backup or a failed call has promised. */
import type { Mutant } from "./mutant.ts";

export const GUARANTEE_MUTANTS: readonly Mutant[] = Object.freeze([
  {
    name: "script-stops-at-a-claim",
    what: "A script fails halfway because a command that waits behind it names one of its undeclared keys.",
    edits: [
      {
        file: "src/execution/scripts/script-run.ts",
        find: "    this.#isUnbound = false;\n",
        replace:
          "    this.#isUnbound = false;\n" +
          '    if (this.shardApi.shard.isClaimed(key) && !this.order.keys.includes(key)) return "BUSY the key is locked";\n',
      },
    ],
    world: "scripts",
    caughtBy: ["scripts"],
  },
  {
    name: "script-keeps-writes-at-a-limit",
    what: "A script that exceeds a limit keeps the writes that it has made.",
    edits: [
      {
        file: "src/execution/scripts/lua-scripts.ts",
        find: "undo(rolledBack(text))",
        replace: "rolledBack(text)",
      },
    ],
    world: "scripts",
    caughtBy: ["scripts"],
  },
  {
    name: "script-uses-a-locked-key",
    what: "A script writes to an undeclared key that a prepared transaction has locked.",
    edits: [
      {
        file: "src/storage/shard/transactions/key-locks.ts",
        find: "    if (guarded === null) return true;",
        replace: "    if (guarded === null || keys !== null) return true;",
      },
    ],
    world: "scripts",
    caughtBy: ["scripts"],
  },
  {
    name: "read-passes-a-prepared-write",
    what: "A read takes a key that a prepared transaction writes for one that it only reads, and does not wait.",
    edits: [
      {
        file: "src/storage/shard/transactions/two-phase-participant.ts",
        find: "(step) => step.command !== null",
        replace: "(step) => step.command === null",
      },
    ],
    world: "transactions",
    // A slow link keeps a transaction prepared on one shard while it is already committed on another.
    options: { shards: 2, clients: 0, faults: ["transactions", "slow-link", "heavy-tail"] },
    caughtBy: ["transactions"],
  },
  {
    name: "stale-function-is-committed",
    what: "Cross-shard execution trusts the source of a function that it has read from a replica which is behind.",
    edits: [
      {
        file: "src/requests/routing/cross-shard/attempt.ts",
        find: "checks.length === 0",
        replace: "checks.length >= 0",
      },
    ],
    world: "scripts",
    caughtBy: ["scripts"],
  },
  {
    name: "part-skips-its-dry-run",
    what: "A cross-shard transaction commits although one of its shards refuses a step at a limit.",
    edits: [
      {
        file: "src/storage/shard/transactions/dry-run.ts",
        find: "  return dryRun(shard, steps, index);",
        replace: "  return null;",
      },
    ],
    world: "scripts",
    caughtBy: ["scripts"],
  },
  {
    name: "trial-commits-at-a-limit",
    what: "Cross-shard execution commits what a script wrote before it exceeded a limit.",
    edits: [
      {
        file: "src/storage/shard/cross-shard/trial.ts",
        find: "mayWrite && isLimitReply(reply)",
        replace: "!mayWrite && isLimitReply(reply)",
      },
    ],
    world: "scripts",
    caughtBy: ["scripts"],
  },
  {
    name: "backup-ignores-prepared-parts",
    what: "A backup begins before its shard has applied its part of an acknowledged transaction.",
    edits: [
      {
        file: "src/requests/replica/read-barrier.ts",
        find: "awaited ??= new Set(prepared);",
        replace: "awaited ??= new Set();",
      },
    ],
    world: "scripts",
    caughtBy: ["scripts"],
  },
  {
    name: "late-element-is-dropped",
    what: "An element that arrives after its caller has aborted is not put back.",
    edits: [
      {
        file: "src/requests/routing/blocking/shard-waits.ts",
        find: "if (undo !== null) this.#putBacks",
        replace: "if (undo?.length === 0) this.#putBacks",
      },
    ],
    world: "typed-queues",
    caughtBy: ["queues"],
  },
  {
    name: "overdue-take-is-forgotten",
    what: "A take is given up at its deadline although the shard may have applied it.",
    edits: [
      {
        file: "src/requests/routing/shard-lane.ts",
        find: "request.isPersistent && request.uncertain > 0",
        replace: "request.isPersistent && request.uncertain < 0",
      },
    ],
    world: "typed-queues",
    caughtBy: ["queues"],
  },
  {
    name: "dropped-group-read-repeats",
    what: "A blocking XREADGROUP that the shard has dropped with its answer is silently sent again.",
    edits: [
      {
        file: "src/requests/routing/blocking/shard-waits.ts",
        find: "client.mayBeDropped = true;",
        replace: "client.mayBeDropped = false;",
      },
    ],
    world: "groups",
    caughtBy: ["groups"],
  },
  {
    name: "group-yields-deleted-entries",
    what: "A pending entry that was deleted is yielded without its fields.",
    edits: [
      {
        file: "src/storage/shard/jobs/job-picker.ts",
        find: "calls.stream.entries.get(id);",
        replace: "calls.stream.entries.get(id) ?? [];",
      },
    ],
    world: "groups",
    caughtBy: ["groups"],
  },
  {
    name: "job-guard-always-holds",
    what: "The guard of a job holds after another worker has taken it over and acknowledged it.",
    edits: [{ file: "src/storage/shard/queries/jobs.ts", find: "? 1 : GUARD_FAILED", replace: "? 1 : 1" }],
    world: "groups",
    caughtBy: ["groups"],
  },
  {
    name: "retry-acknowledges-job",
    what: "A job whose retry is asked for is acknowledged instead.",
    edits: [
      {
        file: "src/storage/shard/ops/group-work.ts",
        find: 'kind === "complete")',
        replace: 'kind === "complete" || kind === "retry")',
      },
    ],
    world: "groups",
    caughtBy: ["groups"],
  },
  {
    name: "dead-letter-stays-pending",
    what: "A job that moves to the dead letters is not acknowledged.",
    edits: [
      {
        file: "src/library/api/collections/stream-group.ts",
        find: "delivery.operations.acknowledge(), add]",
        replace: "add]",
      },
    ],
    world: "groups",
    caughtBy: ["groups"],
  },
  {
    name: "partial-writes-deny-changes",
    what: "A call of several writes reports its first failure as unambiguous although other writes were applied.",
    edits: [
      {
        file: "src/foundation/base/partial-writes.ts",
        find: "throw isPartial ? afterWrites(failures[0]) : failures[0];",
        replace: "throw isPartial && results.length < 0 ? afterWrites(failures[0]) : failures[0];",
      },
    ],
    world: "impatient-calls",
    caughtBy: ["impatient-calls"],
  },
  {
    name: "abort-denies-a-take",
    what: "An abort claims that nothing changed while the take is still in flight.",
    edits: [
      {
        file: "src/library/api/collections/collection-commands.ts",
        find: "const ambiguous = !waiting.leave();",
        replace: "const ambiguous = waiting.leave() && forMs < NO_WAIT;",
      },
    ],
    world: "impatient-calls",
    caughtBy: ["impatient-calls"],
  },
] satisfies readonly Mutant[]);

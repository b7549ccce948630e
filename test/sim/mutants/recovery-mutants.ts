/** Bugs in automatic recovery, and in what a shard must not reuse after it has lost log entries. */
import type { Mutant } from "./mutant.ts";

const AUTO_RECOVERY = "src/fleet/cluster/recovery/auto-recovery.ts";
const SHARD_STATE = "src/storage/shard/shard-state.ts";

export const RECOVERY_MUTANTS: readonly Mutant[] = Object.freeze([
  {
    name: "minority-recovers-too",
    what: "A node without the system group's majority forces that group as well: both sides of a partition recover.",
    edits: [
      {
        file: AUTO_RECOVERY,
        find: "if (map === null || !system.isLeader) {",
        replace: "if (map === null) {",
      },
      {
        file: AUTO_RECOVERY,
        find: "await recovery.runAsLeader(survey);",
        replace: "await (system.isLeader ? recovery.runAsLeader(survey) : (recovery as Recovery).run(lost));",
      },
    ],
    world: "auto-recovery-partition",
    caughtBy: ["scenario", "election-safety"],
  },
  {
    name: "recovery-does-not-wait",
    what: "Shards are recovered as soon as gossip has declared their nodes dead, so a short partition loses writes.",
    edits: [{ file: AUTO_RECOVERY, find: "nowMs - sinceMs >= afterMs", replace: "nowMs - sinceMs >= 0" }],
    world: "auto-recovery",
    caughtBy: ["scenario"],
  },
  {
    name: "reassigned-shard-is-not-recovered",
    what: "A shard without replicas counts as healthy because the map has assigned it to live nodes: it stays down.",
    edits: [
      {
        file: "src/fleet/cluster/recovery/recovery-plan.ts",
        find: "if (canElect && !isGone) return null;",
        replace: "if (canElect) return null;",
      },
    ],
    world: "auto-recovery",
    caughtBy: ["scenario"],
  },
  {
    name: "recovered-shard-reuses-sessions",
    what: "A shard that restarts empty hands out session ids again: one node's writes are taken for retries of another's.",
    edits: [{ file: SHARD_STATE, find: "    this.sessions.raiseLastId(floor);\n", replace: "" }],
    world: "auto-recovery",
    caughtBy: ["scenario"],
  },
  {
    name: "watchers-miss-a-recovery",
    what: "Watchers are not told that changes were lost, and near caches keep values that no longer exist.",
    edits: [{ file: SHARD_STATE, find: "    this.observers.historyLost();\n", replace: "" }],
    world: "auto-recovery",
    caughtBy: ["scenario"],
  },
  {
    name: "recovered-shard-restarts-its-tokens",
    what: "A shard that restarts empty counts fencing tokens from its revision instead of the wall clock: they fall.",
    edits: [
      {
        file: "src/storage/shard/locks/lock-ops.ts",
        find: "shard.locks.tokens.beginEra(era, wallMs);",
        replace: "shard.locks.tokens.beginEra(era, isRecovery ? 0 : wallMs);",
      },
      // The end of a refill raises the tokens too, which would hide the bug in nearly every seed.
      {
        file: "src/storage/shard/locks/lock-ops.ts",
        find: "    shard.locks.tokens.raiseTo(wallMs);\n",
        replace: "",
      },
    ],
    world: "auto-recovery",
    caughtBy: ["scenario"],
  },
  {
    name: "lost-shard-serves-before-refill",
    what: "A recovered shard answers reads while it is still empty.",
    edits: [
      {
        file: "src/requests/replica/repair-gate.ts",
        find: 'if (closed.has(shard)) return "closed";',
        replace: 'if (closed.has(shard)) return "tags";',
      },
    ],
    world: "shard-refill",
    caughtBy: ["scenario"],
  },
  {
    name: "lagging-survivor-replaces-backup",
    what: "A surviving replica is kept although the backup is ahead of it.",
    edits: [
      {
        file: "src/streams/backup/restore/refill.ts",
        find: "mark.sequence > lastIndex",
        replace: "mark.sequence < 0",
      },
    ],
    world: "shard-refill",
    caughtBy: ["scenario"],
  },
  {
    name: "lost-tag-records-stay-lost",
    what: "Values that survive the loss of their tag record can no longer be invalidated.",
    edits: [
      {
        file: "src/streams/backup/restore/tag-repair.ts",
        find: "if (parsed === null) return;",
        replace: "if (parsed === null || recovered.size > 0) return;",
      },
    ],
    world: "shard-refill",
    caughtBy: ["scenario"],
  },
  {
    name: "holder-misses-recovery",
    what: "A holder believes in a lost lock until its next renewal.",
    edits: [
      { file: "src/requests/routing/locks/process-locks.ts", find: "use.verify?.();", replace: "void use;" },
    ],
    world: "shard-refill",
    caughtBy: ["scenario"],
  },
  {
    name: "remembered-list-is-evidence",
    what: "The last answer of a seed provider counts as evidence while the provider fails.",
    edits: [
      {
        file: "src/fleet/cluster/recovery/loss-witness.ts",
        find: "poller.listedWithin(periodMs);",
        replace: "poller.listedWithin(periodMs) ?? (poller.problems.length > 0 ? current : null);",
      },
    ],
    world: "provider-in-partition",
    caughtBy: ["joint-configuration-safety"],
  },
  {
    name: "one-omission-is-evidence",
    what: "A machine counts as gone as soon as one answer of the seed provider omits it.",
    edits: [
      {
        file: "src/fleet/cluster/recovery/loss-witness.ts",
        find: "firstIn(recent, lost)",
        replace: "firstIn(current, lost)",
      },
    ],
    world: "majority-unlisted",
    caughtBy: ["scenario"],
  },
  {
    name: "survivor-recovers-without-votes",
    what: "A survivor recovers the system group on its own provider's word.",
    edits: [
      {
        file: "src/fleet/cluster/recovery/system-recovery.ts",
        find: "agreeing * 2 > nodes",
        replace: "agreeing > 0",
      },
    ],
    world: "provider-in-partition",
    caughtBy: ["joint-configuration-safety"],
  },
]);

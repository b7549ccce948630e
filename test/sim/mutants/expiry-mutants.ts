/** Bugs that let a time to live fall behind real time, or run ahead of it. */
import type { Mutant } from "./mutant.ts";

export const EXPIRY_MUTANTS: readonly Mutant[] = Object.freeze([
  {
    name: "downtime-does-not-count",
    what: "A new leader goes on from the last stamp, however long the fleet was down.",
    edits: [
      {
        file: "src/requests/replica/clocks/shard-clocks.ts",
        find: "    lead.group.machineClock.step(byMs);\n",
        replace: "",
      },
    ],
    world: "downtime",
    caughtBy: ["scenario"],
  },
  {
    name: "ttl-starts-when-the-part-ends",
    what: "A prepared part runs at the time of its `end`, so its keys get their whole TTL after a restart.",
    edits: [
      {
        file: "src/storage/shard/transactions/two-phase-participant.ts",
        find: "STORED_SINCE.conditionsAtVote : STORED_SINCE.partsAtVote;",
        replace: "STORED_SINCE.conditionsAtVote : Number.MAX_SAFE_INTEGER;",
      },
    ],
    world: "downtime",
    caughtBy: ["scenario"],
  },
  {
    name: "prepared-ttl-ignores-downtime",
    what: "A new leader does not step the clock of a shard whose only TTLs are in a prepared part.",
    edits: [
      {
        file: "src/requests/replica/clocks/shard-clocks.ts",
        find: "heldSince(Number.POSITIVE_INFINITY).length > 0",
        replace: "heldSince(Number.NEGATIVE_INFINITY).length > 0",
      },
    ],
    world: "downtime",
    caughtBy: ["scenario"],
  },
  {
    name: "fastest-wall-clock-wins",
    what: "One wall clock that has jumped forward decides how long the fleet was down.",
    edits: [
      {
        file: "src/requests/replica/clocks/elapsed-time.ts",
        find: "const machineMs = lowerMedian(plausible);",
        replace: "const machineMs = Math.max(...plausible);",
      },
    ],
    world: "downtime",
    caughtBy: ["scenario", "expiry-never-early"],
  },
  {
    name: "local-reads-ignore-the-clock",
    what: "A replica without a leader serves keys for ever, because no entry says that they have expired.",
    edits: [
      {
        file: "src/storage/shard/shard-state.ts",
        find: "if (timeMs > committedMs) this.machineTimeMs = timeMs;",
        replace: "if (timeMs < 0) this.machineTimeMs = timeMs;",
      },
    ],
    world: "downtime",
    caughtBy: ["scenario"],
  },
  {
    name: "restarted-replica-trusts-its-clock",
    what: "After a restart a replica serves keys that expired during the downtime, until a leader has stepped the clock.",
    edits: [
      {
        file: "src/requests/replica/clocks/shard-clocks.ts",
        find: "mark.node === nodeId && mark.boot !== boot",
        replace: "mark.node === nodeId && mark.boot === boot",
      },
    ],
    world: "downtime",
    caughtBy: ["scenario"],
  },
  {
    name: "expired-fields-stay-visible",
    what: "Reads show expired fields until they are removed, which takes several entries if they are many.",
    edits: [
      {
        file: "src/storage/store/collections/hash-view.ts",
        find: "value.nextExpiryMs <= nowMs ?",
        replace: "value.nextExpiryMs <= -nowMs ?",
      },
    ],
    world: "field-expiry",
    caughtBy: ["scenario", "replicas-equal"],
  },
  {
    name: "fields-follow-the-wall-clock",
    what: "A new expiry in a hash derives the deadlines of its other fields from the wall clock, which may have jumped.",
    edits: [
      {
        file: "src/storage/store/collections/hash.ts",
        find: "    this.#expiries.set(field, limitedMs - epochMs, limitedMs);",
        replace: "    this.rebase(epochMs);\n    this.#expiries.set(field, limitedMs - epochMs, limitedMs);",
      },
    ],
    world: "field-expiry",
    caughtBy: ["scenario", "replicas-equal"],
  },
  {
    name: "snapshot-forgets-field-expiries",
    what: "A replica that loads a key block does not index its hashes with expiring fields.",
    edits: [
      {
        file: "src/storage/store/engine/block-loader.ts",
        find: "if (isExpiringHash(value))",
        replace: "if (isExpiringHash(value) && keyBytes < 0)",
      },
    ],
    world: "field-expiry",
    caughtBy: ["scenario", "replicas-equal"],
  },
] satisfies readonly Mutant[]);

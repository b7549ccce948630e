/** Bugs in splits of shards. */
import type { FaultKind } from "../../../src/sim/fault-kind.ts";
import type { Mutant } from "./mutant.ts";

const SPLITTER = "src/storage/shard/split/shard-splitter.ts";

/** The faults of a world in which `workloads` run while shards split. */
function during(...workloads: readonly FaultKind[]): NonNullable<Mutant["options"]> {
  return { faults: ["split", "heavy-tail", ...workloads] };
}

export const SPLIT_MUTANTS: readonly Mutant[] = Object.freeze([
  {
    name: "child-begins-empty",
    what: "The keys that leave the parent do not reach the child.",
    edits: [
      {
        file: SPLITTER,
        find: "    shard.keyspace = keyspace;\n    const { halvings",
        replace: "    const { halvings",
      },
    ],
    world: "split",
    caughtBy: ["one-owner"],
  },
  {
    name: "parent-keeps-the-keys-of-its-child",
    what: "After a split, both halves have the keys of the child.",
    edits: [{ file: SPLITTER, find: "shard.keyspace = keyspace.staying;", replace: "" }],
    world: "split",
    caughtBy: ["one-owner", "keys-on-their-shard"],
  },
  {
    name: "child-is-not-opened",
    what: "A parent gives up half of its hash values, and no shard takes them.",
    edits: [{ file: SPLITTER, find: "if (!pending.foundsChild) return;", replace: "if (pending) return;" }],
    world: "split",
    caughtBy: ["one-owner"],
  },
  {
    name: "child-counts-versions-from-zero",
    what: "A key of the child gets a version that it has had before.",
    edits: [
      {
        file: SPLITTER,
        find: "changeHistoryBytesMax, parent.revision)",
        replace: "changeHistoryBytesMax, 0)",
      },
    ],
    world: "split",
    caughtBy: ["group-alive", "linearizability"],
  },
  {
    name: "write-in-flight-is-sent-to-the-child",
    what: "A router that learns of a split sends its unanswered writes again, although the parent may have applied them.",
    edits: [
      {
        file: "src/requests/routing/splits/handover.ts",
        find: 'if (pending.kind !== "write" || pending.uncertain === 0) unsent.push',
        replace: "unsent.push",
      },
    ],
    world: "split",
    options: during("pipelines"),
    caughtBy: ["linearizability", "counters", "pipelines"],
  },
  {
    name: "later-write-overtakes-a-held-one",
    what: "After a split, a new request is sent before an earlier one for the same key has been refused and sent again.",
    edits: [
      {
        file: "src/requests/routing/splits/handover.ts",
        find: "    if (isOrdered(request)) for (const family of this.#familiesOf(request)) this.#blocked.add(family);",
        replace: "    void request;",
      },
    ],
    world: "split",
    options: during("pipelines"),
    caughtBy: ["pipelines"],
  },
  {
    name: "split-ignores-prepared-transactions",
    what: "A shard splits while a transaction holds keys, whose commit then does not reach the child.",
    edits: [
      { file: SPLITTER, find: "pending === null || shard.claimed.count !== 0", replace: "pending === null" },
    ],
    world: "split",
    options: { ...during("transactions", "cross-shard"), shards: 2 },
    caughtBy: ["transactions", "cross-shard", "keys-on-their-shard"],
  },
  {
    name: "locks-stay-behind",
    what: "A held lock whose name goes to the child is free there.",
    edits: [
      {
        file: SPLITTER,
        find: "locks: recordsOfHalf(locks, leaves),",
        replace: "locks: recordsOfHalf(locks, () => false),",
      },
    ],
    world: "split",
    options: during("locks"),
    caughtBy: ["lock-exclusion", "lock-tokens"],
  },
  {
    name: "child-restarts-without-its-parent",
    what: "A child without a checkpoint is opened after a restart with only its own log, and lacks the keys of its parent.",
    edits: [
      {
        file: "src/consensus/host/group-splits.ts",
        find: "return groups.filter(({ group }) => usable.has(group) && !this.#children.has(group));",
        replace:
          "return groups.map((each) => (this.#children.delete(each.group) ? { ...each, checkpoint: null } : each));",
      },
      {
        file: "src/consensus/host/group-splits.ts",
        find: "isTaken: group.takeCheckpoint()",
        replace: "isTaken: () => false",
      },
    ],
    world: "split",
    options: { faults: ["split", "crash"], storage: "disk", nodes: 3 },
    caughtBy: ["replicas-equal", "group-alive"],
  },
]);

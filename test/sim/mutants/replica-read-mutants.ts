/** Bugs in linearizable reads at a local replica. @see docs/decisions/0001-request-lanes.md */
import type { Mutant } from "./mutant.ts";

export const REPLICA_READ_MUTANTS: readonly Mutant[] = [
  {
    name: "deposed-leader-confirms-read",
    what: "A leader takes the word of a voter that is in a later term, and confirms a read that misses its successor's writes.",
    edits: [
      {
        file: "src/consensus/raft/reading.ts",
        find: "leading === null || term !== state.term ||",
        replace: "leading === null || term < state.term ||",
      },
    ],
    world: "partitions",
    caughtBy: ["fresh-reads", "linearizability"],
  },
  {
    name: "read-ignores-outgoing-voters",
    what: "In a joint configuration an incoming voter confirms a read, while the outgoing voters have elected another leader.",
    edits: [
      {
        file: "src/consensus/raft/reading.ts",
        find: "(votersOutgoing.length === 0 || areMajority(votersOutgoing, self, other))",
        replace: "votersOutgoing.length >= 0",
      },
    ],
    world: "moves",
    caughtBy: ["joint-configuration-safety"],
  },
  {
    name: "earlier-write-confirms-read",
    what: "A write that was sent before a read arrived counts as the confirmation of that read.",
    edits: [
      {
        file: "src/requests/routing/shard-lane.ts",
        find: 'sealed[0]?.kind === "write" ? sealed[0] : null',
        replace: 'this.#pending.first?.kind === "write" ? this.#pending.first : null',
      },
    ],
    world: "partitions",
    options: { nodes: 3, clients: 64, chaosMs: 10_000, faults: ["heavy-tail"] },
    caughtBy: ["linearizability"],
  },
  {
    name: "replica-read-before-apply",
    what: "A follower answers a confirmed read before it has applied the leader's commit index.",
    edits: [
      {
        file: "src/requests/routing/replica-reads/replica-reads.ts",
        find: "      each.index = index;",
        replace: "      each.index = Math.max(1, Math.min(index, group?.raft.applied ?? index));",
      },
    ],
    world: "partitions",
    caughtBy: ["linearizability"],
  },
  {
    name: "replica-read-ignores-split",
    what: "A replica that has split neither tells its router nor checks the keys of a read, and reports those that have moved as absent.",
    edits: [
      {
        file: "src/requests/replica/confirmed-reads.ts",
        find: " || isMisplacedQuery(cache, query);",
        replace: ";",
      },
      {
        file: "src/control/node/assembly/shard-machines.ts",
        find: "      node.router.noteLayout(layoutVersion);\n",
        replace: "",
      },
    ],
    world: "late-map",
    caughtBy: ["scenario"],
  },
  {
    name: "replica-read-ignores-locks",
    what: "A replica answers for a key that a prepared transaction has locked, and so shows half of that transaction.",
    edits: [
      {
        file: "src/requests/replica/confirmed-reads.ts",
        find: "return cache.hasToWait(query) || ",
        replace: "return ",
      },
    ],
    world: "transactions",
    options: { nodes: 3, shards: 8, clients: 0, faults: ["transactions", "pause"] },
    caughtBy: ["transactions"],
  },
  {
    name: "replica-read-ignores-expiry",
    what: "A replica judges expiry by its newest entry instead of the leader's time, and returns a key that has expired.",
    edits: [
      {
        file: "src/requests/routing/replica-reads/replica-reads.ts",
        find: "      each.nowMs = nowMs;",
        replace: "      each.nowMs = 0;",
      },
    ],
    world: "wrong-clocks",
    caughtBy: ["scenario"],
  },
];

/** Bugs that show when a replica catches up with a full or busy shard. */
import type { Mutant } from "./mutant.ts";

export const CATCH_UP_MUTANTS: readonly Mutant[] = Object.freeze([
  {
    name: "writers-outrun-the-copy",
    what: "Writers are never slowed for a copy, so its backlog overflows and it needs snapshot after snapshot.",
    edits: [
      {
        file: "src/consensus/host/catch-up/lagging-members.ts",
        find: "    creditSources.add(catchUp);\n",
        replace: "    void creditSources;\n",
      },
    ],
    world: "busy-copy",
    caughtBy: ["scenario"],
  },
  {
    name: "leader-holds-the-whole-backlog",
    what: "No entries are sent beside a snapshot, so the leader holds them in addition to its former values.",
    edits: [
      {
        file: "src/consensus/host/snapshot-transfer.ts",
        find: "        backlog.pump();\n",
        replace: "",
      },
    ],
    world: "busy-copy",
    caughtBy: ["scenario"],
  },
  {
    name: "buffered-backlog-is-not-replayed",
    what: "The leader goes on with its log before the receiver has replayed the entries that it has buffered.",
    edits: [
      {
        file: "src/consensus/host/snapshot-transfer.ts",
        find: "    await backlog.replay();\n",
        replace: "",
      },
    ],
    world: "busy-copy",
    caughtBy: ["scenario"],
  },
  {
    name: "slow-copy-holds-writers-for-good",
    what: "A leader slows its writers for a copy however slow that is.",
    edits: [
      {
        file: "src/consensus/host/catch-up/credit-source.ts",
        find: "const SLOW_TICKS_MAX = 30;",
        replace: "const SLOW_TICKS_MAX = 30_000;",
      },
    ],
    world: "hopeless-copy",
    caughtBy: ["scenario"],
  },
  {
    name: "overdue-write-waits-for-a-copy",
    what: "A write waits for a slow follower until its deadline, although a majority is healthy.",
    edits: [
      {
        file: "src/requests/replica/admission.ts",
        find: "    if (slowed !== undefined) slowed.overdueTo = sequence;\n",
        replace: "",
      },
    ],
    world: "slow-follower",
    caughtBy: ["scenario"],
  },
  {
    name: "read-waits-behind-delayed-writes",
    what: "A read of another key stays in its lane behind the writes that wait for a slow follower.",
    edits: [
      {
        file: "src/requests/routing/passing-reads.ts",
        find: "    let hasRoom = true;\n",
        replace: "    let hasRoom = false;\n",
      },
    ],
    world: "slow-follower",
    caughtBy: ["scenario"],
  },
  {
    name: "former-pages-are-not-counted",
    what: "A large value counts as 16 KiB of former values, however much of it writes have replaced during a copy.",
    edits: [
      {
        file: "src/storage/store/engine/segment-snapshot.ts",
        find: "    this.#preImages.noteChange(created);\n",
        replace: "",
      },
    ],
    world: "copy-of-a-large-value",
    caughtBy: ["scenario"],
  },
  {
    name: "arriving-bytes-are-not-confirmed",
    what: "The receiver of a long frame stays silent, so the sender closes the link and begins again.",
    edits: [
      {
        file: "src/network/transport/frame-stream.ts",
        find: "      this.#confirm(bytes.length);\n",
        replace: "",
      },
    ],
    world: "distant-replica",
    caughtBy: ["scenario"],
  },
  {
    name: "short-gap-costs-a-snapshot",
    what: "A leader keeps only its usual log for a follower that is briefly away.",
    edits: [
      {
        file: "src/consensus/host/catch-up/catch-up-memory.ts",
        find: "const REACH_SHARE_MAX = 1 / 2;",
        replace: "const REACH_SHARE_MAX = 0;",
      },
    ],
    world: "full-follower-returns",
    caughtBy: ["scenario"],
  },
  {
    name: "follower-holds-two-states",
    what: "A full follower builds the state of a snapshot beside its old one.",
    edits: [
      {
        file: "src/consensus/host/snapshot-receiver.ts",
        find: '    groups.discardState(group, "its snapshot does not fit beside it");\n',
        replace: "",
      },
    ],
    world: "full-follower-returns",
    caughtBy: ["scenario"],
  },
]);

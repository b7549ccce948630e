/**
 * Bugs of what surrounds the core on a node: waiters, time, snapshots, the memory of removed replicas.
 */
import type { Mutant } from "./mutant.ts";

export const HOST_MUTANTS: readonly Mutant[] = Object.freeze([
  {
    name: "waiter-answered-by-another-leaders-entry",
    what:
      "Whoever waits for an entry goes on waiting when leadership is lost, and is answered by whatever is applied at its " +
      "index: a write is acknowledged that never happened.",
    edits: [
      {
        file: "src/consensus/host/entry-waiters.ts",
        find: "waiter.index === entry.index && waiter.term === entry.term && results !== null",
        replace: "waiter.index === entry.index && results !== null",
      },
      {
        file: "src/consensus/host/entry-waiters.ts",
        find: "    this.#waiters = this.#waiters.filter((waiter) => waiter.term === keptTerm);\n",
        replace: "",
      },
      {
        file: "src/consensus/host/entry-waiters.ts",
        find: "...lost.flatMap(({ sinks }) => sinks)",
        replace: "...lost.flatMap(() => [])",
      },
    ],
    world: "elections",
    caughtBy: ["linearizability", "group-alive", "crash", "counters"],
  },
  {
    name: "read-before-applied",
    what:
      "A granted read is answered at once, not when the machine has applied up to the index it was granted for: it may " +
      "miss writes that were asked before it.",
    edits: [
      {
        file: "src/consensus/host/group-reads.ts",
        find: "      if (reads.index > applied) {",
        replace: "      if (applied < 0) {",
      },
    ],
    world: "disks",
    options: { faults: ["overload", "slow-disk", "isolation", "pause"] },
    caughtBy: ["counters", "linearizability"],
  },
  {
    name: "expiry-by-wall-clock",
    what: "Machine time follows the wall clock: when that jumps by an hour, keys expire an hour early.",
    edits: [
      {
        file: "src/consensus/host/machine-clock.ts",
        find: "    return Math.floor(this.#anchorMachineMs + (localMs - this.#anchorLocalMs));",
        replace:
          "    const elapsedMs = this.#clock.wallMs() - this.#anchorLocalMs;\n" +
          "    return Math.floor(this.#anchorMachineMs + Math.max(0, elapsedMs));",
      },
      {
        file: "src/consensus/host/machine-clock.ts",
        find: "    this.#anchorMachineMs = stampMs;\n    this.#anchorLocalMs = this.#clock.nowMs();",
        replace: "    this.#anchorMachineMs = stampMs;\n    this.#anchorLocalMs = this.#clock.wallMs();",
      },
      {
        file: "src/consensus/host/machine-clock.ts",
        find: "    this.#clock = clock;\n    this.#anchorLocalMs = clock.nowMs();",
        replace: "    this.#clock = clock;\n    this.#anchorLocalMs = clock.wallMs();",
      },
    ],
    world: "clocks",
    caughtBy: ["expiry-never-early"],
  },
  {
    name: "machine-time-from-the-first-stamp",
    what:
      "A follower anchors machine time at the first stamp it applied and never again: what its clock counted while the " +
      "group had no leader is added, and keys expire early.",
    edits: [
      {
        file: "src/consensus/host/machine-clock.ts",
        find: "    if (this.#leading) return;",
        replace: "    if (this.#leading || this.#anchorMachineMs > 0) return;",
      },
    ],
    world: "clocks",
    caughtBy: ["expiry-never-early"],
  },
  {
    name: "tombstone-forgotten",
    what:
      "A node that destroys its replica keeps no memory of it: when it is given the group again it comes back below the " +
      "term it promised, and votes anew.",
    edits: [
      {
        file: "src/consensus/host/multi-raft.ts",
        find: "    this.#tombstones.set(id, tombstone);\n    this.#drop(group);\n",
        replace: "    this.#drop(group);\n",
      },
    ],
    world: "churn",
    caughtBy: ["monotonic", "one-cluster"],
  },
  {
    name: "commands-stamped-before-ready",
    what:
      "A new leader stamps commands before it has applied what was committed before it: its idea of machine time is older, " +
      "runs through times without a leader, and keys expire early.",
    edits: [
      {
        file: "src/consensus/host/raft-group.ts",
        find: "    return this.isReadyLeader && !this.raft.transferring;",
        replace: "    return this.isLeader && !this.raft.transferring;",
      },
    ],
    world: "clocks",
    caughtBy: ["expiry-never-early"],
  },
  {
    name: "damage-forgets-the-end",
    what:
      "A replica whose stored data is damaged forgets where its log ended: it votes for those who lack what it had " +
      "acknowledged.",
    edits: [
      {
        file: "src/consensus/log-store/store-replay.ts",
        find: "    const end = endOfLog(indexed);\n",
        replace: "    const end = { ...endOfLog(indexed), index: 0 as never };\n",
      },
    ],
    world: "disks",
    options: { swarm: false, faults: ["bit-flip", "large-values", "crash"] },
    caughtBy: ["monotonic"],
  },
  {
    name: "lost-log-goes-unnoticed",
    what:
      "A voter whose disk lost its log does not say so: its leader believes that it holds what it had acknowledged, and it is " +
      "never filled again.",
    edits: [
      {
        file: "src/consensus/raft/following.ts",
        find: "  if (heartbeat.commit > lastIndex) {\n",
        replace: "  if (heartbeat.commit > Number.MAX_SAFE_INTEGER) {\n",
      },
    ],
    world: "disks",
    options: { swarm: false, faults: ["bit-flip", "large-values", "crash"] },
    caughtBy: ["liveness"],
  },
  {
    name: "frames-over-those-that-wait",
    what:
      "The bytes of a frame are written over with the next one although the network has not taken them yet: what arrives is a " +
      "mixture of both.",
    edits: [
      {
        file: "src/network/transport/frame-stream.ts",
        find: "      this.#startOver(isFree && bytes <= REUSED_BYTES_MAX);",
        replace: "      this.#startOver(bytes <= REUSED_BYTES_MAX || isFree);",
      },
    ],
    world: "load",
    options: { faults: ["large-values", "overload", "bulk-reads", "stream-stall"] },
    caughtBy: ["liveness", "log-matching", "counters"],
  },
  {
    name: "checkpoint-of-one-slice",
    what: "A checkpoint keeps a view of each slice, and all slices lie in the same bytes: the disk gets the last one again and again.",
    edits: [
      {
        file: "src/consensus/host/group-checkpoints.ts",
        find: "underWay.writer.write(new Uint8Array(slice))",
        replace: "underWay.writer.write(slice)",
      },
    ],
    world: "disks",
    options: { swarm: false, faults: ["large-values", "crash"] },
    caughtBy: ["group-alive"],
  },
  {
    name: "failed-state-is-kept",
    what: "A machine that failed within an entry keeps its state, and the entry is tried again on top of its own first half.",
    edits: [
      {
        file: "src/consensus/host/quarantine/entry-guard.ts",
        find: '    this.isDamaged = true;\n    this.halt = halt;\n    recovery.setAside(!this.#deps.isDurable || halt.kind !== "failed");\n',
        replace: "",
      },
    ],
    world: "failing-entry",
    caughtBy: ["whole-entries"],
  },
  {
    name: "deaths-are-not-counted",
    what: "Each start counts its predecessor's death as the first one, so an entry that ends the process does so for ever.",
    edits: [
      {
        file: "src/consensus/host/quarantine/apply-journal.ts",
        find: "before?.skips === mark.skips ? before.count + 1 : 1",
        replace: "1",
      },
    ],
    world: "failing-entry",
    caughtBy: ["scenario"],
  },
  {
    name: "one-stale-mark-quarantines",
    what: "One mark in the journal is enough for a quarantine, although a power loss can leave one.",
    edits: [
      {
        file: "src/consensus/host/quarantine/entry-guard.ts",
        find: "death.count >= FAILURES_MAX",
        replace: "death.count >= 1",
      },
    ],
    world: "failing-entry",
    caughtBy: ["whole-entries"],
  },
  {
    name: "gossip-overrules-a-responsive-link",
    what: "A follower forgets a leader that it still hears when gossip accuses it, so a healed partition causes elections.",
    edits: [
      {
        file: "src/consensus/host/multi-raft.ts",
        find: "!this.#peerWatch.isResponsive(node)",
        replace: "true",
      },
    ],
    world: "idle-partition",
    caughtBy: ["scenario"],
  },
] satisfies readonly Mutant[]);

/**
 * Bugs of the way of a request: numbering, retries, hints about leaders.
 */
import type { Mutant } from "./mutant.ts";

export const NODE_MUTANTS: readonly Mutant[] = Object.freeze([
  {
    name: "address-read-once",
    what: "A node whose machine gets another address goes on naming the old one: a fleet that has moved is never whole again.",
    edits: [
      { file: "src/control/node/membership/own-address.ts", find: "    onMoved(previous);\n", replace: "" },
    ],
    world: "partitions",
    options: { faults: ["address-change"] },
    caughtBy: ["liveness"],
  },
  {
    name: "retry-takes-a-new-number",
    what: "A write that is sent again gets a new number in its session: the shard cannot know that it was applied before.",
    edits: [
      {
        file: "src/requests/routing/shard-lane.ts",
        find: '    if (request.kind === "write" && request !== this.#opening && request.session === 0) this.#number(request);\n',
        replace: '    if (request.kind === "write" && request !== this.#opening) this.#number(request);\n',
      },
    ],
    world: "partitions",
    caughtBy: ["linearizability", "counters"],
  },
  {
    name: "unknown-taken-for-not-applied",
    what:
      "When the deadline passes after an attempt of unknown outcome, the caller is told that nothing was changed, though " +
      "the write may have been applied.",
    edits: [
      {
        file: "src/requests/routing/pending-request.ts",
        find: '    if (why !== "unknown") this.uncertain--;\n',
        replace: "    this.uncertain--;\n",
      },
    ],
    world: "partitions",
    caughtBy: ["linearizability", "counters"],
  },
  {
    name: "uncertain-write-refused-for-want-of-a-quorum",
    what:
      "When a shard has lost its majority, all who wait are told that nothing was changed, also those whose write may have been " +
      "applied, or will be when the majority is back.",
    edits: [
      {
        file: "src/requests/routing/pending-request.ts",
        find: '"write" ? request.uncertain === 0 :',
        replace: '"write" ? true :',
      },
    ],
    world: "partitions",
    options: { nodes: 3, shards: 4, chaosMs: 40_000, faults: ["isolation"] },
    caughtBy: ["linearizability", "counters"],
  },
  {
    name: "batched-reads-before-writes",
    what: "The reads of a turn are sent before its writes, and miss writes that their program made earlier.",
    edits: [
      {
        file: "src/requests/routing/batches/open-batches.ts",
        find: "BATCH_KINDS.flatMap(",
        replace: "[...BATCH_KINDS].reverse().flatMap(",
      },
    ],
    world: "partitions",
    options: { faults: ["pipelines", "isolation"] },
    caughtBy: ["pipelines"],
  },
  {
    name: "dissolved-batch-takes-new-numbers",
    what: "The writes of a batch lose their sequence numbers when they are retried one by one, and are applied a second time.",
    edits: [
      {
        file: "src/requests/routing/shard-lane.ts",
        find: "      if (isHeldBack || !this.#send(request, target)) this.#stallForRoom();\n",
        replace:
          "      if (batch.writer !== null) request.session = 0;\n      if (isHeldBack || !this.#send(request, target)) this.#stallForRoom();\n",
      },
    ],
    world: "partitions",
    caughtBy: ["linearizability", "counters"],
  },
  {
    name: "failed-round-not-fenced",
    what: "A node that has refused a write as a follower accepts the next one as the leader, ahead of the first.",
    edits: [
      {
        file: "src/requests/routing/round-fences.ts",
        find: "round !== NO_ROUND && round <=",
        replace: "round === NO_ROUND && round <",
      },
    ],
    world: "leader-returns",
    caughtBy: ["scenario"],
  },
  {
    name: "encoded-set-keeps-the-expiry",
    what: "A SET that is applied from its bytes leaves the expiry of its key as it was.",
    edits: [
      {
        file: "src/storage/shard/open-key.ts",
        find: "expiresAtMs !== NEVER_MS || this.#formerExpiryMs !== NEVER_MS",
        replace: "expiresAtMs !== NEVER_MS",
      },
    ],
    world: "partitions",
    caughtBy: ["linearizability", "replicas-equal"],
  },
  {
    name: "encoded-increment-keeps-the-version",
    what: "A counter that is changed in its record gets the version of the change before.",
    edits: [
      {
        file: "src/storage/shard/open-key.ts",
        find: "digits, shard.revision + 1))",
        replace: "digits, shard.revision))",
      },
    ],
    world: "partitions",
    caughtBy: ["linearizability", "replicas-equal"],
  },
  {
    name: "own-writes-forgotten",
    what: "A replica that is behind what its own node has acknowledged answers local reads.",
    edits: [
      {
        file: "src/requests/routing/router.ts",
        find: "return lane === undefined ? 0 : lane.localReads.floor.index;",
        replace: "return lane === undefined ? 0 : 0;",
      },
    ],
    world: "partitions",
    caughtBy: ["own-writes"],
  },
  {
    name: "zone-replica-answers-too-early",
    what: "A read in the own zone does not say which entry the replica must have applied.",
    edits: [
      { file: "src/requests/routing/zone-reads.ts", find: "to.varint(floor);", replace: "to.varint(0);" },
    ],
    world: "zones",
    caughtBy: ["own-writes"],
  },
  {
    name: "bulk-answers-before-consensus",
    what:
      "Large answers to other nodes do not wait for room on their link, and one that cannot take them is given up: " +
      "clients that read in bulk cut the ways of consensus.",
    edits: [
      {
        file: "src/requests/routing/forwarding.ts",
        find: "    if (answer.bytes < LARGE_ANSWER_BYTES_MIN && this.#write(channel, answer)) return;\n",
        replace:
          '    if (!this.#write(channel, answer)) channel.destroy(new Error("the peer does not take its answers"));\n' +
          "    if (answer.number >= 0) return;\n",
      },
    ],
    world: "bulk-readers",
    caughtBy: ["scenario"],
  },
  {
    name: "stale-leader-hint-sticks",
    what:
      "A hint about a leader is never replaced by one of a higher term, nor doubted when the node it names does not lead: " +
      "requests go there for ever, against the promise that every node of a whole fleet serves.",
    edits: [
      {
        file: "src/fleet/cluster/leader-table.ts",
        find: "    if (term < known.term || (term === known.term && known.leader !== null)) return false;\n",
        replace: "    if (term < known.term || known.leader !== null) return false;\n",
      },
      {
        file: "src/fleet/cluster/leader-table.ts",
        find: "    if (known.leader === node) this.#set(group, null, known.term);\n",
        replace: "",
      },
      {
        file: "src/fleet/cluster/leader-table.ts",
        find: "      if (term <= known.term || known.leader === null) return false;\n",
        replace: "      if (term >= 0) return false;\n",
      },
    ],
    world: "everything",
    caughtBy: ["liveness"],
  },
  {
    name: "founds-without-listening",
    what: "A process without seeds founds a cluster as soon as it starts, though members of its old one reach its address.",
    edits: [
      {
        file: "src/fleet/cluster/founding/joining.ts",
        find: "listening.isOver && mayFound()",
        replace: "mayFound()",
      },
    ],
    world: "founders",
    caughtBy: ["one-answer"],
  },
  {
    name: "nobody-looks-for-the-founder",
    what: "Members look for a seed that is gone every ten seconds only: a founder that is started again hears nobody, and founds anew.",
    edits: [
      {
        file: "src/control/node/joining/cluster-probe.ts",
        find: "    gossip.look(place.address, place.resident ?? self);\n",
        replace: "",
      },
    ],
    world: "founders",
    caughtBy: ["one-answer"],
  },
  {
    name: "second-cluster-answers-on",
    what: "A founder that was cut off when it was started again goes on answering when its old cluster reaches it.",
    edits: [
      {
        file: "src/control/node/joining/other-clusters.ts",
        find: "if (seeks !== null && this.#owner === null && wasAlwaysOneMachine(this.#node))",
        replace: "if (seeks !== null && this.#owner !== null && wasAlwaysOneMachine(this.#node))",
      },
    ],
    world: "founders",
    caughtBy: ["one-answer"],
  },
  {
    name: "leaves-before-others-hold-it",
    what:
      "A node that leaves in order does not wait until others hold what it holds: two at once take the majority of a shard in memory " +
      "with them.",
    edits: [
      {
        file: "src/control/node/lifecycle/drain.ts",
        find: '    return !this.#node.control.isListed || (this.#policy !== "until-safe" && isWholeStop(this.#node));\n',
        replace: "    return true;\n",
      },
    ],
    world: "moves",
    caughtBy: ["liveness", "counters"],
  },
  {
    name: "feed-begins-late",
    what: "A feed records the effects of a shard from a later moment than that of its snapshot: a replica of Redis misses what came between.",
    edits: [
      {
        file: "src/streams/changes/redis-feed/stream-feed.ts",
        find: 'if (event.type === "commit") this.#queue(event.records);\n    else if',
        replace: 'if (event.type === "commit") return;\n    else if',
      },
    ],
    world: "feeds",
    caughtBy: ["feeds"],
  },
] satisfies readonly Mutant[]);

/**
 * Bugs that the simulator found in the product, planted again: each is its fix, taken back. A seed tells one version of the
 * code one history and another version another one, so this is how a bug stays found. Each has a test of its own besides; some
 * have nothing but that (among them dials that do not say whom they look for, half-open links that are believed, removed members
 * that are served for ever, doubted leaders that stay unknown, terms without a leader that block hints), because later fixes
 * heal what they did before a run ends.
 */
import type { Mutant } from "./mutant.ts";

export const FOUND_BUGS: readonly Mutant[] = Object.freeze([
  {
    name: "slices-beyond-a-piece",
    what:
      "A snapshot's slices go into a bulk stream as they are: one value beyond a piece of the stream, and its shard can never be " +
      "copied to another node.",
    edits: [
      {
        file: "src/consensus/host/snapshot-transfer.ts",
        find: "const cutter = new SliceCutter(source);",
        replace: "const cutter = source;",
      },
      {
        file: "src/consensus/host/snapshot-receiver.ts",
        find: "        joiner.write(piece);\n",
        replace: "        this.#loadingOf(header).restore.write(piece);\n",
      },
    ],
    world: "load",
    options: { faults: ["large-values", "join", "leave"] },
    caughtBy: ["liveness"],
  },
  {
    name: "former-life-has-its-say",
    what:
      "A join of a former life of a node, delayed, is taken for its newest: the map forgets what it knew of the present one, " +
      "such as that it is leaving.",
    edits: [
      {
        file: "src/fleet/cluster/map-machine.ts",
        find: "  if (existing !== null && !formerBoots.includes(existing.boot)) {\n",
        replace:
          "  if (existing !== null && !formerBoots.includes(existing.boot) && !sameAddress(existing.address, address)) {\n",
      },
    ],
    world: "restarts",
    // Whom a newcomer asks to let it in stands still; the newcomer dies, comes back and is let in by another; then the first goes on.
    caughtBy: ["present-lives"],
  },
  {
    name: "drain-is-asked-once",
    what:
      "A leaving node asks once to be drained. A leader that gives it up for dead while it is silent takes it back when it is " +
      "heard again, and counts on it: it never gets away.",
    edits: [
      {
        file: "src/control/node/lifecycle/drain.ts",
        find:
          "      await until(() => this.#isFree() || !isCountedOn(node), MAP_DELAY_MS);\n" +
          "      while (!(await until(() => this.#isFree() || isCountedOn(node), MAP_POLL_MS)))",
        replace: "      while (!(await until(() => this.#isFree(), MAP_POLL_MS)))",
      },
      // This verdict does no harm by itself.
      {
        file: "src/fleet/cluster/member-verdicts.ts",
        find: '  return state === "draining";\n',
        replace: "  return false;\n",
      },
    ],
    world: "silent-leaver",
    caughtBy: ["scenario"],
  },
  {
    name: "reads-overtake-held-writes",
    what:
      "While commands are held (leadership is handed over, or the leader is not ready) reads that came after them are asked: they " +
      "do not see what was asked before.",
    edits: [
      {
        file: "src/consensus/host/raft-group.ts",
        find: "    if (this.#reads.areNew && this.#batchSinks.length === 0) this.#askReads();\n",
        replace: "    if (this.#reads.areNew) this.#askReads();\n",
      },
    ],
    world: "disks",
    options: { clients: 30, faults: ["overload", "slow-disk", "isolation", "pause"] },
    caughtBy: ["counters"],
  },
  {
    name: "sinks-taken-before-the-trailer",
    what: "A command that is submitted while an entry is built leaves its sink behind, so the next entry's replies go to the wrong requests.",
    edits: [
      {
        file: "src/consensus/host/raft-group.ts",
        find: "    const sinks = this.#batchSinks;\n    this.#batchSinks = [];\n    const { counts",
        replace: "    const { counts",
      },
      {
        file: "src/consensus/host/raft-group.ts",
        find: "    const trailer = ",
        replace: "    const sinks = this.#batchSinks;\n    this.#batchSinks = [];\n    const trailer = ",
      },
      // This edit only widens the race. The periodic task nearly always notices a new replica before the next entry does.
      {
        file: "src/requests/replica/clocks/shard-clocks.ts",
        find: "      else this.#followConfiguration(lead);",
        replace: "      else void lead;",
      },
    ],
    world: "reshard",
    options: { shards: 4, clients: 12, chaosMs: 6_000, faults: ["drain", "changes"] },
    caughtBy: ["group-alive"],
  },
]);

/** Bugs that split a cluster or lose writes when machines return, join or retire. */
import type { Mutant } from "./mutant.ts";

const TIMELINES = "src/control/node/recovery/timelines.ts";

function mutant(
  name: string,
  what: string,
  world: string,
  file: string,
  find: string,
  replace: string,
): Mutant {
  return { name, what, world, edits: [{ file, find, replace }], caughtBy: ["one-history"] };
}

export const HISTORY_MUTANTS: readonly Mutant[] = Object.freeze([
  mutant(
    "returning-node-ignores-its-successor",
    "A node opens the state on its disk although a recovery has superseded it: a stopped majority returns as a second cluster.",
    "recoveries",
    "src/control/node/recovery/successor-check.ts",
    'latest)) return "superseded";',
    'latest)) return "current";',
  ),
  mutant(
    "concurrent-recoveries-are-not-ordered",
    "Two recoveries that did not know of each other count as one timeline: both sides go on.",
    "recoveries",
    "src/fleet/cluster/recovery/timeline.ts",
    "  if (left.id === right.id) return 0;\n",
    '  if (left.id !== "") return 0;\n',
  ),
  mutant(
    "discarded-writes-are-not-reported",
    "A superseded node gives up writes that it has acknowledged, and says nothing.",
    "recoveries",
    TIMELINES,
    "if (fork === undefined || beyond.length === 0) return earlier;",
    "if (fork === undefined || beyond.length >= 0) return earlier;",
  ),
  mutant(
    "node-votes-with-a-shortened-log",
    "A log that has lost its end passes for complete: its node helps to elect one that lags, and acknowledged writes are gone.",
    "turnover",
    "src/consensus/log-store/store-replay.ts",
    "if (to !== EVERY_RECORD && lastSequence < to)",
    "if (to !== EVERY_RECORD && lastSequence < 0)",
  ),
  mutant(
    "replacement-is-ready-without-its-copies",
    "A new node is ready as soon as it can forward requests: a rolling replacement destroys the majority.",
    "turnover",
    "src/control/status/health/start-gate.ts",
    '#reason: string | null = "this node is checking that its replicas are in place";',
    "#reason: string | null = null;",
  ),
  mutant(
    "stop-keeps-needed-votes",
    "Nodes with disks that stop together keep their votes, although other machines stay.",
    "turnover",
    "src/control/node/lifecycle/vote-hand-over.ts",
    "  await drainVotes(node, untilMs, isCancelled);\n",
    "  await drainVotes(node, 0, isCancelled);\n",
  ),
  mutant(
    "join-that-names-itself-does-nothing",
    "A join resolves at once if the list names the node itself: programs with one list stay separate clusters.",
    "joining-programs",
    "src/control/node/joining/join.ts",
    "    const unsettled = silent.find(",
    "    if (others.length < named.length) return true;\n    const unsettled = silent.find(",
  ),
  mutant(
    "leave-cuts-off-accepted-writes",
    "A node that leaves closes while its program's writes are in flight: they fail as ambiguous.",
    "joining-programs",
    "src/control/node/lifecycle/shutdown.ts",
    "    await this.#lastWrites.finishRequests();\n",
    "",
  ),
]);

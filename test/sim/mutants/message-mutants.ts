/** Bugs in the delivery of the messages of scripts. */
import type { Mutant } from "./mutant.ts";

const BACKLOG = "src/requests/pubsub/logged/backlog.ts";

export const MESSAGE_MUTANTS: readonly Mutant[] = Object.freeze([
  {
    name: "logged-messages-overtake-each-other",
    what: "A response carries the messages of its entries in the wrong order.",
    edits: [{ file: BACKLOG, find: "messages.push([", replace: "messages.unshift([" }],
    world: "merge",
    options: { faults: ["publishing", "pause"], clients: 0 },
    caughtBy: ["publishing"],
  },
  {
    name: "next-leader-skips-messages",
    what: "A subscriber's node continues at the end of the next leader's log instead of its own position.",
    edits: [
      {
        file: BACKLOG,
        find: 'const after = read.mode === "start" ?',
        replace: 'const after = read.mode !== "wait" ?',
      },
    ],
    world: "merge",
    options: { faults: ["publishing", "isolation"], clients: 0 },
    caughtBy: ["publishing"],
  },
  {
    name: "rolled-back-script-publishes",
    what: "The messages of a transaction are delivered although a limit has rolled it back.",
    edits: [
      {
        file: "src/requests/replica/quarantine/held-changes.ts",
        find: "this.messages.rollBack(messages);",
        replace: "void messages;",
      },
    ],
    world: "merge",
    options: { faults: ["publishing"], chaosMs: 3_000, clients: 0 },
    caughtBy: ["publishing"],
  },
]);

/** Bugs that show only in lasting partial partitions. */
import type { Mutant } from "./mutant.ts";

export const RELAY_MUTANTS: readonly Mutant[] = Object.freeze([
  {
    name: "relay-forwards-one-direction",
    what: "A relay passes on what the dialling node sends, but not the responses.",
    edits: [{ file: "src/transport/relay/tunnels.ts", find: "pipe(onward, incoming);", replace: "" }],
    world: "broken-links",
    caughtBy: ["scenario"],
  },
  {
    name: "relay-is-safe-to-stop",
    what: "A node calls itself safe to stop while two others depend on it as their relay.",
    edits: [
      { file: "src/node/status/health-reports.ts", find: "relays: relays.inUse,", replace: "relays: []," },
    ],
    world: "broken-links",
    caughtBy: ["scenario"],
  },
]);

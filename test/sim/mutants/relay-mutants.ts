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
]);

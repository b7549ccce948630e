/**
 * Bugs of what programs build on keys.
 */
import { LOCK_MUTANTS } from "./lock-mutants.ts";
import type { Mutant } from "./mutant.ts";

export const DATA_MUTANTS: readonly Mutant[] = Object.freeze([
  {
    name: "old-cluster-not-abandoned",
    what: "A client that rejoins leaves its calls, watches and locks attached to the cluster that is gone.",
    edits: [
      {
        file: "src/library/client/rejoining-client.ts",
        find: "previous.abandon(new",
        replace: "void (previous && new",
      },
    ],
    world: "client-outlives-cluster",
    caughtBy: ["scenario"],
  },
  ...LOCK_MUTANTS,
] satisfies readonly Mutant[]);

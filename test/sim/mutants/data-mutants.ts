/**
 * Bugs of what programs build on keys.
 */
import type { Mutant } from "./mutant.ts";

export const DATA_MUTANTS: readonly Mutant[] = Object.freeze([
  {
    name: "old-cluster-not-abandoned",
    room: "client",
    what: "A client that rejoins leaves its calls, watches and locks attached to the cluster that is gone.",
    edits: [
      {
        file: "src/client/rejoining-client.ts",
        find: "previous.abandon(new",
        replace: "void (previous && new",
      },
    ],
    world: "client-outlives-cluster",
    caughtBy: ["scenario"],
  },
  {
    name: "lock-without-an-end",
    room: "data",
    what: "A holder that was paused or cut off believes in its lock until it hears better, when others have had it for long.",
    edits: [
      {
        file: "src/data/lock.ts",
        find: "this.#source.clock.nowMs() < this.#lease.untilMs\n",
        replace: "this.#lease.untilMs > 0\n",
      },
    ],
    world: "locks",
    caughtBy: ["locks"],
  },
] satisfies readonly Mutant[]);

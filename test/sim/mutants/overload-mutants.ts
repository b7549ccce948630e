/** Bugs that show when large writes wait for their window. */
import type { Mutant } from "./mutant.ts";

export const OVERLOAD_MUTANTS: readonly Mutant[] = Object.freeze([
  {
    name: "small-write-passes-the-window",
    what: "A large write waits for its window while later writes of its lane are sent, so a pipeline loses its order.",
    edits: [
      {
        file: "src/requests/routing/shard-lane.ts",
        find: "      if (this.#stalled) break;\n",
        replace: "      if (this.#isBackedUp && this.#newLargeBytes(batch) === 0) this.#stalled = false;\n",
      },
    ],
    world: "bulk-pipelines",
    caughtBy: ["scenario"],
  },
  {
    name: "sent-write-is-refused-as-busy",
    what: "A lane that is backed up also refuses writes that it has sent, so a write that has failed for certain is applied.",
    edits: [
      {
        file: "src/requests/routing/shard-lane.ts",
        find: "      if (request.finished || batchOf(request).wasSent) continue;\n",
        replace: "      if (request.finished) continue;\n",
      },
    ],
    world: "bulk-pipelines",
    caughtBy: ["scenario"],
  },
]);

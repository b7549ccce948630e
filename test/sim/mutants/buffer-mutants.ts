/** Bugs in the ownership of pooled buffers. The simulator poisons each buffer at its last release, so a later read finds rubbish. */
import type { Edit, Mutant } from "./mutant.ts";

function mutant(name: string, what: string, edit: Edit): Mutant {
  return {
    name,
    what,
    edits: [edit],
    world: "load",
    options: { faults: ["large-values", "overload", "bulk-reads", "stream-stall"] },
    caughtBy: ["liveness", "log-matching", "counters", "state-machine-safety"],
  };
}

export const BUFFER_MUTANTS: readonly Mutant[] = Object.freeze([
  mutant(
    "link-releases-unsent-bytes",
    "A link releases the entries and batches that it has borrowed before the network has taken them.",
    {
      file: "src/network/transport/frame-stream.ts",
      find: "this.#givenBytes - this.#connection.bufferedBytes",
      replace: "this.#givenBytes",
    },
  ),
  mutant(
    "log-does-not-retain-its-frame",
    "A follower keeps an entry in the buffer of its frame without retaining it, so the next frame is written over the entry.",
    {
      file: "src/foundation/encoding/byte-slab.ts",
      find: "fillsBuffer(bytes) && retain(bytes)",
      replace: "fillsBuffer(bytes)",
    },
  ),
  {
    name: "reply-does-not-retain-its-value",
    what: "A reply refers to the buffer of a stored value without retaining it, so sending the reply releases the store's reference.",
    edits: [{ file: "src/execution/resp/resp-writer.ts", find: "    retain(bytes);\n", replace: "" }],
    world: "redis",
    caughtBy: ["redis", "replicas-equal"],
  },
]);

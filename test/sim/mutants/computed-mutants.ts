/** Bugs by which `getOrSet` stores or serves an invalidated value, or leaves tag records behind. */
import type { Edit, Mutant } from "./mutant.ts";

function mutant(name: string, what: string, edit: Edit, options: Mutant["options"] = {}): Mutant {
  return {
    name,
    what,
    edits: [edit],
    world: "computed-values",
    options,
    caughtBy: ["computed-values"],
  };
}

export const COMPUTED_MUTANTS: readonly Mutant[] = Object.freeze([
  mutant(
    "absent-key-keeps-guard",
    "Deleting an absent key leaves its load in flight and its remembered miss.",
    {
      file: "src/storage/shard/ops/delete.ts",
      find: "      shard.dropGuard(key);\n",
      replace: "",
    },
  ),
  mutant("put-keeps-guard", "A load in flight overwrites what was put meanwhile.", {
    file: "src/storage/shard/shard-state.ts",
    find: 'if (type === "put" || type === "update" || type === "delete") this.dropGuard(key);',
    replace: 'if (type === "delete") this.dropGuard(key);',
  }),
  mutant(
    "late-caller-shares-load",
    "A call that begins after an invalidation is given the result of an older load.",
    {
      file: "src/library/api/computed/computed-values.ts",
      find: "result !== null && call.begunAt < result.validAt",
      replace: "result !== null",
    },
  ),
  mutant("clear-skips-guards", "Clearing a namespace removes only its values.", {
    file: "src/library/api/namespace.ts",
    find: "[guardedKeysUnder, keysUnder, guardedKeysUnder]",
    replace: "[guardedKeysUnder, keysUnder].slice(1)",
  }),
  mutant(
    "tag-record-evicted",
    "A tag record is evicted like a value, and the next invalidation finds nothing.",
    {
      file: "src/storage/shard/eviction/victims.ts",
      find: 'isTagRecord(key, entry) ? "pinned" : "evictable"',
      replace: 'isTagRecord(key, entry) ? "evictable" : "evictable"',
    },
  ),
  mutant("evicted-mark-forgotten", "Once its mark is evicted, a tag counts as never invalidated.", {
    file: "src/storage/shard/shard-state.ts",
    find: "Math.max(this.marksCompleteSinceMs, setAtMs)",
    replace: "Math.min(this.marksCompleteSinceMs, setAtMs)",
  }),
  mutant(
    "mark-age-taken-as-exact",
    "An invalidation in the first millisecond of a load counts as older.",
    {
      file: "src/library/api/computed/tags.ts",
      find: "ageMs - CLOCK_RESOLUTION_MS >",
      replace: "ageMs >",
    },
    // The rounding decides only if the answers are fast.
    { nodes: 1, shards: 1, chaosMs: 8_000, faults: ["computed-values"] },
  ),
  mutant("full-node-refuses-invalidation", "A tag cannot be invalidated while its mark does not fit.", {
    file: "src/library/api/computed/tags.ts",
    find: "if (!isFull) throw error;",
    replace: "if (isFull) throw error;",
  }),
  mutant("sweep-ignores-guards", "The tag sweep removes a key that is being loaded from its records.", {
    file: "src/requests/replica/tag-sweep.ts",
    find: "versions?.[2 * at] === 0 && versions[2 * at + 1] === 0",
    replace: "versions?.[2 * at] === 0",
  }),
  mutant(
    "tag-records-stay",
    "Tag records are never swept.",
    {
      file: "src/requests/replica/tag-sweep.ts",
      find: "while (this.#budget > 0)",
      replace: "while (this.#budget < 0)",
    },
    { limits: "none" },
  ),
]);

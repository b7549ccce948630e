/** Bugs by which a range misses, repeats or invents keys. */
import type { Edit, Mutant } from "./mutant.ts";

function mutant(name: string, what: string, edit: Edit): Mutant {
  return { name, what, edits: [edit], world: "key-ranges", caughtBy: ["scenario"] };
}

export const RANGE_MUTANTS: readonly Mutant[] = Object.freeze([
  mutant("range-ignores-split", "A listing accepts the pages of the shards that it knew before a split.", {
    file: "src/requests/contracts/indexed-range.ts",
    find: "if (router.shardMap.version === mapVersion) return",
    replace: "if (router.shardMap.version >= mapVersion) return",
  }),
  mutant(
    "range-ignores-transactions",
    "A listing leaves out the keys that a committed transaction has yet to create.",
    {
      file: "src/storage/shard/queries/key-range.ts",
      find: "(name) => isWithin(spans, name)).sort()",
      replace: "(name) => isWithin([], name)).sort()",
    },
  ),
  mutant("range-repeats-cursor", "A page begins with the last key of the page before it.", {
    file: "src/storage/shard/queries/key-range.ts",
    // biome-ignore lint/suspicious/noTemplateCurlyInString: this is source text
    find: "from = `${after}\\0`",
    replace: "from = after",
  }),
]);

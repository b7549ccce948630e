/**
 * Bugs of hashes, lists, sets and streams, and of those who wait for them.
 */
import type { Mutant } from "./mutant.ts";

export const COLLECTION_MUTANTS: readonly Mutant[] = Object.freeze([
  {
    name: "growth-trusts-the-estimate",
    what: "A command that computes a new value does not check the limit of its entry: the leader's estimate was made before its source existed.",
    edits: [
      {
        file: "src/storage/shard/store-value.ts",
        find: "return shard.entryMeter.refusalOfGrowth(key.length + bytes + overheadOf(shard.costs, key), 1);",
        replace: "return shard.entryMeter.refusalOfGrowth(0 * overheadOf(shard.costs, key), 1);",
      },
    ],
    world: "amplifying",
    caughtBy: ["entry-limits"],
  },
  {
    name: "snapshot-shares-pages",
    what: "A snapshot reads the list of pages that the collection goes on to change: a new replica has members of another moment.",
    edits: [
      {
        file: "src/storage/store/collections/table-pages.ts",
        find: "this.#seed, this.#pages.copy())",
        replace: "this.#seed, this.#pages)",
      },
    ],
    world: "collections",
    caughtBy: ["replicas-equal", "collections"],
  },
  {
    name: "copy-shares-writable-pages",
    what: "A paged string goes on writing to the pages that it shares with a copy: a replica that has loaded both from a snapshot differs.",
    edits: [
      { file: "src/storage/store/collections/paged-string.ts", find: "    this.#token = {};\n", replace: "" },
    ],
    world: "amplifying",
    caughtBy: ["replicas-equal"],
  },
  {
    name: "chance-remembers",
    what: "What an entry draws depends on how much was drawn before it, which a new replica does not know: SPOP removes others there.",
    edits: [
      { file: "src/storage/store/deterministic-random.ts", find: "      this.#drawn = 0;\n", replace: "" },
    ],
    world: "collections",
    caughtBy: ["replicas-equal", "collections"],
  },
  {
    name: "waiting-is-answered-twice",
    what: "A shard keeps the answer that a client has fetched: its element is taken for one that nobody wants, and put back.",
    edits: [
      {
        file: "src/storage/shard/blocking/blocked-clients.ts",
        find: "    this.#answered.delete(name);\n",
        replace: "",
      },
    ],
    world: "queues",
    caughtBy: ["waiting"],
  },
  {
    name: "late-pop-across-shards-is-dropped",
    what: "A pop on several shards is given up at its deadline, so an element that it takes later reaches no client.",
    edits: [
      {
        file: "src/requests/routing/cross-shard/waits.ts",
        find: "canPutBack: waits.undo !== undefined,",
        replace: "canPutBack: false,",
      },
    ],
    world: "queues-across-shards",
    caughtBy: ["waiting"],
  },
  {
    name: "group-forgets-one",
    what: "A group forgets that it has read if it was given a single entry: the next consumer gets that, too.",
    edits: [
      {
        file: "src/execution/commands/stream/xreadgroup.ts",
        find: "  stream.groups.save(group);\n",
        replace: "  if (entries.length > 1) stream.groups.save(group);\n",
      },
    ],
    world: "queues",
    caughtBy: ["streams"],
  },
  {
    name: "popped-member-stays",
    what: "SPOP returns a member without removing it from its set.",
    edits: [
      {
        file: "src/execution/commands/set/members.ts",
        find: "    for (const member of members) set.value.delete(member);\n    set.save();\n    return count === null",
        replace: "    return count === null",
      },
    ],
    world: "collections",
    caughtBy: ["collections"],
  },
] satisfies readonly Mutant[]);

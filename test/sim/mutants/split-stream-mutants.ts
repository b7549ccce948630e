/** Bugs in how the change stream, read replicas and backups follow splits. */
import type { Mutant } from "./mutant.ts";

export const SPLIT_STREAM_MUTANTS: readonly Mutant[] = Object.freeze([
  {
    name: "snapshot-forgets-children",
    what: "A shard that has split meanwhile is sent again without its children: the consumer loses their keys.",
    edits: [
      {
        file: "src/streams/changes/stream/stream-intake.ts",
        find: "const shardCount = splitCount || this.#session.founding;",
        replace: "const shardCount = Math.min(splitCount || 1, this.merger.shardCountOf(shard));",
      },
    ],
    world: "split-changes",
    caughtBy: ["changes"],
  },
  {
    name: "copy-splits-off-an-empty-child",
    what: "A copy drops the keys that leave in a split, and begins the child without them.",
    edits: [
      {
        file: "src/streams/changes/stream/mirror.ts",
        find: "this.shard(child).splitter.adopt(half);",
        replace: "this.shard(child).splitter.adopt({ ...half, keyspace: half.keyspace.createEmpty() });",
      },
    ],
    world: "split-changes",
    caughtBy: ["changes"],
  },
  {
    name: "replica-reads-an-unborn-child",
    what: "After the first shard has split, a replica looks for keys in children that have not split off yet.",
    edits: [
      {
        file: "src/library/read-replica/partial-shard-map.ts",
        find: "return this.holderOf(super.shardOf(key));",
        replace: "return super.shardOf(key);",
      },
    ],
    world: "split-replicas",
    caughtBy: ["read-replicas"],
  },
  {
    name: "restore-stops-at-a-split",
    what: "A restore does not replay the changes after a split: keys return as they were before the split.",
    edits: [
      {
        file: "src/streams/backup/history/final-records.ts",
        find: 'if (record.type === "libraries") continue;',
        replace:
          'if (record.type === "libraries" || (event.type === "commit" && this.#index.shard(record.shard).splitter.count > 0)) continue;',
      },
    ],
    world: "fleet-from-bucket",
    caughtBy: ["scenario"],
  },
]);

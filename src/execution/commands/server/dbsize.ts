/** DBSIZE: how many keys the database has in all shards. */

import type { Reply } from "../../../storage/shard/reply.ts";
import { inDatabase } from "../database-arguments.ts";
import { defineCommand, NO_KEYS } from "../define-command.ts";
import { integerForm } from "../replies/reply-forms.ts";
import { commitSteps, needsSnapshot, readWhileUnchanged } from "../shared/cross-shard.ts";
import { allShards, gatherAll, sumOf } from "../shared/scatter-gather.ts";

export const DBSIZE = defineCommand({
  name: "dbsize",
  executes: "node",
  arity: 1,
  flags: ["readonly", "fast"],
  keys: NO_KEYS,
  family: "keyspace",
  order: "alone",
  group: "server",
  categories: ["keyspace"],
  syntax: "",
  summary: "Returns the number of keys in the database.",
  run(context) {
    const query = inDatabase(context, { type: "count" });
    const answer = (counts: readonly Reply[]): void => context.answer(integerForm, sumOf(counts));
    const countUnderLocks = (): void =>
      commitSteps(
        context,
        allShards(context.shardApi).map((shard) => ({ shard, command: null, query })),
        answer,
      );
    if (!needsSnapshot(context) || allShards(context.shardApi).length === 1)
      gatherAll(context, query, answer);
    else
      readWhileUnchanged(context, (check) =>
        gatherAll(context, query, (counts) =>
          check((isUnchanged) => (isUnchanged ? answer(counts) : countUnderLocks())),
        ),
      );
  },
});

/** DBSIZE: how many keys the database has in all shards. */

import { inDatabase } from "../database-arguments.ts";
import { defineCommand, NO_KEYS } from "../define-command.ts";
import { integerForm } from "../replies/reply-forms.ts";
import { gatherAll, sumOf } from "../shared/scatter-gather.ts";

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
  differences: "Counts the shards one after another, not at one moment.",
  run(context) {
    gatherAll(context, inDatabase(context, { type: "count" }), (counts) =>
      context.answer(integerForm, sumOf(counts)),
    );
  },
});

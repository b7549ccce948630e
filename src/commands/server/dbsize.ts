/** DBSIZE: how many keys the database has in all shards. */
import { keylessSpec } from "../command-spec.ts";
import { inDatabase } from "../database-arguments.ts";
import { allShards, gather, sumOf } from "../shared/scatter-gather.ts";
import { integerForm } from "../replies/reply-forms.ts";

export const DBSIZE = keylessSpec({
  name: "dbsize",
  arity: 1,
  flags: ["readonly", "fast"],
  family: "keyspace",
  order: "alone",
  group: "server",
  categories: ["keyspace"],
  syntax: "",
  summary: "Returns the number of keys in the database.",
  run(call) {
    const { door, consistency, timeoutMs } = call;
    const query = inDatabase(call, { type: "count" });
    gather(
      call,
      allShards(door),
      (shard, sink) => door.read(shard, query, consistency, timeoutMs, sink),
      (counts) => call.answer(integerForm, sumOf(counts)),
    );
  },
});

/** MOVE: a key with its value and expiry to another database. Both are on one shard, as a key has the same one in every database. */

import { keyOf, nameIn } from "../../../foundation/base/databases.ts";
import { ErrorReply } from "../../../storage/shard/reply.ts";
import { databaseArgument, refusalOfKey } from "../database-arguments.ts";
import { defineCommand, oneKey } from "../define-command.ts";
import { SAME_OBJECTS } from "../replies/error-text.ts";
import { integerForm } from "../replies/reply-forms.ts";

export const MOVE = defineCommand({
  name: "move",
  executes: "node",
  arity: 3,
  flags: ["write", "fast"],
  keys: oneKey("RW access update"),
  family: "write",
  order: "keys",
  group: "generic",
  categories: ["keyspace"],
  syntax: "key db",
  summary: "Moves a key to another database.",
  run(context) {
    const { shardApi, timeoutMs, database } = context;
    const from = context.arg(1);
    const target = databaseArgument(context.arg(2));
    if (typeof target === "string") {
      context.refuse(target);
      return;
    }
    if (target === database) {
      context.refuse(SAME_OBJECTS);
      return;
    }
    const tooLong = refusalOfKey(keyOf(from), target, shardApi.entry);
    if (tooLong !== null) {
      context.refuse(tooLong);
      return;
    }
    const rename = { type: "rename", from, to: nameIn(target, keyOf(from)), onlyIfAbsent: true } as const;
    shardApi.write(shardApi.shardOf(from), rename, timeoutMs, {
      reply(value) {
        const isMissing = value instanceof ErrorReply && value.code === "no-such-key";
        context.answer(integerForm, isMissing ? 0 : value);
      },
      fail: (error) => context.fail(error),
    });
  },
});

/** RANDOMKEY: some key, each as likely as any other: a shard is drawn by its size, then a key of it. */

import { shardId } from "../../../foundation/base/ids.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import type { CommandContext } from "../command-context.ts";
import { inDatabase } from "../database-arguments.ts";
import { defineCommand, NO_KEYS } from "../define-command.ts";
import { bulkForm, replyNumber } from "../replies/reply-forms.ts";
import { gatherAll, sumOf } from "../shared/scatter-gather.ts";

const DRAWS_MAX = 10;

export const RANDOMKEY = defineCommand({
  name: "randomkey",
  executes: "node",
  arity: 1,
  flags: ["readonly"],
  keys: NO_KEYS,
  family: "keyspace",
  order: "alone",
  group: "generic",
  syntax: "",
  summary: "Returns a random key name from the database.",
  listsKeys: true,
  run: (context) => draw(context, DRAWS_MAX),
});

/** Draws again when the shard that was drawn is empty by then: its keys may all have expired meanwhile. */
function draw(context: CommandContext, draws: number): void {
  const { shardApi, consistency, timeoutMs } = context;
  const count = inDatabase(context, { type: "count" });
  gatherAll(context, count, (counts) => {
    const keys = sumOf(counts);
    if (keys === 0) {
      context.answer(bulkForm, null);
      return;
    }
    const shard = shardId(shardHolding(counts, shardApi.randomU32() % keys));
    const query = inDatabase(context, { type: "random-key", pick: shardApi.randomU32() });
    shardApi.read(shard, query, consistency, timeoutMs, {
      reply: (key) => (key === null && draws > 1 ? draw(context, draws - 1) : context.answer(bulkForm, key)),
      fail: (error) => context.fail(error),
    });
  });
}

/** The index of the count that contains number `pick` when all are laid end to end. */
function shardHolding(counts: readonly Reply[], pick: number): number {
  let before = 0;
  for (const [shard, count] of counts.entries()) {
    before += replyNumber(count);
    if (pick < before) return shard;
  }
  return 0;
}

/**
 * KEYS: every key that matches a glob. It looks at some thousand keys at a time, so that nobody else waits for it, and refuses to answer in
 * part: what is too much for one reply is SCAN's work.
 */

import type { CremaError } from "../../../foundation/base/errors.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import type { ShardMap } from "../../../foundation/sharding/shard-map.ts";
import { ErrorReply, type Reply } from "../../../storage/shard/reply.ts";
import type { ReplySink } from "../../../storage/shard/shard-api.ts";
import type { CommandContext } from "../command-context.ts";
import { inDatabase } from "../database-arguments.ts";
import { defineCommand, NO_KEYS } from "../define-command.ts";
import { plainForm, replyArray, replyNumber } from "../replies/reply-forms.ts";
import { gatherAll, sumOf } from "../shared/scatter-gather.ts";

/** Keys in one answer. */
const KEYS_REPLY_MAX = 1_000_000;
/** Bytes of them. */
const KEYS_REPLY_BYTES_MAX = 64 * 1024 * 1024;
/** Keys looked at in one turn of the event loop. */
const LOOKED_AT_ONCE = 5_000;

export const KEYS = defineCommand({
  name: "keys",
  executes: "node",
  arity: 2,
  flags: ["readonly"],
  keys: NO_KEYS,
  family: "keyspace",
  order: "alone",
  group: "generic",
  categories: ["keyspace", "dangerous"],
  syntax: "pattern",
  summary: "Returns all key names that match a pattern.",
  differences:
    "Refused if more than 1,000,000 keys or 64 MiB match. Examines 5,000 keys at a time, so the result is not a snapshot.",
  listsKeys: true,
  run(context) {
    const walk = new KeysWalk(context, context.arg(1));
    if (context.arg(1) !== "*") {
      walk.begin();
      return;
    }
    // All keys are counted sooner than listed.
    const count = inDatabase(context, { type: "count" });
    gatherAll(context, count, (counts) => (sumOf(counts) > KEYS_REPLY_MAX ? walk.refuse() : walk.begin()));
  },
});

class KeysWalk implements ReplySink {
  readonly #context: CommandContext;
  readonly #pattern: string;
  readonly #keys: string[] = [];
  /** Found in the present shard, where it takes several steps: a key that is replaced meanwhile may be told again. */
  readonly #inShard = new Set<string>();
  #bytes = 0;
  /** null once the last shard has been read. */
  #shard: ShardId | null;
  #position = 0;
  #shardMap: ShardMap;

  constructor(context: CommandContext, pattern: string) {
    this.#context = context;
    this.#pattern = pattern;
    this.#shard = context.shardApi.shardMap.first;
    this.#shardMap = context.shardApi.shardMap;
  }

  begin(): void {
    const { shardApi, consistency, timeoutMs } = this.#context;
    const query = inDatabase(this.#context, {
      type: "scan",
      position: this.#position,
      count: LOOKED_AT_ONCE,
      pattern: this.#pattern,
    });
    shardApi.read(this.#shard as ShardId, query, consistency, timeoutMs, this);
  }

  refuse(): void {
    this.#context.refuse(`ERR more than ${KEYS_REPLY_MAX} keys match, use SCAN`);
  }

  reply(value: Reply): void {
    if (value instanceof ErrorReply) {
      this.#context.reply(value);
      return;
    }
    const [position, keys] = replyArray(value);
    if (this.#context.shardApi.shardMap !== this.#shardMap) this.#restart();
    else this.#take(replyArray(keys ?? []) as readonly string[], replyNumber(position));
    if (this.#keys.length > KEYS_REPLY_MAX) this.refuse();
    else if (this.#bytes > KEYS_REPLY_BYTES_MAX)
      this.#context.refuse(`ERR the keys that match have more than ${KEYS_REPLY_BYTES_MAX} bytes, use SCAN`);
    else if (this.#shard === null) this.#context.answer(plainForm, this.#keys);
    else this.#context.later(() => this.begin());
  }

  fail(error: CremaError): void {
    this.#context.fail(error);
  }

  /** After a split the walk would meet keys twice, and after a merge it would miss some. */
  #restart(): void {
    const { shardMap } = this.#context.shardApi;
    this.#shardMap = shardMap;
    this.#shard = shardMap.first;
    this.#position = 0;
    this.#bytes = 0;
    this.#keys.length = 0;
    this.#inShard.clear();
  }

  /** `position`: where the next step begins; 0 at the end of the shard. */
  #take(keys: readonly string[], position: number): void {
    const isWhole = this.#position === 0 && position === 0;
    for (const key of keys) {
      if (!isWhole) {
        if (this.#inShard.has(key)) continue;
        this.#inShard.add(key);
      }
      this.#keys.push(key);
      this.#bytes += key.length;
    }
    this.#position = position;
    if (position !== 0) return;
    this.#shard = this.#context.shardApi.shardMap.next(this.#shard as ShardId);
    this.#inShard.clear();
  }
}

/**
 * SCAN: walks the keys of all shards, one shard after the other. A cursor is position * shards + shard in decimal:
 * the node keeps nothing between two calls, and any node can go on where another stopped.
 */

import type { CremaError } from "../../../foundation/base/errors.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import type { ShardMap } from "../../../foundation/sharding/shard-map.ts";
import { ErrorReply, type Reply } from "../../../storage/shard/reply.ts";
import type { ReplySink } from "../../../storage/shard/shard-api.ts";
import type { CommandContext } from "../command-context.ts";
import { inDatabase } from "../database-arguments.ts";
import { defineCommand, NO_KEYS } from "../define-command.ts";
import { NOT_AN_INTEGER, SYNTAX_ERROR } from "../replies/error-text.ts";
import { plainForm, replyArray, replyNumber } from "../replies/reply-forms.ts";
import { clamped, parseInteger } from "../shared/number-arguments.ts";

/** As Redis: keys looked at when the client says nothing. */
const COUNT_DEFAULT = 10;
/** Keys looked at in one shard, whatever the client says. */
const COUNT_MAX = 100_000;
/** Shards asked in one call, so that a scan of many empty shards takes few calls and none takes long. */
const SHARDS_PER_CALL_MAX = 64;
/** Keys looked at in one turn of the event loop, which is not the client's to spend. */
const LOOKED_AT_ONCE = 5_000;
/** Bytes of keys after which a call ends, whatever it was to look at. */
const ANSWER_BYTES_MAX = 16 * 1024 * 1024;

export const SCAN = defineCommand({
  name: "scan",
  executes: "node",
  arity: -2,
  flags: ["readonly"],
  keys: NO_KEYS,
  family: "keyspace",
  order: "alone",
  group: "generic",
  syntax: "cursor [MATCH pattern] [COUNT count] [TYPE type]",
  summary: "Iterates over the key names in the database.",
  differences:
    "A cursor is valid on every node. A [cluster client](#cluster-clients) gets the keys of the node's slots. Shards are scanned one after another. A request may return more than COUNT keys; it examines at most 100,000 keys of a shard and returns at most 16 MiB. A scan begins again when shards merge. It ends regardless of writes, and is linearizable even after READONLY.",
  listsKeys: true,
  run(context) {
    const cursor = parseCursor(context.arg(1));
    if (cursor === null) {
      context.refuse("ERR invalid cursor");
      return;
    }
    const options = parseScanOptions(context.args);
    if (typeof options === "string") {
      context.refuse(options);
      return;
    }
    const start = context.shardApi.shardMap.parseCursor(cursor);
    if (start === null) context.refuse("ERR invalid cursor");
    else
      new ScanWalk(context, options, context.scanFilter?.(cursor === 0n) ?? null).ask(
        start.shard,
        start.position,
      );
  },
});

interface ScanOptions {
  readonly count: number;
  readonly pattern: string | null;
  /** Only keys whose values TYPE calls so; null: all. */
  readonly kind: string | null;
}

function parseScanOptions(args: readonly string[]): ScanOptions | string {
  let count = COUNT_DEFAULT;
  let pattern: string | null = null;
  let kind: string | null = null;
  for (let at = 2; at < args.length; at += 2) {
    const option = (args[at] as string).toUpperCase();
    const value = args[at + 1];
    if (value === undefined) return SYNTAX_ERROR;
    if (option === "COUNT") {
      const given = parseInteger(value);
      if (given === null) return NOT_AN_INTEGER;
      if (given < 1) return SYNTAX_ERROR;
      count = Math.min(clamped(given), COUNT_MAX);
    } else if (option === "MATCH") {
      pattern = value === "*" ? null : value;
    } else if (option === "TYPE") {
      kind = value.toLowerCase();
    } else {
      return SYNTAX_ERROR;
    }
  }
  return { count, pattern, kind };
}

/** An unsigned 64-bit integer, or null. */
function parseCursor(text: string): bigint | null {
  if (!/^[0-9]{1,20}$/.test(text)) return null;
  const value = BigInt(text);
  return value < 2n ** 64n ? value : null;
}

/** One call of SCAN: asks shard after shard until it has looked at enough, some thousand keys in each turn. */
class ScanWalk implements ReplySink {
  readonly #context: CommandContext;
  readonly #options: ScanOptions;
  readonly #filter: ((key: string) => boolean) | null;
  readonly #keys: Reply[] = [];
  readonly #shardMap: ShardMap;
  #shard: ShardId;
  #shardsLeft = SHARDS_PER_CALL_MAX;
  /** Keys of this shard that the client still wants looked at. */
  #wanted: number;
  #bytes = 0;
  /** Keys looked at in this turn. */
  #looked = 0;

  constructor(context: CommandContext, options: ScanOptions, filter: ((key: string) => boolean) | null) {
    this.#filter = filter;
    this.#context = context;
    this.#options = options;
    this.#shardMap = context.shardApi.shardMap;
    this.#shard = this.#shardMap.first;
    this.#wanted = options.count;
  }

  ask(shard: ShardId, position: number): void {
    const { shardApi, timeoutMs } = this.#context;
    const { pattern, kind } = this.#options;
    const count = Math.min(this.#wanted, LOOKED_AT_ONCE);
    this.#shard = shard;
    this.#wanted -= count;
    this.#looked += count;
    const scan = { type: "scan", position, count, pattern } as const;
    const query = inDatabase(this.#context, kind === null ? scan : { ...scan, kind });
    // A scan ends under writes only if one replica sees all its requests, so READONLY does not apply.
    shardApi.read(shard, query, "linearizable", timeoutMs, this);
  }

  reply(value: Reply): void {
    if (value instanceof ErrorReply) {
      this.#context.reply(value);
      return;
    }
    const [next, keys] = replyArray(value);
    const position = replyNumber(next);
    this.#take(replyArray(keys ?? []) as readonly string[]);
    const shards = this.#context.shardApi.shardMap;
    const nextShard = shards.next(this.#shard);
    const isFull = this.#keys.length >= this.#options.count || this.#bytes >= ANSWER_BYTES_MAX;
    if (shards.hasMergedSince(this.#shardMap)) {
      this.#finish(shards.formatCursor(shards.first, 0));
    } else if (position !== 0 && this.#wanted > 0 && this.#bytes < ANSWER_BYTES_MAX) {
      this.#askOn(this.#shard, position);
    } else if (position !== 0) {
      this.#finish(shards.formatCursor(this.#shard, position));
    } else if (nextShard === null) {
      this.#finish("0");
    } else if (isFull || --this.#shardsLeft === 0) {
      this.#finish(shards.formatCursor(nextShard, 0));
    } else {
      this.#wanted = this.#options.count;
      this.#askOn(nextShard, 0);
    }
  }

  #take(keys: readonly string[]): void {
    for (const key of keys) {
      if (this.#filter?.(key) === false) continue;
      this.#keys.push(key);
      this.#bytes += key.length;
    }
  }

  #askOn(shard: ShardId, position: number): void {
    if (this.#looked < LOOKED_AT_ONCE) {
      this.ask(shard, position);
      return;
    }
    this.#looked = 0;
    this.#context.later(() => this.ask(shard, position));
  }

  fail(error: CremaError): void {
    this.#context.fail(error);
  }

  #finish(cursor: string): void {
    this.#context.answer(plainForm, [cursor, this.#keys]);
  }
}

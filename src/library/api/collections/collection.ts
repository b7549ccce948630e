/**
 * The collection at one key, as a program uses it: what hashes, lists, sets and streams have in common. Redis clients see the same values, where
 * they are text.
 */

import { type CallOptions, checkOptions, readOptions } from "../../../requests/contracts/call-options.ts";
import { textFromBinary } from "../../../storage/shard-codec/binary-text.ts";
import { binaryOf, type CacheValue } from "../cache-values.ts";
import type { DataSource } from "../data-source.ts";
import type { CollectionOperation } from "../transaction-operations.ts";
import { type CodecChoice, ValueCodec } from "../value-codec.ts";
import type { Reply } from "./collection-commands.ts";

/** Options of a hash, list, set, sorted set or stream. */
export interface CollectionOptions<Value> {
  /** How values are encoded. Default `packed`. */
  readonly codec?: CodecChoice<Value> | undefined;
}

/** Options of calls that remove an element and can wait for one. */
export interface TakeOptions extends CallOptions {
  /** Maximum wait for an element, in milliseconds, or `Infinity`. Default 0. An element taken by an aborted call is put back. */
  readonly waitMs?: number | undefined;
}

/** A Redis command without its key. */
type KeyCommand = readonly [name: string, args: readonly CacheValue[]];

const OPTIONS: Readonly<Record<keyof CollectionOptions<unknown>, true>> = Object.freeze({ codec: true });
/** Members looked at for one answer. */
const SCANNED_AT_ONCE = "1000";

export class Collection<Value> {
  readonly key: string;
  readonly source: () => DataSource;
  readonly codec: ValueCodec<Value>;

  constructor(source: () => DataSource, key: string, options: CollectionOptions<Value> = {}) {
    const { codec } = checkOptions(options, OPTIONS);
    this.key = key;
    this.source = source;
    this.codec = new ValueCodec(source, codec);
  }

  /** Does the command `name` to this key. */
  ask(name: string, args: readonly CacheValue[], options?: CallOptions): Promise<Reply> {
    return this.askWhole([name, this.key, ...args], options);
  }

  /** Likewise, where the key does not follow the name. */
  askWhole(words: readonly CacheValue[], options?: CallOptions): Promise<Reply> {
    return this.source().cache.collections.ask(words, options);
  }

  /** Returns the operation that runs `commands` on this key. Its arguments are copied, because a codec may reuse its buffer. */
  operation<Result>(
    decode: (replies: readonly Reply[]) => Result,
    ...commands: readonly KeyCommand[]
  ): CollectionOperation<Result> {
    const { key } = this;
    return {
      type: "collection",
      key,
      commands: commands.map(([name, args]) => [name, key, ...args].map(binaryOf)),
      decode,
    };
  }

  /** Applies one operation by itself. */
  async run<Result>(
    { commands, decode }: CollectionOperation<Result>,
    options?: CallOptions,
  ): Promise<Result> {
    if (commands.length === 0) return decode([] as never);
    const { collections } = this.source().cache;
    if (commands.length > 1) return decode((await collections.writeAll(commands, options)) as never);
    return decode([await collections.askBinary(commands[0] as readonly string[], options)] as never);
  }

  async askNumber(name: string, args: readonly CacheValue[], options?: CallOptions): Promise<number> {
    return Number(await this.ask(name, args, options));
  }

  async askWhether(name: string, args: readonly CacheValue[], options?: CallOptions): Promise<boolean> {
    return (await this.askNumber(name, args, options)) === 1;
  }

  /**
   * Takes something by the blocking command `name`, whose reply names the key first. null: there is nothing. A caller that does not wait uses the
   * same command, because an element that arrives after an abort or a timeout is then put back.
   */
  async take(name: string, options: TakeOptions = {}): Promise<readonly Reply[] | null> {
    const { waitMs = 0, ...rest } = readOptions(options, { waitMs: true });
    if (!(waitMs >= 0)) throw new RangeError(`waitMs must be >= 0, got ${waitMs}`);
    const seconds = waitMs === Number.POSITIVE_INFINITY ? "0" : (Math.max(1, waitMs) / 1_000).toFixed(3);
    const taken = await this.source().cache.collections.ask([name, this.key, seconds], rest, waitMs > 0);
    return taken === null ? null : listOf(taken).slice(1);
  }

  /** All members by the command `name`, some at a time. Of those that come or go meanwhile some may be missing, or come twice. */
  async *scan(name: string): AsyncGenerator<Reply, void> {
    let cursor = "0";
    do {
      const [next, members] = listOf(await this.ask(name, [cursor, "COUNT", SCANNED_AT_ONCE]));
      yield* listOf(members);
      cursor = String(next);
    } while (cursor !== "0");
  }

  encode(value: Value): CacheValue {
    return this.codec.encode(value);
  }

  decode(reply: Reply | undefined): Value {
    return this.codec.decodeStored(this.key, String(reply));
  }

  decodeOrNull(reply: Reply | undefined): Value | null {
    return reply === null || reply === undefined ? null : this.decode(reply);
  }
}

/** Returns the first reply as a number, or 0 for an operation without commands. */
export function firstNumber([reply = 0]: readonly Reply[]): number {
  return Number(reply);
}

export function isFirstOne([reply]: readonly Reply[]): boolean {
  return Number(reply) === 1;
}

/** `reply` as the list that the command promises. */
export function listOf(reply: Reply | undefined): readonly Reply[] {
  if (!Array.isArray(reply)) throw new TypeError(`expected a list, got ${typeof reply}`);
  return reply as readonly Reply[];
}

/** `reply` as the text that the command promises. */
export function textOf(reply: Reply | undefined): string {
  return textFromBinary(String(reply));
}

/** A flat list as pairs. */
export function pairsOf(reply: Reply): (readonly [Reply, Reply])[] {
  const items = listOf(reply);
  const pairs: (readonly [Reply, Reply])[] = [];
  for (let at = 1; at < items.length; at += 2) pairs.push([items[at - 1] ?? null, items[at] ?? null]);
  return pairs;
}

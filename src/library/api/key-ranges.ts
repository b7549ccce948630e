/**
 * `range`, `count`, and the listings behind namespaces and live maps. They use the ordered indexes of the shards. If an index
 * does not fit into a node's memory, they walk over all keys instead. Keys are binary strings unless they are called text.
 * @see docs/decisions/0084-ordered-ranges.md
 */
import { numberArgument } from "../../foundation/base/arguments.ts";
import { GUARD_GLOB, GUARD_PREFIXES, guardedKeyOf } from "../../foundation/base/computed-keys.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import type { ShardId } from "../../foundation/base/ids.ts";
import { nextTurn } from "../../foundation/ports/clock.ts";
import { CALL_OPTIONS, type CallOptions, checkOptions } from "../../requests/contracts/call-options.ts";
import {
  IndexedRange,
  type KeyRange,
  type RangeRow,
  type ShardReads,
} from "../../requests/contracts/indexed-range.ts";
import { promisedReply } from "../../requests/contracts/promised-reply.ts";
import { UNSURE } from "../../storage/shard/queries/range-replies.ts";
import type { Query } from "../../storage/shard/query.ts";
import type { Reply } from "../../storage/shard/reply.ts";
import { binaryFromText, textFromBinary } from "../../storage/shard-codec/binary-text.ts";
import type { DataSource } from "./data-source.ts";
import { decodedOrNull, type OnError, reporterOf } from "./outages.ts";
import { SizedReads } from "./sized-reads.ts";

/** Options of {@link CremaCache.range}. `timeoutMs` covers the whole call; without it, each request to a shard has the default timeout. */
export interface KeyRangeOptions extends CallOptions {
  /** Only keys that begin with this. Default: all keys. */
  readonly prefix?: string | undefined;
  /** Begins behind this key, which need not exist. Pass the last key of the previous page, also with `reverse`. */
  readonly after?: string | undefined;
  /** Ends in front of this key, which need not exist. With `reverse`, only greater keys are returned. */
  readonly before?: string | undefined;
  /** The most entries to return. Fewer mean that the range has ended. Default: no limit. */
  readonly limit?: number | undefined;
  /** Descending order. Default: false. */
  readonly reverse?: boolean | undefined;
  /** Receives CREMA_WRONG_TYPE for each value that cannot be decoded or fails the schema. That key is left out. Default: a process warning. */
  readonly onError?: ((error: CremaError, entry: Omit<KeyRangeEntry<never>, "value">) => void) | undefined;
}

/** One key of a range. */
export interface KeyRangeEntry<Value> {
  readonly key: string;
  /** Null if the key holds a collection. */
  readonly value: Value | null;
  /** The version that `cas` compares. */
  readonly version: number;
}

/** The result of {@link CremaCache.range}. */
export interface KeyRangePage<Value> {
  /** In the order of the keys' UTF-8 bytes. */
  readonly entries: KeyRangeEntry<Value>[];
}

const RANGE_OPTIONS = Object.freeze({
  prefix: true,
  after: true,
  before: true,
  onError: true,
  limit: true,
  reverse: true,
  ...CALL_OPTIONS,
});
/** The timeout of one request, for listings that take no options. */
const LISTING_TIMEOUT_MS = 30_000;
const READS_AT_ONCE = 100;
/** The keys that a shard looks at for one page of a walk. */
const WALKED_AT_ONCE = 5_000;
/** The keys that one walk finds for an ordered listing. */
const SORTED_KEYS_MAX = 250_000;
const ALL = Number.POSITIVE_INFINITY;

type OnShard = (shard: ShardId, revision: number) => void;

/** Returns a range within the keys that begin with the text `hidden`, which its options and results leave out. */
export async function readRange<Value>(
  source: DataSource,
  hidden: string,
  decode: (key: string, stored: string) => Value,
  given: KeyRangeOptions = {},
): Promise<KeyRangePage<Value>> {
  const {
    prefix = "",
    after,
    before,
    onError,
    limit: givenLimit = ALL,
    reverse = false,
    ...call
  } = checkOptions(given, RANGE_OPTIONS);
  const limit = numberArgument("limit", givenLimit);
  if (limit !== ALL && !(Number.isInteger(limit) && limit >= 0))
    throw new RangeError(`limit must be an integer >= 0, got ${limit}`);
  const range: KeyRange = {
    ...rangeUnder(hidden + textArgument("prefix", prefix), "entries"),
    after: after === undefined ? null : binaryFromText(hidden + textArgument("after", after)),
    reverse,
  };
  const end = before === undefined ? null : binaryFromText(hidden + textArgument("before", before));
  const isWithin = ({ key }: RangeRow): boolean => end === null || (reverse ? key > end : key < end);
  const report = reporterOf(onError as OnError<Omit<KeyRangeEntry<never>, "value">> | undefined);
  const listing = new Listing(source, call);
  const entries: KeyRangeEntry<Value>[] = [];
  if (limit === 0) return { entries };
  for await (const page of listing.inOrder(range, () => limit - entries.length)) {
    const rows = page.filter(isWithin);
    for (let at = 0; at < rows.length;) {
      const batch = rows.slice(at, at + Math.min(READS_AT_ONCE, limit - entries.length));
      at += batch.length;
      for (const { key: name, version, value } of await listing.confirm(batch, "entries")) {
        const text = textOf(name);
        if (text === null) continue;
        const key = text.slice(hidden.length);
        const toEntry = () => ({ key, value: value === null ? null : decode(text, value), version });
        const entry = decodedOrNull(toEntry, report, { key, version });
        if (entry !== null) entries.push(entry);
      }
      if (entries.length === limit) return { entries };
    }
    if (rows.length < page.length) break;
  }
  return { entries };
}

/** Returns the number of keys that begin with the texts `hidden` and `prefix`. */
export async function countKeys(
  source: DataSource,
  hidden: string,
  prefix: string,
  options: CallOptions = {},
): Promise<number> {
  const range = rangeUnder(hidden + textArgument("prefix", prefix), "keys");
  return await new Listing(source, checkOptions(options, CALL_OPTIONS)).count(range);
}

/** Yields the keys under the text `prefix` in order, as text. */
export async function* sortedKeysUnder(source: DataSource, prefix: string): AsyncGenerator<string, void> {
  const listing = new Listing(source, {}, LISTING_TIMEOUT_MS);
  for await (const rows of listing.inOrder(rangeUnder(prefix, "keys"), () => ALL))
    for (const { key } of await listing.confirm(rows, "keys")) {
      const text = textOf(key);
      if (text !== null) yield text;
    }
}

/** Yields the keys under the text `prefix`, in any order. Some may come twice, or may not exist. */
export async function* keysUnder(source: DataSource, prefix: string): AsyncGenerator<string, void> {
  const listing = new Listing(source, {}, LISTING_TIMEOUT_MS);
  for await (const rows of listing.inAnyOrder(rangeUnder(prefix, "keys")))
    for (const { key } of rows) yield key;
}

/** As {@link keysUnder}, for the keys that have a load in flight or a remembered miss. */
export async function* guardedKeysUnder(source: DataSource, prefix: string): AsyncGenerator<string, void> {
  const start = binaryFromText(prefix);
  for await (const rows of new Listing(source, {}, LISTING_TIMEOUT_MS).guardsUnder(prefix))
    for (const { key: guard } of rows) {
      const key = guardedKeyOf(guard);
      if (key?.startsWith(start)) yield key;
    }
}

/** As {@link keysUnder}, with the values that come at no extra cost. `onShard` gets a revision from before any key of that shard was listed. */
export function rowsUnder(
  source: DataSource,
  prefix: string,
  onShard: OnShard,
): AsyncGenerator<RangeRow[], void> {
  return new Listing(source, {}, LISTING_TIMEOUT_MS).inAnyOrder(rangeUnder(prefix, "entries"), onShard);
}

/** Returns null for a key that is not UTF-8. Only Redis clients can name such a key. */
export function textOf(key: string): string | null {
  const text = textFromBinary(key);
  return text === key || binaryFromText(text) === key ? text : null;
}

function rangeUnder(prefix: string, content: KeyRange["content"]): KeyRange {
  return { content, database: 0, prefix: binaryFromText(prefix), after: null, reverse: false };
}

function textArgument(name: string, value: unknown): string {
  if (typeof value !== "string") throw new TypeError(`${name} must be a string, got ${typeof value}`);
  return value;
}

/** The requests of one call. */
class Listing implements ShardReads {
  readonly #source: DataSource;
  readonly #signal: CallOptions["signal"];
  readonly #requestTimeoutMs: number;
  readonly #endMs: number;
  readonly #reads = new SizedReads();

  constructor(
    source: DataSource,
    { timeoutMs, signal }: CallOptions,
    requestTimeoutMs = source.cache.requestTimeoutMs,
  ) {
    this.#source = source;
    this.#signal = signal;
    this.#requestTimeoutMs = timeoutMs ?? requestTimeoutMs;
    this.#endMs = source.clock.nowMs() + (timeoutMs ?? ALL);
  }

  get router(): ShardReads["router"] {
    return this.#source.router;
  }

  read(shard: ShardId, query: Query): Promise<Reply> {
    const { cache, clock } = this.#source;
    const timeoutMs = Math.min(this.#requestTimeoutMs, Math.ceil(this.#endMs - clock.nowMs()));
    if (timeoutMs <= 0)
      return Promise.reject(
        new CremaError("CREMA_TIMEOUT", "the listing did not end in time", { retryable: true }),
      );
    return promisedReply(
      (sink) => cache.requests.read(shard, query, "linearizable", timeoutMs, sink),
      this.#signal,
    );
  }

  pause(): Promise<void> {
    return nextTurn(this.#source.clock);
  }

  /** Yields each key that stays exactly once. `wanted` returns the number of keys that the caller still needs. */
  async *inOrder(range: KeyRange, wanted: () => number): AsyncGenerator<RangeRow[], void> {
    const index = new IndexedRange(this, range);
    if (yield* this.#indexed(index, range, wanted)) return;
    for (let { after } = index; ;) {
      const limit = Math.min(SORTED_KEYS_MAX, wanted() + READS_AT_ONCE);
      const rows = await this.#firstByWalk(index, range, after, limit);
      yield rows;
      if (rows.length < limit) return;
      after = (rows.at(-1) as RangeRow).key;
    }
  }

  /** Yields each key that stays at least once. Without an index, that takes only one walk. */
  async *inAnyOrder(range: KeyRange, onShard?: OnShard): AsyncGenerator<RangeRow[], void> {
    const index = new IndexedRange(this, range);
    if (!(yield* this.#indexed(index, range, () => ALL))) yield* this.#walk(range, onShard);
    else for (const [shard, revision] of index.revisions) onShard?.(shard, revision);
  }

  /** Likewise for the load guards of the keys under the text `prefix`. */
  async *guardsUnder(prefix: string): AsyncGenerator<RangeRow[], void> {
    for (const start of GUARD_PREFIXES) {
      const range = rangeUnder(start + prefix, "keys");
      if (!(yield* this.#indexed(new IndexedRange(this, range), range, () => ALL)))
        return yield* this.#walk(rangeUnder(prefix, "keys"), undefined, GUARD_GLOB);
    }
  }

  async count(range: KeyRange): Promise<number> {
    await this.#connect();
    const counted = await new IndexedRange(this, range).count();
    if (counted !== null) return counted[0] + (await this.confirm(counted[1].map(unsureRow), "keys")).length;
    let count = 0;
    for await (const rows of this.inOrder(range, () => ALL))
      count += (await this.confirm(rows, "keys")).length;
    return count;
  }

  /** Reads the unsure keys among `rows`, which waits for their transactions. Returns the rows that exist. */
  async confirm(rows: RangeRow[], content: KeyRange["content"]): Promise<RangeRow[]> {
    const unsure = rows.filter(({ version }) => version === UNSURE);
    if (unsure.length === 0) return rows;
    const found = new Map<RangeRow, RangeRow | null>();
    await this.#reads.forEach(unsure, async (row) => {
      const read = await this.#rowOf(row.key, content);
      found.set(row, read);
      return read?.value?.length ?? 0;
    });
    return rows.flatMap((row) => (row.version === UNSURE ? (found.get(row) ?? []) : row));
  }

  async #rowOf(key: string, content: KeyRange["content"]): Promise<RangeRow | null> {
    const shard = this.#source.router.shardOf(key);
    if (content === "keys") {
      const [version] = (await this.read(shard, { type: "versions", keys: [key] })) as readonly [number];
      return version === 0 ? null : { key, version, value: null };
    }
    const reply = await this.read(shard, { type: "uncounted", query: { type: "get-versioned", key } });
    const found = reply as readonly [value: string | null, version: number] | null;
    return found && { key, value: found[0], version: found[1] };
  }

  async #connect(): Promise<void> {
    const { cache } = this.#source;
    if (cache.connecting !== null)
      await cache.connecting.run({ timeoutMs: this.#requestTimeoutMs, signal: this.#signal }, () => {});
  }

  /** Yields pages from the indexes, and returns whether it has reached the end. */
  async *#indexed(
    index: IndexedRange,
    range: KeyRange,
    wanted: () => number,
  ): AsyncGenerator<RangeRow[], boolean> {
    await this.#connect();
    // A listing without a limit ends at the key that is last now. It might otherwise never catch up with a writer.
    let last: string | null = null;
    for (;;) {
      const rows = await index.next(wanted());
      if (rows === null) return false;
      yield rows;
      if (index.isDone) return true;
      if (wanted() === ALL) {
        last ??= await this.#lastKey(range);
        if (last !== null && !index.isBefore(index.after as string, last)) return true;
      }
      await this.pause();
    }
  }

  /** Returns a key behind which the range has no others, or null if none was found. */
  async #lastKey(range: KeyRange): Promise<string | null> {
    const backwards = new IndexedRange(this, { ...range, after: null, reverse: !range.reverse });
    return (await backwards.next(1))?.[0]?.key ?? backwards.after;
  }

  /** Returns the first `limit` keys behind `after`, in order. */
  async #firstByWalk(
    order: IndexedRange,
    range: KeyRange,
    after: string | null,
    limit: number,
  ): Promise<RangeRow[]> {
    let rows: RangeRow[] = [];
    let bound: string | undefined;
    const cut = (): void => {
      rows.sort((one, other) => (order.isBefore(one.key, other.key) ? -1 : 1));
      rows = rows.filter(({ key }, at) => key !== rows[at - 1]?.key).slice(0, limit);
      bound = rows[limit - 1]?.key;
    };
    for await (const page of this.#walk(range)) {
      for (const row of page)
        if (
          (after === null || order.isBefore(after, row.key)) &&
          (bound === undefined || order.isBefore(row.key, bound))
        )
          rows.push(row);
      if (rows.length >= 2 * limit) cut();
    }
    cut();
    return rows;
  }

  /** Looks at all keys, shard by shard. Some may come twice. Listing keys needs the right to scan them, and listing entries that to read them. */
  async *#walk(
    { content, prefix }: KeyRange,
    onShard?: OnShard,
    startGlob = "",
  ): AsyncGenerator<RangeRow[], void> {
    const { router } = this.#source;
    const pattern = `${startGlob}${prefix.replaceAll(/[\\*?[\]]/g, "\\$&")}*`;
    let map = router.shardMap;
    let [position, end] = [0, 0];
    for (let shard: ShardId | null = map.first; shard !== null;) {
      let next: number;
      let keys: string[];
      if (content === "keys") {
        const query = { type: "scan", position, count: WALKED_AT_ONCE, pattern } as const;
        [next, keys] = (await this.read(shard, query)) as [number, string[]];
        // A scan waits for transactions, so its keys are sure. Nobody reads their versions.
        yield keys.map((key) => ({ key, version: 1, value: null }));
      } else {
        const query = { type: "keys-under", prefix, position, end } as const;
        [next, end, keys] = (await this.read(shard, query)) as [number, number, string[]];
        if (position === 0) onShard?.(shard, end);
        yield keys.map(unsureRow);
      }
      const hasMerged = router.shardMap.hasMergedSince(map);
      map = router.shardMap;
      position = hasMerged ? 0 : next;
      if (position === 0) shard = hasMerged ? map.first : map.next(shard);
    }
  }
}

function unsureRow(key: string): RangeRow {
  return { key, version: UNSURE, value: null };
}

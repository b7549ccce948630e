/**
 * Lists or counts the keys under a prefix with the ordered index. The first queries of a replica build that index, a step each.
 *
 * The query does not wait for transactions. It names their keys as unsure instead, and the caller reads those one by one.
 * @see docs/decisions/0084-ordered-ranges.md
 */

import { DATABASES, keyOf, nameIn } from "../../../foundation/base/databases.ts";
import { mergedKeys } from "../../store/engine/merged-views.ts";
import { endedHashes } from "../../store/keyspace.ts";
import { ExpiredFirst } from "../expired-first.ts";
import { isExpired, peek, peekMany } from "../key-lookup.ts";
import type { QuerySpec } from "../query-spec.ts";
import type { Reply } from "../reply.ts";
import type { ShardState } from "../shard-state.ts";
import { dueFirst } from "./key-listing.ts";
import { type CountReply, RANGE_DELAY, type RangeReply, UNSURE } from "./range-replies.ts";

const CONTENTS = ["keys", "entries", "count"] as const;
const EFFORT_MAX = 8_192;
/** A page ends when its keys and values have this many bytes for each unit of effort. */
const BYTES_PER_EFFORT = 64;
/** The caller reads a longer value by its key. */
const VALUE_BYTES_MAX = 16 * 1024;
/** Sorts after every byte. */
const BEYOND = "\u0100";

/** Reply: a {@link RANGE_DELAY}, a {@link CountReply} for the content `count`, or a {@link RangeReply}. */
export interface KeyRangeQuery {
  readonly type: "key-range";
  readonly content: (typeof CONTENTS)[number];
  readonly database: number;
  readonly prefix: string;
  /** The range begins behind this key, in its direction. */
  readonly after: string | null;
  readonly reverse: boolean;
  readonly limit: number;
  /** The most keys to index or to look at. The more shards are asked together, the less each may do in one turn. */
  readonly effort: number;
}

/** Names from `from` up to `to`, which is excluded. */
type Span = readonly [from: string, to: string];

export const keyRangeQuery: QuerySpec<KeyRangeQuery> = {
  type: "key-range",
  tag: 70,
  uses: false,
  readsNoKey: true,
  write(writer, { content, database, prefix, after, reverse, limit, effort }) {
    writer.u8(CONTENTS.indexOf(content));
    writer.u8(database);
    writer.latin1(prefix);
    writer.bool(after !== null);
    if (after !== null) writer.latin1(after);
    writer.bool(reverse);
    writer.varint(limit);
    writer.varint(effort);
  },
  read(reader) {
    const content = CONTENTS[reader.u8()] ?? reader.fail("a range with an unknown content");
    const database = reader.u8();
    if (database >= DATABASES) reader.fail(`a range in database ${database}`);
    const prefix = reader.latin1();
    const after = reader.bool() ? reader.latin1() : null;
    const reverse = reader.bool();
    const limit = reader.varint();
    return { type: "key-range", content, database, prefix, after, reverse, limit, effort: reader.varint() };
  },
  carry({ prefix, after }, payload) {
    payload.value(prefix);
    payload.value(after ?? "");
  },
  answer({ shard, cursors, isAlone }, query, nowMs) {
    if (!isAlone) return RANGE_DELAY.logged;
    const { order } = shard.keyspace;
    const { bytesToBegin } = order;
    if (bytesToBegin > 0 && !shard.options.reserveIndex(bytesToBegin)) return RANGE_DELAY.unaffordable;
    cursors.hasUsedOrder = true;
    const effort = Math.min(Math.max(1, query.effort), EFFORT_MAX);
    if (!order.build(effort)) return RANGE_DELAY.building;
    const spans = spansOf(query);
    const locked = [...shard.claimed.keys()].filter((name) => isWithin(spans, name)).sort();
    if (query.content === "count") return dueFirst(shard, nowMs) ?? countOf(shard, spans, locked);
    const names = mergedKeys(
      namesIn(shard, spans, query.reverse),
      (query.reverse ? locked.reverse() : locked).values(),
      query.reverse,
    );
    return pageOf(shard, names, query, effort, nowMs);
  },
};

/** The names of the other databases lie in the midst of database 0, whose range may therefore have two spans. */
function spansOf({ database, prefix, after, reverse }: KeyRangeQuery): readonly Span[] {
  let [from, to] = [prefix, prefix + BEYOND];
  if (after !== null && reverse && after < to) to = after;
  if (after !== null && !reverse && after >= from) from = `${after}\0`;
  if (database !== 0) return [[nameIn(database, from), nameIn(database, to)]];
  const [othersFrom, othersTo] = [nameIn(1, ""), nameIn(DATABASES, "")];
  return [
    [from, to < othersFrom ? to : othersFrom],
    [from > othersTo ? from : othersTo, to],
  ];
}

function isWithin(spans: readonly Span[], name: string): boolean {
  return spans.some(([from, to]) => name >= from && name < to);
}

function* namesIn(
  { keyspace }: ShardState,
  spans: readonly Span[],
  reverse: boolean,
): Generator<string, void> {
  for (const [from, to] of reverse ? spans.toReversed() : spans)
    yield* keyspace.order.keys(from, to, reverse);
}

function countOf(shard: ShardState, spans: readonly Span[], locked: readonly string[]): CountReply {
  const { keyspace, machineTimeMs } = shard;
  const due = keyspace.dueExpiries(machineTimeMs, keyspace.size).map(({ key }) => key);
  const ended = [...due, ...endedHashes(keyspace, machineTimeMs)].filter((name) => isWithin(spans, name));
  const unsure = locked.filter((name) => {
    const entry = keyspace.get(name);
    return entry !== undefined && !isExpired(shard, entry, null);
  });
  const indexed = spans.reduce((sum, [from, to]) => sum + keyspace.order.count(from, to), 0);
  return [indexed - ended.length - unsure.length, locked.map(keyOf)];
}

function pageOf(
  shard: ShardState,
  names: Generator<string, void>,
  { content, limit }: KeyRangeQuery,
  effort: number,
  nowMs: number | null,
): Reply | ExpiredFirst {
  const keys: string[] = [];
  const versions: number[] = [];
  const values: (string | null)[] = [];
  const expired: string[] = [];
  let end: string | null = null;
  let [looked, bytes] = [0, 0];
  for (const name of names) {
    const isLocked = shard.claimed.has(name);
    const entry = isLocked ? null : peek(shard, name, nowMs);
    bytes += name.length;
    if (entry instanceof ExpiredFirst) expired.push(name);
    else if (entry !== undefined) {
      const hasValue = content === "entries" && entry?.isString === true;
      const value = hasValue && entry.valueBytes <= VALUE_BYTES_MAX ? entry.value : null;
      const text = typeof value === "string" ? value : null;
      keys.push(keyOf(name));
      versions.push(entry === null || (hasValue && text === null) ? UNSURE : entry.version);
      if (content === "entries") values.push(text);
      bytes += text?.length ?? 0;
    }
    if (keys.length < limit && ++looked < effort && bytes < effort * BYTES_PER_EFFORT) continue;
    end = keyOf(name);
    break;
  }
  const pending = peekMany(shard, expired, nowMs);
  if (pending instanceof ExpiredFirst) return pending;
  return [shard.revision, end, keys, versions, values] satisfies RangeReply;
}

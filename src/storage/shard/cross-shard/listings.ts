/** KEYS, SCAN, DBSIZE and RANDOMKEY in cross-shard execution: the keys of a locked shard, corrected by the writes of the attempt. */
import { databaseOf, keyOf, nameIn } from "../../../foundation/base/databases.ts";
import { Glob } from "../../../foundation/base/glob.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import { kindOf } from "../../store/value-table.ts";
import { MeteredCharges } from "../metering/call-charges.ts";
import { STEPS_PER_LOOKUP } from "../metering/prices.ts";
import type { OfDatabaseQuery } from "../queries/of-database.ts";
import type { Query } from "../query.ts";
import { ErrorReply, type Reply } from "../reply.ts";
import type { ShardState } from "../shard-state.ts";
import type { Task } from "./task.ts";
import type { WorkingSet } from "./working-set.ts";

/** The number of scans in a trial that keep their COUNT. Later scans are enlarged. */
const EXACT_SCANS = 4;
/** The limit of an enlarged COUNT. Scripts often unpack a page, and Lua can unpack at most 8,000 values. */
const ENLARGED_COUNT_MAX = 4_096;

/** Doubles the COUNT of successive scans, because each is a round trip with all shards locked. COUNT is only a hint, as in Redis. */
export function enlargeScan(listing: OfDatabaseQuery, earlierScans: number): OfDatabaseQuery {
  const { query } = listing;
  if (query.type !== "scan" || earlierScans < EXACT_SCANS) return listing;
  const count = Math.max(query.count, Math.min(ENLARGED_COUNT_MAX, 2 ** earlierScans));
  return { ...listing, query: { ...query, count } };
}

/** Returns a listing query with an explicit database, or null if `query` is not a listing. */
export function asListing(query: Query): OfDatabaseQuery | null {
  if (query.type === "of-database") return query;
  const isListing = query.type === "count" || query.type === "scan" || query.type === "random-key";
  return isListing ? { type: "of-database", database: 0, query } : null;
}

export function* list(
  scratch: ShardState,
  copies: WorkingSet,
  shard: ShardId,
  listing: OfDatabaseQuery,
): Task<Reply> {
  const { database, query } = listing;
  const isFlushed = copies.isFlushed(shard, database);
  const [stored = null] = isFlushed
    ? []
    : yield [{ shard, query: { type: "held-listing", query: listing }, isFinal: true }];
  if (stored instanceof ErrorReply) return stored;
  const charges = new MeteredCharges(scratch.entryMeter, 0, false);
  const [position, page] = (query.type === "scan" && stored !== null ? stored : [0, []]) as readonly [
    number,
    readonly string[],
  ];
  const listed = page.map((key) => nameIn(database, key));
  copies.noteListed(shard, listed);
  // The last page of a shard also has the keys that this attempt has added.
  const candidates = position === 0 ? copies.writtenOn(shard) : listed;
  const refused = charges.spend(candidates.length * STEPS_PER_LOOKUP, 0);
  if (refused !== null) return refused;
  // A key that has changed its type is both removed and added.
  const removed = new Set<string>();
  const added: { readonly key: string; readonly kind: string }[] = [];
  for (const name of candidates) {
    const copied = copies.keys.get(name);
    if (copied?.isUsed !== true || databaseOf(name) !== database) continue;
    const entry = scratch.keyspace.get(name);
    const kind = entry === undefined ? null : entry.isString ? "string" : kindOf(entry.value).name;
    const kindBefore = isFlushed ? null : copied.kind;
    if (kind === kindBefore) continue;
    if (kindBefore !== null) removed.add(keyOf(name));
    if (kind !== null) added.push({ key: keyOf(name), kind });
  }
  if (query.type === "count") return Number(stored) - removed.size + added.length;
  if (query.type === "random-key")
    return typeof stored === "string" && !removed.has(stored)
      ? stored
      : (added[query.pick % added.length]?.key ?? null);
  const keys = page.filter((key) => !removed.has(key));
  const glob = new Glob(query.pattern ?? "*");
  for (const { key, kind } of position === 0 ? added : []) {
    const matches = glob.matchesPaying(key, (steps, bytes) => charges.spend(steps, bytes));
    if (matches instanceof ErrorReply) return matches;
    if (matches && (query.kind ?? kind) === kind) keys.push(key);
  }
  return [position, keys];
}

/**
 * Queries about many unnamed keys: counting, listing, scanning, and choosing a random one. Each concerns one database, and tells keys without its mark.
 */

import { databaseOf, keyOf } from "../../../foundation/base/databases.ts";
import { Glob, type GlobPayer } from "../../../foundation/base/glob.ts";
import type { Entry, ExpiryItem } from "../../store/keyspace.ts";
import { countLiving } from "../../store/keyspace.ts";
import { kindOf } from "../../store/value-table.ts";
import { EXPIRED_FIRST_MAX, ExpiredFirst } from "../expired-first.ts";
import { dueRemovals } from "../field-expiry.ts";
import { expiryItemOf, isExpired } from "../key-lookup.ts";
import { MeteredCharges } from "../metering/call-charges.ts";
import { affordableOnce } from "../metering/prices.ts";
import { ErrorReply, type Reply } from "../reply.ts";
import { removedKeySteps } from "../scripts/undo-journal.ts";
import type { ShardState } from "../shard-state.ts";
import type { ScanCursors } from "./scan-cursors.ts";

/** Up to this size a random key is chosen exactly. In larger shards a cursor moves on a little instead. */
const EXACT_PICK_MAX = 4_096;
const WANDER_STEPS_MAX = 64;
const WANDER_START_MAX = 65_536;
/** A scan looks at no more keys when they had so many bytes: to compare long keys takes long. */
const SCAN_KEY_BYTES_MAX = 1024 * 1024;
/** Nor when a pattern with stars took so many steps to compare. */
const SCAN_GLOB_STEPS_MAX = 2 * 1024 * 1024;
/** Nor when it has met so many keys of other databases. */
const SCAN_OTHERS_MAX = 20_000;

/** Passing one key, and how many keys a search for a random one passes between two charges. */
const STEPS_PER_KEY = 6;
const KEYS_PER_CHARGE = 32;
/** Decoding a hash to see whether all its fields have expired. */
const STEPS_PER_DUE_HASH = 200;
/** Finding a position, which walks through one segment of the store. */
const SEEK_STEPS = 1_000;

interface Listing {
  readonly pattern: string;
  readonly limit: number;
}

interface Scan {
  readonly position: number;
  readonly count: number;
  readonly pattern: string | null;
  readonly kind?: string;
}

export function answerCount(shard: ShardState, nowMs: number | null, database = 0): Reply | ExpiredFirst {
  return dueFirst(shard, nowMs) ?? countLiving(shard.keyspace, database, shard.machineTimeMs);
}

/** Of database 0. */
export function answerKeys(shard: ShardState, query: Listing, nowMs: number | null): Reply | ExpiredFirst {
  const due = dueFirst(shard, nowMs);
  if (due !== null) return due;
  const glob = query.pattern === "*" ? null : new Glob(query.pattern);
  const keys: string[] = [];
  if (query.limit <= 0) return keys;
  const pay = payerOf(shard);
  const refused = pay(affordableOnce(shard.keyspace.size * STEPS_PER_KEY) + removedKeySteps(shard), 0);
  if (refused !== null) return refused;
  for (const cursor = shard.keyspace.cursor(); cursor.next();) {
    const { key, entry } = cursor;
    if (databaseOf(key) !== 0) continue;
    const matches = glob?.matchesPaying(key, pay) ?? true;
    if (matches instanceof ErrorReply) return matches;
    if (!matches || isExpired(shard, entry, null)) continue;
    keys.push(key);
    if (keys.length >= query.limit) break;
  }
  return keys;
}

export function answerScan(
  shard: ShardState,
  cursors: ScanCursors,
  query: Scan,
  nowMs: number | null,
  database = 0,
): Reply | ExpiredFirst {
  const { keyspace } = shard;
  const cursor = keyspace.cursor(query.position, database);
  const end = cursors.endOf(query.position, shard.revision);
  const glob = query.pattern === null || query.pattern === "*" ? null : new Glob(query.pattern);
  const pay = payerOf(shard);
  let looked = 0;
  const keys: string[] = [];
  const expired: ExpiryItem[] = [];
  const count = Math.max(1, query.count);
  let position = 0;
  let bytes = 0;
  let others = 0;
  while (
    looked < count &&
    bytes < SCAN_KEY_BYTES_MAX &&
    (glob?.steps ?? 0) < SCAN_GLOB_STEPS_MAX &&
    others < SCAN_OTHERS_MAX
  ) {
    position = 0;
    if (!cursor.next() || cursor.entry.createdRevision > end) break;
    const { key, entry } = cursor;
    position = entry.createdRevision;
    if (databaseOf(key) !== database) {
      others++;
      continue;
    }
    looked++;
    bytes += key.length;
    if (isExpired(shard, entry, null)) continue;
    if (isExpired(shard, entry, nowMs)) {
      expired.push(expiryItemOf(shard, key, entry, nowMs));
      if (expired.length >= EXPIRED_FIRST_MAX) break;
    } else if (isOfKind(entry, query.kind)) {
      const told = database === 0 ? key : keyOf(key);
      const matches = glob?.matchesPaying(told, pay) ?? true;
      if (matches instanceof ErrorReply) return matches;
      if (matches) keys.push(told);
    }
  }
  // One walk is limited by the size of the shard. The charge keeps a script or a transaction from repeating it.
  const passed = removedKeySteps(shard, query.position, position || Number.POSITIVE_INFINITY);
  const refused = pay(SEEK_STEPS + passed + (looked + others) * STEPS_PER_KEY, 0);
  if (refused !== null) return refused;
  if (expired.length > 0) return new ExpiredFirst(expired);
  if (position !== 0) cursors.stands(position, end);
  return [position, keys];
}

function payerOf(shard: ShardState): GlobPayer<ErrorReply> {
  const charges = new MeteredCharges(shard.entryMeter, 1, false);
  return (steps, bytes) => charges.spend(steps, bytes);
}

/** The price of counting keys, which visits those that have expired and are not removed yet. */
export function countPrice({ keyspace, machineTimeMs }: ShardState): number {
  const hashSteps = keyspace.fieldExpiries.countDue(machineTimeMs) * STEPS_PER_DUE_HASH;
  return affordableOnce(keyspace.countDue(machineTimeMs) * STEPS_PER_KEY + hashSteps);
}

function isOfKind(entry: Entry, kind: string | undefined): boolean {
  return kind === undefined || (entry.isString ? "string" : kindOf(entry.value).name) === kind;
}

/**
 * Exactly `pick % keys` in a small shard. In a large one only roughly uniform: a cursor moves on by a random
 * step.
 */
export function answerRandomKey(
  shard: ShardState,
  cursors: ScanCursors,
  pick: number,
  nowMs: number | null,
  database = 0,
): Reply | ExpiredFirst {
  const due = dueFirst(shard, nowMs);
  if (due !== null) return due;
  const { keyspace } = shard;
  const size = keyspace.sizeOf(database);
  if (size === 0) return null;
  const exact = size <= EXACT_PICK_MAX;
  const last = exact ? null : cursors.random;
  const position = last?.keyspace === keyspace && last.database === database ? last.position : 0;
  let cursor = keyspace.cursor(position, database);
  let steps = pick % (exact ? size : position === 0 ? WANDER_START_MAX : WANDER_STEPS_MAX);
  const pay = payerOf(shard);
  const unpaid = pay(removedKeySteps(shard), 0);
  if (unpaid !== null) return unpaid;
  // Two turns: behind an expired key or the end there is always another to be met, unless all are expired.
  for (let looked = 0; looked <= 2 * keyspace.size; looked++) {
    const refused = looked % KEYS_PER_CHARGE === 0 ? pay(KEYS_PER_CHARGE * STEPS_PER_KEY, 0) : null;
    if (refused !== null) return refused;
    if (!cursor.next()) cursor = keyspace.cursor(0, database);
    else if (databaseOf(cursor.key) !== database) continue;
    else if (steps > 0) steps--;
    else if (!isExpired(shard, cursor.entry, null)) {
      if (!exact) cursors.random = { keyspace, database, position: cursor.entry.createdRevision };
      return keyOf(cursor.key);
    }
  }
  return null;
}

/** What must be committed before keys are counted or left out at `nowMs`; null if nothing has expired since machine time. */
export function dueFirst(shard: ShardState, nowMs: number | null): ExpiredFirst | null {
  if (nowMs === null || nowMs <= shard.machineTimeMs) return null;
  const due = dueRemovals(shard.keyspace, nowMs, EXPIRED_FIRST_MAX);
  return due.length === 0 ? null : new ExpiredFirst(due);
}

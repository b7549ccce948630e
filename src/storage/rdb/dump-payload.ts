/**
 * The payload of DUMP and RESTORE: a value in the RDB format, the format version, and a checksum. Writes the simplest
 * encodings of Redis 7.0, and reads every encoding since Redis 2.6.
 */

import { type Hash, isExpiringHash } from "../store/collections/hash.ts";
import { SortedSet } from "../store/collections/sorted-set.ts";
import { Stream } from "../store/collections/stream.ts";
import { TextList } from "../store/collections/text-list.ts";
import type { TextTable } from "../store/collections/text-table.ts";
import { isString, type StoredValue } from "../store/value-table.ts";
import { hashKind } from "../store/values/hash.ts";
import { finish, PIECE_MEMBERS, type Work } from "../store/work.ts";
import { DumpBudget, OversizedDump } from "./dump-budget.ts";
import { dialectOfDump, sealing, unsealing } from "./dump-footer.ts";
import { bytesOfNumber } from "./little-endian.ts";
import { lengthText, stringText } from "./rdb-encoding.ts";
import { DamagedDump, RdbReader } from "./rdb-reader.ts";
import { readValue } from "./read-value.ts";
import { streamText } from "./stream-dump.ts";

const STRING = 0;
const LIST = 1;
const SET = 2;
const HASH = 4;
const SORTED_SET = 5;
const STREAM = 19;

const STRING_PIECE_BYTES = 128 * 1024;

export function dumpOf(value: StoredValue): string {
  return finish(dumping(value));
}

/** A piece at a time. `value` must not change meanwhile. Without `withFieldExpiry` Redis 7.0 can read every dump. */
export function* dumping(value: StoredValue, withFieldExpiry = true): Work<string> {
  const body = yield* bodyOf(value, withFieldExpiry);
  return yield* sealing(body, withFieldExpiry && isExpiringHash(value) ? EXPIRING_HASH_VERSION : undefined);
}

export type Restored =
  | { readonly type: "value"; readonly value: StoredValue }
  /** `damaged`: no dump, or changed on its way. `unreadable`: whole, but not what it says, or of a kind that is not known here. */
  | { readonly type: "damaged" | "unreadable" }
  /** It expands to more than `DUMP_EXPANDED_BYTES_MAX`. */
  | { readonly type: "oversized" };

/**
 * A piece at a time. `charge` receives the steps of work beyond the size of the dump. Without `readsNewer`, the formats
 * of Redis 7.4 and later and of Valkey are unreadable.
 */
export function* restoringFrom(
  dump: string,
  charge?: (steps: number) => void,
  readsNewer = true,
): Work<Restored> {
  const text = yield* unsealing(dump);
  if (text === null || text === "") return { type: "damaged" };
  const reader = new RdbReader(text, new DumpBudget(charge), readsNewer ? dialectOfDump(dump) : "redis-7.2");
  try {
    const value = yield* readValue(reader);
    return reader.isAtEnd ? { type: "value", value } : { type: "unreadable" };
  } catch (error) {
    if (error instanceof OversizedDump) return { type: "oversized" };
    if (error instanceof DamagedDump) return { type: "unreadable" };
    throw error;
  }
}

function* bodyOf(value: StoredValue, withFieldExpiry: boolean): Work<string> {
  let body = kindText(value, withFieldExpiry);
  for (const piece of valuePieces(value, withFieldExpiry)) {
    body += piece;
    yield;
  }
  return body;
}

/** The byte that tells what kind of value follows. */
export function kindText(value: StoredValue, withFieldExpiry: boolean): string {
  if (withFieldExpiry && isExpiringHash(value)) return String.fromCharCode(EXPIRING_HASH);
  if (isString(value)) return String.fromCharCode(STRING);
  if (value instanceof Stream) return String.fromCharCode(STREAM);
  if (value instanceof SortedSet) return String.fromCharCode(SORTED_SET);
  return String.fromCharCode(value instanceof TextList ? LIST : hashKind.is(value) ? HASH : SET);
}

/** What follows that byte, in pieces that take a millisecond at most. An empty one only marks a pause. `value` must not change meanwhile. */
export function* valuePieces(value: StoredValue, withFieldExpiry: boolean): Generator<string, void> {
  if (typeof value === "string") {
    yield stringText(value);
  } else if (isString(value)) {
    yield lengthText(value.length);
    yield* value.slices(STRING_PIECE_BYTES);
  } else if (withFieldExpiry && isExpiringHash(value)) {
    yield* expiringHashPieces(value);
  } else if (value instanceof Stream) {
    const work = streamText(value);
    let step = work.next();
    for (; step.done !== true; step = work.next()) yield "";
    yield step.value;
  } else {
    yield lengthText(value.size);
    yield* value instanceof SortedSet ? scoredPieces(value) : textPieces(value);
  }
}

function* scoredPieces(set: SortedSet): Generator<string, void> {
  for (let from = 0; from < set.size; from += PIECE_MEMBERS) {
    const texts: string[] = [];
    const end = Math.min(from + PIECE_MEMBERS, set.size);
    set.visit(from, end, (name, score) => texts.push(stringText(name), doubleText(score)));
    yield texts.join("");
  }
}

function* textPieces(value: TextList | TextTable): Generator<string, void> {
  for (const texts of value.inPieces()) yield texts.map(stringText).join("");
}

const number = new DataView(new ArrayBuffer(8));

function doubleText(value: number): string {
  number.setFloat64(0, value, true);
  return String.fromCharCode(...new Uint8Array(number.buffer));
}

// Writes a hash whose fields expire, in the encoding that Redis has read since 7.4.

const EXPIRING_HASH = 24;
/** The first RDB version that has it. */
const EXPIRING_HASH_VERSION = 12;

/** The earliest expiry, the number of fields, and for each its expiry relative to that (plus 1; 0: none), its name and its value. */
function* expiringHashPieces(hash: Hash): Generator<string, void> {
  let firstMs = Number.MAX_SAFE_INTEGER;
  for (const pairs of hash.inPieces()) {
    for (let at = 0; at < pairs.length; at += 2)
      firstMs = Math.min(firstMs, hash.momentOf(pairs[at] as string) ?? firstMs);
    yield "";
  }
  yield bytesOfNumber(firstMs, 8) + lengthText(hash.size);
  for (const pairs of hash.inPieces()) {
    let text = "";
    for (let at = 0; at < pairs.length; at += 2) {
      const field = pairs[at] as string;
      const momentMs = hash.momentOf(field);
      text += lengthText(momentMs === undefined ? 0 : momentMs - firstMs + 1);
      text += stringText(field) + stringText(pairs[at + 1] as string);
    }
    yield text;
  }
}

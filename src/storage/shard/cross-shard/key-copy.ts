/** The state of one key, as cross-shard execution copies it from a replica. */
import { Hash } from "../../store/collections/hash.ts";
import { packCollection, unpackCollection } from "../../store/engine/packed-collection.ts";
import type { Entry } from "../../store/keyspace.ts";
import type { CollectionKind } from "../../store/value-kind.ts";
import {
  type Collection,
  collectionKindOf,
  isString,
  kindOf,
  kindOfTag,
  plainBytesOf,
  type StoredValue,
} from "../../store/value-table.ts";
import { pagedStringKind } from "../../store/values/paged-string.ts";
import { askedAtMs, isExpired, remainingMs, watchedExpiryOf } from "../key-lookup.ts";
import type { Reply } from "../reply.ts";
import type { ShardState } from "../shard-state.ts";

export interface KeyCopy {
  /** The key's version, or 0 if it is absent. The commit checks it and `expiresAtMs` to detect a change. */
  readonly version: number;
  /** The expiry in the machine time of the key's shard, or 0 if there is none. */
  readonly expiresAtMs: number;
  /** The remaining time to live, or -1 without an expiry. */
  readonly remainingMs: number;
  readonly momentMs: number;
  /** When the key was copied, in milliseconds since 1970 by the clock of its shard. Deadlines of hash fields use the same clock. */
  readonly copiedAtMs: number;
  /** The copied value, which the receiver may modify. Null if the key is absent. */
  readonly value: StoredValue | null;
  /** The size of the value if it was not copied, otherwise 0. `value` is then an empty value of the same type. */
  readonly omittedBytes: number;
  /** Set if the key ends with a lease. */
  readonly isLeased?: true;
}

const ABSENT: KeyCopy = Object.freeze({
  version: 0,
  expiresAtMs: 0,
  remainingMs: -1,
  momentMs: 0,
  copiedAtMs: 0,
  value: null,
  omittedBytes: 0,
});

/** The entry of `key` unless it has expired by `nowMs`. Locks are ignored: the transaction checks its copies when it commits. */
function liveEntry(shard: ShardState, key: string, nowMs: number | null): Entry | undefined {
  const entry = shard.keyspace.get(key);
  return entry === undefined || isExpired(shard, entry, nowMs) ? undefined : entry;
}

/** Copies `key`. A collection shares its pages with the copy, so the cost hardly depends on its size. */
export function copyOfKey(shard: ShardState, key: string, nowMs: number | null): KeyCopy {
  const entry = liveEntry(shard, key, nowMs);
  if (entry === undefined) return ABSENT;
  const { version } = entry;
  const value = kindOf(entry.value).freeze(entry.value);
  if (value instanceof Hash) value.shiftDeadlines(shard.epochMs);
  return {
    version,
    expiresAtMs: watchedExpiryOf(shard.keyspace, entry),
    remainingMs: remainingMs(shard, entry, nowMs),
    momentMs: shard.keyspace.momentOf(entry),
    copiedAtMs: shard.epochMs + Math.floor(askedAtMs(shard, nowMs)),
    value,
    omittedBytes: 0,
    ...(shard.locks.leases.has(key, version) && { isLeased: true }),
  };
}

const STRING = 0;
/** Follows the content of a packed copy. */
const LEASED = 1;

/** Encodes a copy as a reply. Omits a collection of more than `bytesMax`, and a string of more than `stringBytesMax`. */
export function packCopy(copy: KeyCopy, bytesMax: number, stringBytesMax: number): Reply {
  const { value } = copy;
  if (value === null) return [];
  const state = [copy.version, copy.expiresAtMs, copy.remainingMs, copy.momentMs, copy.copiedAtMs];
  const lease = copy.isLeased ? [LEASED] : [];
  if (isString(value))
    return value.length > stringBytesMax
      ? [...state, pagedStringKind.tags[0], value.length, ...lease]
      : [...state, STRING, value.toString(), ...lease];
  const bytes = plainBytesOf(value);
  return [...state, collectionKindOf(value).tags[0], bytes > bytesMax ? bytes : packCollection(value)];
}

export function unpackCopy(packed: readonly Reply[]): KeyCopy {
  if (packed.length === 0) return ABSENT;
  const [version, expiresAtMs, remainingMs, momentMs, copiedAtMs, tag, content] = packed as PackedCopy;
  const lease = packed[7] === LEASED && ({ isLeased: true } as const);
  const state = { version, expiresAtMs, remainingMs, momentMs, copiedAtMs, ...lease };
  if (typeof content === "string")
    return { ...state, value: tag === STRING ? content : unpackCollection(content), omittedBytes: 0 };
  return { ...state, value: (kindOfTag(tag) as CollectionKind<Collection>).create(0), omittedBytes: content };
}

type PackedCopy = readonly [number, number, number, number, number, tag: number, content: string | number];

/**
 * The keys that `getOrSet` keeps beside its values. Programs write them, and shards recognize them: a change of a key removes its guard, and
 * eviction spares tag records. Keys are binary strings. The names of tag records and marks are part of the stored format.
 * @see docs/decisions/0046-computed-values.md
 */
import { KEY_BYTES_MAX } from "./limits.ts";

export const GUARD_PREFIX = "crema:load:";
const GUARD_START = GUARD_PREFIX.charCodeAt(0);

/** The value of a guard while a load is in flight. */
export const LOADING = "loading";
/** The value of a guard that remembers a miss. */
export const MISSING = "missing";

export function isGuardValue(value: unknown): boolean {
  return value === LOADING || value === MISSING;
}

/** By how much a guard's name is longer than its key, at most. */
export const GUARD_NAME_BYTES = GUARD_PREFIX.length + 2;

/** The parts that a guard's name may have in front of its key. */
export const GUARD_PREFIXES = [`${GUARD_PREFIX}{`, `${GUARD_PREFIX}:`] as const;

/** A glob that matches the part of a guard's name in front of its key. */
export const GUARD_GLOB = `${GUARD_PREFIX}[{:]`;

/**
 * The name of the guard of `key`. A guard is always addressed to the shard of its key. The name also hashes to that shard, unless `key`
 * contains `}` without having a hash tag.
 */
export function guardKeyOf(key: string): string {
  return key.includes("}") ? `${GUARD_PREFIX}:${key}` : `${GUARD_PREFIX}{${key}}`;
}

/** The key that `name` guards; null if `name` is not a guard. */
export function guardedKeyOf(name: string): string | null {
  if (name.charCodeAt(0) !== GUARD_START || !name.startsWith(GUARD_PREFIX)) return null;
  const key = name.slice(GUARD_PREFIX.length + 1, name[GUARD_PREFIX.length] === "{" ? -1 : undefined);
  return key !== "" && guardKeyOf(key) === name ? key : null;
}

/** The prefix of the keys in which clients of release 0.2.0 hold the permits of a semaphore. The keyspace indexes them beside the guards. */
export const SEMAPHORE_PREFIX = "{semaphore:";

/** A tag record is a sorted set of the keys that have the tag. */
export const TAG_RECORD_PREFIX = "tag:";
/** A tag mark is rewritten by each invalidation of the tag. */
export const TAG_MARK_PREFIX = "tag-mark:";
/** The time-to-live of a tag mark. Its remainder gives the age of the last invalidation. */
export const TAG_MARK_MS = 24 * 3_600_000;

/**
 * Members of a tag record have a random score in this range. The range distinguishes a record from a user's sorted set with the same prefix, and
 * the score identifies one registration of a member.
 */
export const TAG_SCORE_MIN = 1e270;
export const TAG_SCORE_MAX = 1e290;

/** A score for a member of a tag record, from two random 32-bit numbers. */
export function tagScoreOf(high: number, low: number): string {
  const digits = (high >>> 12) * 2 ** 32 + low;
  return `1.${String(digits).padStart(16, "0")}e${270 + ((high & 0xfff) % 20)}`;
}

/**
 * Each shard has a tag index, which lists the tags of its own values. It rebuilds the tag records of a shard that was lost. An index is
 * itself a tag record, so it is swept and never evicted.
 */
export const TAG_INDEX_PREFIX = `${TAG_RECORD_PREFIX}crema:index:`;

/** The member of a tag index which says that the tag record `record` lists `key`. */
export function indexMemberOf(record: string, key: string): string {
  return `${record.length}:${record}${key}`;
}

/** The reverse of {@link indexMemberOf}; null for any other text. */
export function parseIndexMember(member: string): { readonly record: string; readonly key: string } | null {
  const start = member.indexOf(":") + 1;
  const end = start + Number.parseInt(member, 10);
  const [record, key] = [member.slice(start, end), member.slice(end)];
  const isValid =
    record.startsWith(TAG_RECORD_PREFIX) &&
    key !== "" &&
    Math.max(record.length, key.length) <= KEY_BYTES_MAX;
  return isValid && indexMemberOf(record, key) === member ? { record, key } : null;
}

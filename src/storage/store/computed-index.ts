/**
 * An index of the load guards, tag records and permit keys in one keyspace. It is derived from the keys, so snapshots and digests do not contain it.
 * @see src/foundation/base/computed-keys.ts
 */
import {
  GUARD_PREFIX,
  guardedKeyOf,
  SEMAPHORE_PREFIX,
  TAG_RECORD_PREFIX,
  TAG_SCORE_MAX,
  TAG_SCORE_MIN,
} from "../../foundation/base/computed-keys.ts";
import { SortedSet } from "./collections/sorted-set.ts";
import type { MemoryCosts } from "./memory-cost.ts";
import type { StoredValue } from "./value-table.ts";

/** The part of a keyspace entry that this index reads. */
interface Entry {
  readonly isString: boolean;
  readonly valueBytes: number;
  readonly value: StoredValue;
}

/** A keyspace is full with so many guards and tag records. A `Map` takes 2^24 entries, of which up to half may be deleted ones. */
export const INDEXED_KEYS_MAX = 8_000_000;

const RECORD_START = TAG_RECORD_PREFIX.charCodeAt(0);
const PERMIT_START = SEMAPHORE_PREFIX.charCodeAt(0);

/** A key that is named like a tag record. It is one if {@link isTagRecord} says so. */
export interface TagCandidate {
  readonly key: string;
  readonly entry: Entry;
  /** The machine time at which a restore wrote the key. Only this replica knows it. */
  restoredAtMs: number;
  /** The bytes of its key and value if it counts in {@link ComputedIndex.pinned}. */
  pinnedBytes: number;
}

/** Whether the key lists values that `invalidateTag` has to find. */
export function isTagRecord(key: string, entry: Entry): boolean {
  if (entry.isString || !key.startsWith(TAG_RECORD_PREFIX)) return false;
  const { value } = entry;
  return (
    value instanceof SortedSet &&
    value.countBelow(TAG_SCORE_MAX, false) > value.countBelow(TAG_SCORE_MIN, false)
  );
}

/** Whether the key whose `length` bytes lie at `start` is named like a guard, a tag record or a permit. Other keys never concern the index. */
export function mayBeComputed(bytes: Uint8Array, start: number, length: number): boolean {
  const first = bytes[start];
  const prefix =
    first === RECORD_START ? TAG_RECORD_PREFIX : first === PERMIT_START ? SEMAPHORE_PREFIX : GUARD_PREFIX;
  if (length < prefix.length) return false;
  for (let at = 0; at < prefix.length; at++) if (bytes[start + at] !== prefix.charCodeAt(at)) return false;
  return true;
}

/** The index as the users of a keyspace see it. */
export type ComputedKeys = Readonly<Omit<ComputedIndex, "added" | "changed" | "removed">>;

export class ComputedIndex {
  /** The number of guards, which every write and every check of a limit reads. Only this class sets it. */
  guardCount = 0;
  /** The name of each guard, by the key that it guards. */
  readonly #guards = new Map<string, string>();
  readonly #candidates = new Map<string, TagCandidate>();
  /** Candidates that changed since {@link pinned} was last read. */
  readonly #changed = new Set<TagCandidate>();
  #permitKeys = 0;
  #pinnedBytes = 0;
  #pinnedEntries = 0;

  /** Whether any key is named like the permit of a semaphore. If not, no client holds a permit by a key. */
  get hasPermitKeys(): boolean {
    return this.#permitKeys > 0;
  }

  get candidateCount(): number {
    return this.#candidates.size;
  }

  /** Returns the name of the guard of `key`, if it has one. */
  guardOf(key: string): string | undefined {
    return this.#guards.get(key);
  }

  candidateOf(key: string): TagCandidate | undefined {
    return this.#candidates.get(key);
  }

  candidates(): IterableIterator<TagCandidate> {
    return this.#candidates.values();
  }

  /** Returns the accounted size of the tag records, which eviction cannot free. */
  pinned(costs: MemoryCosts): { readonly bytes: number; readonly entries: number } {
    for (const candidate of this.#changed) {
      const { key, entry } = candidate;
      this.#pin(candidate, isTagRecord(key, entry) ? key.length + entry.valueBytes : 0);
    }
    this.#changed.clear();
    return {
      bytes: this.#pinnedBytes + this.#pinnedEntries * costs.entryBytes,
      entries: this.#pinnedEntries,
    };
  }

  added(key: string, entry: Entry): void {
    const guarded = guardedKeyOf(key);
    if (guarded !== null) this.guardCount = this.#guards.set(guarded, key).size;
    if (key.charCodeAt(0) === PERMIT_START && key.startsWith(SEMAPHORE_PREFIX)) this.#permitKeys++;
    if (key.charCodeAt(0) !== RECORD_START || !key.startsWith(TAG_RECORD_PREFIX)) return;
    this.#candidates.set(key, { key, entry, restoredAtMs: Number.NEGATIVE_INFINITY, pinnedBytes: 0 });
    this.changed(key);
  }

  changed(key: string): void {
    const candidate = this.#candidates.size === 0 ? undefined : this.#candidates.get(key);
    if (candidate !== undefined) this.#changed.add(candidate);
  }

  restored(key: string, nowMs: number): void {
    const candidate = this.#candidates.get(key);
    if (candidate !== undefined) candidate.restoredAtMs = nowMs;
  }

  removed(key: string): void {
    const guarded = this.guardCount === 0 ? null : guardedKeyOf(key);
    if (guarded !== null && this.#guards.delete(guarded)) this.guardCount--;
    if (this.#permitKeys !== 0 && key.startsWith(SEMAPHORE_PREFIX)) this.#permitKeys--;
    const candidate = this.#candidates.size === 0 ? undefined : this.#candidates.get(key);
    if (candidate === undefined) return;
    this.#pin(candidate, 0);
    this.#candidates.delete(key);
    this.#changed.delete(candidate);
  }

  #pin(candidate: TagCandidate, bytes: number): void {
    this.#pinnedBytes += bytes - candidate.pinnedBytes;
    this.#pinnedEntries += Math.sign(bytes) - Math.sign(candidate.pinnedBytes);
    candidate.pinnedBytes = bytes;
  }
}

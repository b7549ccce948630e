/**
 * The revision at which a key last changed, also if it is absent. A read whose keys have not changed since a revision that was applied
 * before it began has returned the state at its beginning, so such reads on several shards form one snapshot.
 *
 * The results are upper bounds, and differ between replicas. They must never affect how an entry is applied.
 * @see docs/decisions/0083-order-across-shards.md
 */
import { hashText } from "../store/collections/table-hash.ts";
import { dueHashOf, hasEnded, type Keyspace } from "../store/keyspace.ts";

/** A power of two. Absent keys that share a slot count as changed together. */
const REMOVAL_SLOTS = 4_096;

interface KeysAtRevision {
  readonly keyspace: Keyspace;
  readonly machineTimeMs: number;
  readonly revision: number;
}

export class LastChanges {
  /** Any key may have changed at this revision. */
  #anyKey = 0;
  #lastRemoval = 0;
  /** The last removal in each slot of keys. The first question about an absent key creates it, so a single shard hashes nothing. */
  #removals: Float64Array | null = null;

  removed(key: string, revision: number): void {
    this.#lastRemoval = revision;
    if (this.#removals !== null) this.#removals[slotOf(key)] = revision;
  }

  /** Records that the keys were replaced without a change for each, as by a flush, a snapshot or a merge. */
  replacedAll(revision: number): void {
    this.#anyKey = revision;
  }

  /** Returns a revision after which none of `keys` has changed. A new expiry time is no change, but reaching it is. */
  of({ keyspace, machineTimeMs, revision }: KeysAtRevision, keys: readonly string[]): number {
    let last = this.#anyKey;
    for (const key of keys) {
      const entry = keyspace.get(key);
      if (entry === undefined) {
        this.#removals ??= new Float64Array(REMOVAL_SLOTS).fill(this.#lastRemoval);
        last = Math.max(last, this.#removals[slotOf(key)] as number);
        continue;
      }
      // An expiry gets its revision only when the leader removes the key or the field.
      if (hasEnded(keyspace, entry, machineTimeMs) || dueHashOf(keyspace, entry, machineTimeMs) !== null)
        return revision + 1;
      last = Math.max(last, entry.version);
    }
    return last;
  }
}

function slotOf(key: string): number {
  return hashText(key, 0) & (REMOVAL_SLOTS - 1);
}

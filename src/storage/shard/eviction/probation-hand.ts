/**
 * Visits each key once, when it ceases to be among the newest of its shard. Keys lie in order of creation, so those ahead of this hand are the
 * small queue of S3-FIFO, and no key has to move. Its place is a revision, which stays valid through splits and flushes.
 */
import type { Entry, KeyCursor, Keyspace } from "../../store/keyspace.ts";

/** A hand without a place starts this share of the shard before the end of probation, which is enough for the first evictions. */
const START_SHARE = 1 / 32;

export class ProbationHand {
  /** Keys created up to this revision have passed; null: the hand has no place yet. */
  #passedRevision: number | null = null;
  #dueRevision = 0;
  #cursor: KeyCursor | null = null;
  key = "";
  entry: Entry | undefined = undefined;

  /** Begins a choice of victims, in which the hand stays out of the newest `share` of the keys. */
  begin(keyspace: Keyspace, share: number): void {
    this.#passedRevision ??= keyspace.revisionBeforeNewest(share + START_SHARE);
    this.#dueRevision = keyspace.revisionBeforeNewest(share);
    this.#cursor = keyspace.cursor(this.#passedRevision);
  }

  /** Moves to the next key whose probation is over, and sets `key` and `entry`. Returns false if there is none. */
  next(): boolean {
    const cursor = this.#cursor;
    if (cursor === null || !cursor.next() || cursor.entry.createdRevision > this.#dueRevision) {
      this.end();
      return false;
    }
    this.key = cursor.key;
    this.entry = cursor.entry;
    this.#passedRevision = cursor.entry.createdRevision;
    return true;
  }

  /** Drops its references to the keys. */
  end(): void {
    this.#cursor = null;
    this.entry = undefined;
  }

  /** Forgets its place, so that keys which another leader or policy has kept are not put on probation again. */
  reset(): void {
    this.#passedRevision = null;
  }
}

/**
 * A clock hand that walks around the keys of a shard in order of creation, also while they change. It keeps
 * its place between calls, so a step costs the same in a shard of any size.
 *
 * A lap ends at the keys that were created after it started. Otherwise the hand would follow the newest keys
 * and never return to the old ones.
 */
import type { Entry, KeyCursor, Keyspace } from "../../store/keyspace.ts";
import type { ShardState } from "../shard-state.ts";

export class ClockHand {
  readonly #shard: ShardState;
  #keyspace: Keyspace | null = null;
  #cursor: KeyCursor | null = null;
  #lapRevision = 0;
  key = "";
  entry: Entry | undefined = undefined;

  constructor(shard: ShardState) {
    this.#shard = shard;
  }

  /**
   * Moves to the next key, or from the last one to the first, and sets `key` and `entry`. Returns false if
   * there is none.
   */
  next(): boolean {
    const { keyspace, revision } = this.#shard;
    if (keyspace === this.#keyspace && this.#cursor !== null && this.#step(this.#cursor)) return true;
    this.#keyspace = keyspace;
    this.#lapRevision = revision;
    this.#cursor = keyspace.cursor();
    return this.#step(this.#cursor);
  }

  /** Drops the reference to a keyspace that has been replaced, so that its memory is freed. Called after every applied entry. */
  sweep(): void {
    if (this.#cursor === null || this.#shard.keyspace === this.#keyspace) return;
    this.#cursor = null;
    this.#keyspace = null;
    this.entry = undefined;
  }

  #step(cursor: KeyCursor): boolean {
    if (!cursor.next() || cursor.entry.createdRevision > this.#lapRevision) return false;
    this.key = cursor.key;
    this.entry = cursor.entry;
    return true;
  }
}

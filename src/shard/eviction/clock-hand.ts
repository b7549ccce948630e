/**
 * A clock hand that walks around the keys of a shard in order of creation, also while they change. It keeps
 * its place between calls, so a step costs the same in a shard of any size.
 *
 * A lap ends at the keys that were created after it started. Otherwise the hand would follow the newest keys
 * and never return to the old ones.
 */
import type { CacheEntry } from "../../store/entry.ts";
import type { Keyspace } from "../../store/keyspace.ts";
import type { ShardState } from "../shard-state.ts";

/** Changes that a resting hand survives even in a tiny shard. */
const RESTING_CHANGES_MIN = 1_024;

export class ClockHand {
  readonly #shard: ShardState;
  #keyspace: Keyspace | null = null;
  #iterator: IterableIterator<[string, CacheEntry]> | null = null;
  #lapRevision = 0;
  #movedRevision = 0;
  key = "";
  entry: CacheEntry | undefined = undefined;

  constructor(shard: ShardState) {
    this.#shard = shard;
  }

  /**
   * Moves to the next key, or from the last one to the first, and sets `key` and `entry`. Returns false if
   * there is none.
   */
  next(): boolean {
    const { keyspace, revision } = this.#shard;
    this.#movedRevision = revision;
    if (keyspace === this.#keyspace && this.#iterator !== null && this.#step(this.#iterator)) return true;
    this.#keyspace = keyspace;
    this.#lapRevision = revision;
    this.#iterator = keyspace.entries.entries();
    return this.#step(this.#iterator);
  }

  /**
   * Gives up its place if it has not moved for as many changes as there are keys, because a resting iterator
   * keeps all former tables of the map alive. Cheap, and called after every applied entry.
   */
  sweep(): void {
    if (this.#iterator === null) return;
    const { keyspace, revision } = this.#shard;
    const changesMax = Math.max(RESTING_CHANGES_MIN, keyspace.size);
    if (keyspace === this.#keyspace && revision - this.#movedRevision <= changesMax) return;
    this.#iterator = null;
    this.#keyspace = null;
    this.entry = undefined;
  }

  #step(iterator: IterableIterator<[string, CacheEntry]>): boolean {
    const step = iterator.next();
    if (step.done === true || step.value[1].createdRevision > this.#lapRevision) return false;
    this.key = step.value[0];
    this.entry = step.value[1];
    return true;
  }
}

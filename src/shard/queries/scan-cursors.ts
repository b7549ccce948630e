/**
 * Keeps the positions of scans. A position is the creation revision of the last key that was looked at.
 * Finding it in a map means walking from the start, so the iterators of recent scans are kept here, and a
 * continued scan costs only what it looks at.
 *
 * A kept iterator also keeps former tables of the map alive, so it is dropped once the shard has changed
 * about as often as it has keys. Losing one costs time, never correctness.
 *
 * A scan ends at the keys that were created after it began. Otherwise it might never catch up with a client
 * that replaces keys. This end does not fit into a position, which clients take from one node to another, so
 * it is remembered separately. A replica that does not know it, after a change of leaders, uses its newest
 * key.
 */
import type { Entry, KeyCursor, Keyspace } from "../../store/keyspace.ts";

const PARKED_MAX = 64;
/** Changes after which a kept cursor is dropped, at least, even in a tiny shard. */
const PARKED_CHANGES_MIN = 1_024;
/** Positions for which the end of the scan is remembered. */
const ENDS_MAX = 4_096;

/**
 * Walks the keys of a database created after a position, in order of creation, through any changes made meanwhile. In database 0 it also meets
 * those of all others.
 */
export class ScanCursor {
  readonly keyspace: Keyspace;
  readonly database: number;
  readonly #cursor: KeyCursor;
  /** Keys to look at again, the next one last. */
  readonly #again: string[] = [];
  key = "";
  entry: Entry | undefined = undefined;
  /** Keys that it has passed, including those before its position. */
  walked = 0;

  constructor(keyspace: Keyspace, after: number, database = 0) {
    this.keyspace = keyspace;
    this.database = database;
    this.#cursor = keyspace.cursor(after, database);
  }

  /**
   * Moves to the next key that was created up to `end`, and sets `key` and `entry`. Returns false if there is
   * none.
   */
  next(end: number): boolean {
    for (let key = this.#again.pop(); key !== undefined; key = this.#again.pop()) {
      const entry = this.keyspace.get(key);
      if (entry === undefined || entry.createdRevision > end) continue;
      this.key = key;
      this.entry = entry;
      return true;
    }
    const cursor = this.#cursor;
    const walkedBefore = cursor.walked;
    const isMoved = cursor.next();
    const isWithin = isMoved && cursor.entry.createdRevision <= end;
    this.walked += cursor.walked - walkedBefore - (isMoved && !isWithin ? 1 : 0);
    if (!isWithin) return false;
    this.key = cursor.key;
    this.entry = cursor.entry;
    return true;
  }

  /** Looks at `keys` again before it moves on. */
  goBackTo(keys: readonly string[]): void {
    for (let at = keys.length - 1; at >= 0; at--) this.#again.push(keys[at] ?? "");
  }
}

interface Parked {
  readonly cursor: ScanCursor;
  readonly parkedRevision: number;
}

/** Parked cursors by position, a bounded number of them. */
export class ScanCursors {
  /** Oldest first. */
  readonly #parked = new Map<number, Parked>();
  /**
   * By position: the last revision that a scan at this position returns. The most recently used one is last.
   */
  readonly #ends = new Map<number, number>();

  get size(): number {
    return this.#parked.size;
  }

  /** The cursor that continues after `position`: the kept one, or a new one that must walk there first. */
  take(keyspace: Keyspace, position: number, database = 0): ScanCursor {
    const parked = this.#parked.get(position);
    if (parked === undefined) return new ScanCursor(keyspace, position, database);
    this.#parked.delete(position);
    const { cursor } = parked;
    const isSame = cursor.keyspace === keyspace && cursor.database === database;
    return isSame ? cursor : new ScanCursor(keyspace, position, database);
  }

  park(position: number, cursor: ScanCursor, revision: number): void {
    this.#parked.delete(position);
    this.#parked.set(position, { cursor, parkedRevision: revision });
    if (this.#parked.size > PARKED_MAX) this.#dropOldest();
  }

  /**
   * The last revision that the scan at `position` returns. This is `revision`, the newest one, if the scan
   * starts here or started on another replica.
   */
  endOf(position: number, revision: number): number {
    return position === 0 ? revision : (this.#ends.get(position) ?? revision);
  }

  /** Notes that a scan that ends at `end` is at `position`. If there are several, all use the latest end. */
  stands(position: number, end: number): void {
    const known = this.#ends.get(position) ?? 0;
    this.#ends.delete(position);
    this.#ends.set(position, Math.max(known, end));
    if (this.#ends.size <= ENDS_MAX) return;
    for (const oldest of this.#ends.keys()) {
      this.#ends.delete(oldest);
      return;
    }
  }

  /** Drops cursors that were kept too long. Cheap, and called after every applied entry. */
  sweep(keyspace: Keyspace, revision: number): void {
    if (this.#parked.size === 0) return;
    const changesMax = Math.max(PARKED_CHANGES_MIN, keyspace.size);
    for (const [position, { cursor, parkedRevision }] of this.#parked) {
      if (cursor.keyspace === keyspace && revision - parkedRevision <= changesMax) return;
      this.#parked.delete(position);
    }
  }

  #dropOldest(): void {
    for (const position of this.#parked.keys()) {
      this.#parked.delete(position);
      return;
    }
  }
}

/**
 * A snapshot that walks the live keyspace. If a key changes before the walk reaches it, its former state (the pre-image) is kept and returned in
 * its place. So a snapshot costs memory only for what changes while it runs.
 */
import { MinHeap } from "../base/min-heap.ts";
import type { Entry, FrozenEntry, KeyCursor, Keyspace, KeyspaceSnapshot } from "./keyspace.ts";
import { kindOf } from "./value-table.ts";

export class PreImageSnapshot implements KeyspaceSnapshot {
  readonly #keyspace: Keyspace;
  readonly #cursor: KeyCursor;
  /** The newest key of the snapshot was created at this revision. */
  readonly #lastCreated: number;
  readonly #onClose: () => void;
  /** Pre-images by creation revision, and those revisions in order. */
  readonly #kept = new Map<number, FrozenEntry>();
  readonly #keptOrder = new MinHeap();
  /** Keys created up to this revision have been returned. */
  #returned = 0;
  /** The creation revision of the key that the cursor rests on; infinite once it has passed the last one. */
  #ahead = 0;
  #isOpen = true;

  constructor(keyspace: Keyspace, lastCreated: number, onClose: () => void) {
    this.#keyspace = keyspace;
    this.#cursor = keyspace.cursor();
    this.#lastCreated = lastCreated;
    this.#onClose = onClose;
  }

  get keptCount(): number {
    return this.#kept.size;
  }

  /** The keyspace calls this before it changes or removes a key. */
  keep(key: string, entry: Entry): void {
    const created = entry.createdRevision;
    if (created > this.#lastCreated || created <= this.#returned || this.#kept.has(created)) return;
    this.#kept.set(created, this.#freeze(key, entry));
    this.#keptOrder.push(created);
  }

  next(): FrozenEntry | null {
    if (!this.#isOpen) return null;
    const cursor = this.#cursor;
    while (this.#ahead <= this.#returned) {
      const created = cursor.next() ? cursor.entry.createdRevision : Number.POSITIVE_INFINITY;
      this.#ahead = created > this.#lastCreated ? Number.POSITIVE_INFINITY : created;
    }
    // If the key under the cursor has changed or is gone, it has a pre-image, which comes first.
    const created = this.#keptOrder.peek();
    if (created !== undefined && created <= this.#ahead) return this.#takeKept(created);
    if (this.#ahead === Number.POSITIVE_INFINITY) {
      this.close();
      return null;
    }
    this.#returned = this.#ahead;
    return this.#freeze(cursor.key, cursor.entry);
  }

  close(): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.#kept.clear();
    this.#keptOrder.clear();
    this.#onClose();
  }

  #takeKept(created: number): FrozenEntry {
    const kept = this.#kept.get(created) as FrozenEntry;
    this.#keptOrder.pop();
    this.#kept.delete(created);
    this.#returned = created;
    return kept;
  }

  #freeze(key: string, entry: Entry): FrozenEntry {
    const { value, version, createdRevision } = entry;
    return {
      key,
      value: kindOf(value).freeze(value),
      version,
      createdRevision,
      expiresAtMs: this.#keyspace.expiryOf(entry),
      momentMs: this.#keyspace.momentOf(entry),
    };
  }
}

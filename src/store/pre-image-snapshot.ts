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
  /** Holds the pre-images, because there may be more than the heap can take. Each is two keys named after its creation revision. */
  #kept: Keyspace | null = null;
  #keptRevision = 0;
  /** The creation revisions of the pre-images. */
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
    return (this.#kept?.size ?? 0) / 2;
  }

  /** The keyspace calls this before it changes or removes a key. */
  keep(key: string, entry: Entry): void {
    const created = entry.createdRevision;
    if (created > this.#lastCreated || created <= this.#returned) return;
    this.#kept ??= this.#keyspace.createEmpty();
    const kept = this.#kept;
    const name = `v${created}`;
    if (kept.has(name)) return;
    const { value, version, expiresAtMs, momentMs } = freeze(this.#keyspace, key, entry, created);
    kept.insert(`k${created}`, key, 0, ++this.#keptRevision, 0);
    const copy = kept.insert(name, value, version, ++this.#keptRevision, 0);
    if (this.#keyspace.isOffHeap(entry)) kept.markOffHeap(copy);
    kept.setExpiry(name, copy, expiresAtMs, momentMs);
    kept.maintain();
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
    return freeze(this.#keyspace, cursor.key, cursor.entry, this.#ahead);
  }

  close(): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.#kept = null;
    this.#keptOrder.clear();
    this.#onClose();
  }

  #takeKept(created: number): FrozenEntry {
    const kept = this.#kept as Keyspace;
    const key = kept.get(`k${created}`) as Entry;
    const copy = kept.get(`v${created}`) as Entry;
    const frozen = freeze(kept, key.value as string, copy, created);
    kept.remove(`k${created}`, key);
    kept.remove(`v${created}`, copy);
    this.#keptOrder.pop();
    this.#returned = created;
    return frozen;
  }
}

function freeze(keyspace: Keyspace, key: string, entry: Entry, createdRevision: number): FrozenEntry {
  const { value, version } = entry;
  return {
    key,
    value: kindOf(value).freeze(value),
    version,
    createdRevision,
    expiresAtMs: keyspace.expiryOf(entry),
    momentMs: keyspace.momentOf(entry),
  };
}

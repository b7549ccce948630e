/** The former state (the pre-image) of keys that changed before a snapshot reached them. Each key has at most one. */

import { MinHeap } from "../../../foundation/base/min-heap.ts";
import type { Entry, FrozenEntry, Keyspace } from "../keyspace.ts";
import { OUTSIDE_HEAP_BYTES_MIN } from "../memory-cost.ts";
import { isString, kindOf, plainBytesOf } from "../value-table.ts";

/** The memory of the two records that hold a pre-image, without its key and value. */
const RECORDS_BYTES = 128;
/** A larger collection shares its pages with its pre-image. */
const COPIED_COLLECTION_BYTES_MAX = 16 * 1024;

export class PreImages {
  /** @see KeyspaceSnapshot.copiedBytes */
  copiedBytes = 0;
  readonly #keyspace: Keyspace;
  /** Holds the pre-images, because there may be more than the heap can take. Each is two keys named after its creation revision. */
  #kept: Keyspace | null = null;
  #keptRevision = 0;
  /** The creation revisions of the pre-images. */
  readonly #order = new MinHeap();

  constructor(keyspace: Keyspace) {
    this.#keyspace = keyspace;
  }

  get size(): number {
    return (this.#kept?.size ?? 0) / 2;
  }

  get allocatedBytes(): number {
    return this.#kept === null ? 0 : this.#kept.offHeapBytes + this.#kept.heapBytes;
  }

  /** The lowest creation revision; infinite if there is no pre-image. */
  get firstCreated(): number {
    return this.#order.peek() ?? Number.POSITIVE_INFINITY;
  }

  /** Keeps the present state of a key, unless an earlier one is kept. */
  add(key: string, entry: Entry, created: number): void {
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
    this.#order.push(created);
    this.copiedBytes += copiedBytesOf(key, value);
  }

  /** Removes and returns the pre-image of {@link PreImages.firstCreated}. */
  takeFirst(): FrozenEntry {
    const created = this.firstCreated;
    const kept = this.#kept as Keyspace;
    const key = kept.get(`k${created}`) as Entry;
    const copy = kept.get(`v${created}`) as Entry;
    const frozen = freeze(kept, key.value as string, copy, created);
    kept.remove(`k${created}`, key);
    kept.remove(`v${created}`, copy);
    this.#order.pop();
    this.copiedBytes -= copiedBytesOf(frozen.key, frozen.value);
    return frozen;
  }

  clear(): void {
    this.#kept = null;
    this.#order.clear();
    this.copiedBytes = 0;
  }
}

function copiedBytesOf(key: string, value: FrozenEntry["value"]): number {
  // A string of this size is usually overwritten whole, so its pre-image shares no page.
  const isWhole = typeof value === "string" || (isString(value) && value.length < OUTSIDE_HEAP_BYTES_MIN);
  const valueBytes = isWhole ? value.length : Math.min(plainBytesOf(value), COPIED_COLLECTION_BYTES_MAX);
  return RECORDS_BYTES + key.length + valueBytes;
}

export function freeze(
  keyspace: Keyspace,
  key: string,
  entry: Entry,
  createdRevision: number,
  value = entry.value,
): FrozenEntry {
  const { version } = entry;
  return {
    key,
    value: kindOf(value).freeze(value),
    version,
    createdRevision,
    expiresAtMs: keyspace.expiryOf(entry),
    momentMs: keyspace.momentOf(entry),
  };
}

/** The former state (the pre-image) of keys that changed before a snapshot reached them. Each key has at most one. */

import { MinHeap } from "../../../foundation/base/min-heap.ts";
import type { Entry, FrozenEntry, Keyspace } from "../keyspace.ts";
import { OUTSIDE_HEAP_BYTES_MIN } from "../memory-cost.ts";
import { unsharedBytes } from "../memory-parts.ts";
import { bytesOf, type Collection, isString, kindOf, plainBytesOf } from "../value-table.ts";

/** The memory of the two records that hold a pre-image, without its key and value. */
const RECORDS_BYTES = 128;
/** A larger collection shares its parts with its pre-image, which counts as this much until the two have been compared. */
const COPIED_COLLECTION_BYTES_MAX = 16 * 1024;
/** The parts that may be compared for each change of a large collection, and for each reading of the total. */
const COMPARED_PARTS = Object.freeze({ perChange: 8, perReading: 64, savedMax: 1_024 });

/** A frozen value that shares parts with the live one. */
interface SharingValue {
  readonly key: string;
  readonly value: Collection;
  /** What it keeps alive beyond {@link COPIED_COLLECTION_BYTES_MAX}, as of the last comparison. */
  excessBytes: number;
}

export class PreImages {
  #copiedBytes = 0;
  readonly #keyspace: Keyspace;
  /** Holds the pre-images, because there may be more than the heap can take. Each is two keys named after its creation revision. */
  #kept: Keyspace | null = null;
  #keptRevision = 0;
  /** The creation revisions of the pre-images. */
  readonly #order = new MinHeap();
  /** The large pre-images and the value that the snapshot's reader is working on, by creation revision. */
  readonly #sharing = new Map<number, SharingValue>();
  /** Those whose keys have changed since they were last compared, oldest first. */
  readonly #changed = new Set<SharingValue>();
  #comparableParts = 0;
  /** The creation revision of the value that the reader is working on. */
  #lent = 0;

  constructor(keyspace: Keyspace) {
    this.#keyspace = keyspace;
  }

  get size(): number {
    return (this.#kept?.size ?? 0) / 2;
  }

  /** @see KeyspaceSnapshot.copiedBytes */
  get copiedBytes(): number {
    if (this.#changed.size > 0) this.#compare();
    return this.#copiedBytes;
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
    this.#copiedBytes += copiedBytesOf(key, value);
    this.#track(created, key, value);
  }

  /** Notes that the key of the creation revision `created` is about to change. */
  noteChange(created: number): void {
    const sharing = this.#sharing.size === 0 ? undefined : this.#sharing.get(created);
    if (sharing === undefined) return;
    this.#changed.add(sharing);
    this.#comparableParts += COMPARED_PARTS.perChange;
  }

  /** Counts `entry`, which the reader may hold for many turns, in place of the one that it had before. */
  lend(entry: FrozenEntry | null): void {
    const previous = this.#lent === 0 ? undefined : this.#sharing.get(this.#lent);
    if (previous !== undefined) {
      this.#sharing.delete(this.#lent);
      this.#changed.delete(previous);
      this.#copiedBytes -= previous.excessBytes;
    }
    this.#lent = entry?.createdRevision ?? 0;
    if (entry !== null && !this.#sharing.has(this.#lent)) this.#track(this.#lent, entry.key, entry.value);
  }

  #track(created: number, key: string, value: FrozenEntry["value"]): void {
    if (!isWhole(value) && plainBytesOf(value) > COPIED_COLLECTION_BYTES_MAX)
      this.#sharing.set(created, { key, value: value as Collection, excessBytes: 0 });
  }

  /** Compares changed values with their frozen ones, as far as the changes and readings so far have paid for it. */
  #compare(): void {
    const { perReading, savedMax } = COMPARED_PARTS;
    this.#comparableParts = Math.min(savedMax, this.#comparableParts + perReading);
    for (const sharing of this.#changed) {
      if (this.#comparableParts <= 0) return;
      const live = this.#keyspace.get(sharing.key)?.value;
      const { bytes, parts } =
        live === undefined || typeof live === "string"
          ? { bytes: bytesOf(sharing.value), parts: 1 }
          : unsharedBytes(sharing.value, live);
      const excessBytes = Math.max(0, bytes - COPIED_COLLECTION_BYTES_MAX);
      this.#copiedBytes += excessBytes - sharing.excessBytes;
      sharing.excessBytes = excessBytes;
      this.#comparableParts -= parts;
      this.#changed.delete(sharing);
    }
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
    this.#copiedBytes -= copiedBytesOf(frozen.key, frozen.value);
    return frozen;
  }

  clear(): void {
    this.#kept = null;
    this.#order.clear();
    this.#sharing.clear();
    this.#changed.clear();
    this.#copiedBytes = 0;
  }
}

/** A string below this size is usually overwritten whole, so its pre-image shares no page. */
function isWhole(value: FrozenEntry["value"]): boolean {
  return typeof value === "string" || (isString(value) && value.length < OUTSIDE_HEAP_BYTES_MIN);
}

function copiedBytesOf(key: string, value: FrozenEntry["value"]): number {
  const bytes = plainBytesOf(value);
  return RECORDS_BYTES + key.length + (isWhole(value) ? bytes : Math.min(bytes, COPIED_COLLECTION_BYTES_MAX));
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

/**
 * The last changes of a shard, kept so that a watcher that lost its connection can continue. Limited in
 * number and bytes. One flat array instead of objects, so that recording a change allocates nothing and
 * touches one place in memory. The history retains the buffer of a large value: its log entry, or the buffer in the store.
 */

import { assert } from "../../foundation/base/assert.ts";
import { fillsBuffer, pooledCopyOf, release, retain } from "../../foundation/base/buffers/buffer-pool.ts";
import { ByteQueue } from "../../foundation/base/buffers/byte-queue.ts";
import { readLatin1 } from "../../foundation/base/latin1.ts";
import type { StringValue } from "../store/value-table.ts";
import type { Change } from "./change.ts";
import type { SetSpans } from "./observers/shard-observer.ts";

/** Where the fields of a change lie, from its first. */
const TYPE = 0;
const KEY = 1;
const VALUE = 2;
const EVENT = 3;
/** Of key and value. With it, dropping a change does not touch its strings, which have long left the processor's cache. */
const SIZE = 4;
/**
 * The bytes of the change: their number if they lie in the queue, and otherwise a retained view. They begin with its key and end with its
 * value, and those two fields then hold lengths.
 */
const BYTES = 5;
const FIELDS = 6;
/**
 * The size from which a string is copied into the queue. Retained strings reach V8's old generation, which grows to four times its
 * live size before it is collected.
 */
const QUEUED_BYTES_MIN = 4 * 1024;
/** A smaller change is copied out of its entry, because a view and its reference would cost more than the copy. */
const RETAINED_BYTES_MIN = 2 * 1024;

export class ChangeHistory {
  #capacity: number;
  #bytesMax: number;
  /** The last argument of {@link scaleTo}. */
  scale = 1;
  /** The change of revision r is the (r % capacity)th. */
  #ring: (StringValue | Uint8Array | number | null | undefined)[];
  readonly #queue = new ByteQueue();
  /** Revision of the last change ever recorded. Only this class sets it. */
  lastRevision: number;
  /** Changes kept: revisions `lastRevision - #count + 1` .. `lastRevision`. */
  #count = 0;
  #bytes = 0;
  /** The entry that is being applied, if changes retain it: the revision of the first one, and their total size. */
  #retained: { readonly entry: Uint8Array; readonly from: number; bytes: number } | null = null;
  /** The changes before a jump of the revisions, until the first one after it is forgotten. */
  #earlier: ChangeHistory | null;

  /** `revision` is that of the last change before this history begins. No change lies between the end of `earlier` and it. */
  constructor(capacity: number, bytesMax: number, revision: number, earlier: ChangeHistory | null = null) {
    this.#earlier = earlier;
    if (earlier !== null) earlier.#earlier = null;
    this.#capacity = capacity;
    this.#bytesMax = bytesMax;
    this.#ring = new Array(capacity * FIELDS).fill(undefined);
    this.lastRevision = revision;
  }

  /** Keeps `scale` times as much as it was created for. @see limit-scale.ts */
  scaleTo(scale: number): void {
    const capacity = (this.#capacity / this.scale) * scale;
    this.#bytesMax = (this.#bytesMax / this.scale) * scale;
    this.scale = scale;
    while (this.#count > capacity || this.#bytes > this.#bytesMax) this.#forgetOldest();
    const ring = new Array(capacity * FIELDS).fill(undefined);
    for (let revision = this.lastRevision - this.#count + 1; revision <= this.lastRevision; revision++)
      for (let field = 0; field < FIELDS; field++)
        ring[(revision % capacity) * FIELDS + field] = this.#ring[this.#placeOf(revision) + field];
    this.#ring = ring;
    this.#capacity = capacity;
  }

  /** Records the next change and answers its revision. A change larger than the byte limit forgets everything. */
  record(type: Change["type"], key: string, value: StringValue | null, event?: string): number {
    const size = key.length + (value === null ? 0 : value.length);
    if (type !== "put" || typeof value !== "string" || size < QUEUED_BYTES_MIN || size > this.#bytesMax)
      return this.#add(type, key, value, event, size, 0);
    this.#queue.pushLatin1(key);
    this.#queue.pushLatin1(value);
    return this.#add(type, key.length, value.length, event, size, size);
  }

  /** Records a `put` whose key is followed by its value in `view`, and copies both. */
  recordPut(
    view: DataView,
    keyStart: number,
    keyBytes: number,
    valueStart: number,
    valueBytes: number,
    event?: string,
  ): void {
    const queuedBytes = valueStart + valueBytes - keyStart;
    this.#queue.push(view, keyStart, queuedBytes);
    this.#add("put", keyBytes, valueBytes, event, keyBytes + valueBytes, queuedBytes);
  }

  /** Records a SET of the entry that is being applied. `view` is on the bytes of that entry. */
  recordSet({ data, keyStart, keyBytes, valueStart, valueBytes }: SetSpans, view: DataView): void {
    if (valueBytes < RETAINED_BYTES_MIN || !retain(data)) {
      this.recordPut(view, keyStart, keyBytes, valueStart, valueBytes);
      return;
    }
    const bytes = data.subarray(keyStart, valueStart + valueBytes);
    this.#retained ??= { entry: data, from: this.lastRevision + 1, bytes: 0 };
    this.#retained.bytes += bytes.length;
    this.recordShared(bytes, keyBytes, valueBytes);
  }

  /** Records a `put` whose key begins and whose value ends `bytes`. The history takes over the caller's reference to their buffer. */
  recordShared(bytes: Uint8Array, keyBytes: number, valueBytes: number): void {
    this.#add("put", keyBytes, valueBytes, undefined, keyBytes + valueBytes, bytes);
  }

  /** Copies the changes of the applied entry out of it if they are only a small part of its buffer, which they would keep in memory. */
  endEntry(): void {
    const retained = this.#retained;
    if (retained === null) return;
    this.#retained = null;
    if (fillsBuffer(retained.entry, retained.bytes)) return;
    for (
      let revision = Math.max(retained.from, this.lastRevision - this.#count + 1);
      revision <= this.lastRevision;
      revision++
    ) {
      const at = this.#placeOf(revision) + BYTES;
      const bytes = this.#ring[at];
      if (!(bytes instanceof Uint8Array) || bytes.buffer !== retained.entry.buffer) continue;
      this.#ring[at] = pooledCopyOf(bytes);
      release(bytes);
    }
  }

  /** Replaces the change of the same revision, if that is still kept. */
  overwrite({ revision, type, key, value, event }: Change): void {
    if (revision <= this.lastRevision - this.#count) return;
    const at = this.#placeOf(revision);
    this.#bytes -= this.#ring[at + SIZE] as number;
    this.#ring.splice(at, BYTES, type, key, value, event, 0);
  }

  #add(
    type: Change["type"],
    key: string | number,
    value: StringValue | number | null,
    event: string | undefined,
    size: number,
    bytes: Uint8Array | number,
  ): number {
    const ring = this.#ring;
    const at = this.#placeOf(++this.lastRevision);
    if (this.#count === this.#capacity) this.#release(at);
    else this.#count++;
    ring[at + TYPE] = type;
    ring[at + KEY] = key;
    ring[at + VALUE] = value;
    ring[at + EVENT] = event;
    ring[at + SIZE] = size;
    ring[at + BYTES] = bytes;
    this.#bytes += size;
    while (this.#bytes > this.#bytesMax) this.#forgetOldest();
    return this.lastRevision;
  }

  /**
   * Every change after `revision`, oldest first; "compacted" if the first of them is no longer kept. A
   * revision that is ahead, because the watcher comes from a newer replica, has no changes yet. The list ends
   * early with the first change for which `isLast` returns true.
   */
  since(revision: number, isLast?: (change: Change) => boolean): readonly Change[] | "compacted" {
    if (revision >= this.lastRevision) return [];
    const start = this.lastRevision - this.#count;
    const earlier = revision < start ? (this.#earlier?.since(revision) ?? "compacted") : [];
    if (earlier === "compacted") return earlier;
    const lastAt = isLast === undefined ? -1 : earlier.findIndex(isLast);
    if (lastAt >= 0) return earlier.slice(0, lastAt + 1);
    const changes = [...earlier];
    const first = Math.max(revision, start) + 1;
    let position = this.#queue.end;
    for (let at = first; at <= this.lastRevision; at++) position -= this.#queuedBytesOf(at);
    for (let at = first; at <= this.lastRevision; at++) {
      const change = this.#changeOf(at, position);
      changes.push(change);
      if (isLast?.(change) === true) break;
      position += this.#queuedBytesOf(at);
    }
    return changes;
  }

  #queuedBytesOf(revision: number): number {
    const bytes = this.#ring[this.#placeOf(revision) + BYTES];
    return typeof bytes === "number" ? bytes : 0;
  }

  /** `position` is where the bytes of the change begin in the queue, if it has any. */
  #changeOf(revision: number, position: number): Change {
    const ring = this.#ring;
    const at = this.#placeOf(revision);
    const type = ring[at + TYPE];
    assert(type !== undefined, "a kept revision has its change", { revision });
    const keyBytes = ring[at + KEY];
    if (typeof keyBytes === "number") {
      const held = ring[at + BYTES] as Uint8Array | number;
      const bytes = typeof held === "number" ? this.#queue.read(position, held) : held;
      const valueBytes = ring[at + VALUE] as number;
      return {
        revision,
        type: "put",
        key: readLatin1(bytes, 0, keyBytes),
        value: readLatin1(bytes, bytes.length - valueBytes, valueBytes),
        event: ring[at + EVENT] as string | undefined,
      };
    }
    return {
      revision,
      type,
      key: ring[at + KEY],
      value: ring[at + VALUE],
      event: ring[at + EVENT],
    } as Change;
  }

  #forgetOldest(): void {
    const at = this.#placeOf(this.lastRevision - this.#count + 1);
    this.#release(at);
    for (let field = 0; field < FIELDS; field++) this.#ring[at + field] = undefined;
    this.#count--;
  }

  /** Releases the bytes of the oldest change, whose fields begin at `at`. */
  #release(at: number): void {
    this.#bytes -= this.#ring[at + SIZE] as number;
    const bytes = this.#ring[at + BYTES] as Uint8Array | number;
    if (typeof bytes !== "number") release(bytes);
    else if (bytes > 0) this.#queue.dropBefore(this.#queue.start + bytes);
    this.#earlier = null;
  }

  #placeOf(revision: number): number {
    return (revision % this.#capacity) * FIELDS;
  }
}

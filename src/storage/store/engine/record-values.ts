/**
 * Reads and writes the value of a record, wherever it lies:
 *
 * - a short string in the record itself;
 * - a string of up to 16 KiB in the value log;
 * - a longer string in memory of its own outside the heap;
 * - such a string that was changed in place as an object, whose pages lie outside the heap;
 * - a small collection packed like a string. It is an object only while it is being changed;
 * - a larger collection as an object on the heap, which moves most of its pages outside it.
 */

import { readLatin1 } from "../../../foundation/base/latin1.ts";
import { COPIED_BYTES_MAX } from "../../../foundation/base/limits.ts";
import { PagedString } from "../collections/paged-string.ts";
import type { StringSink } from "../keyspace.ts";
import { isText, type Text, writeText } from "../value-bytes.ts";
import type { CollectionKind } from "../value-kind.ts";
import { type Collection, collectionKindOf, type StoredValue } from "../value-table.ts";
import type { KeyLog } from "./key-log.ts";
import { LargeBytes, type LargeString, LargeStrings, LargeText } from "./large-strings.ts";
import {
  accountedBytesOfPacked,
  isPackable,
  PLAIN_BYTES_MAX,
  packCollection,
  unpackCollection,
} from "./packed-collection.ts";
import {
  INLINE,
  INLINE_BYTES_MAX,
  inlineBytesAt,
  inlineStringBytesAt,
  isCollectionAt,
  keyBytesAt,
  LARGE_STRING,
  locatorAt,
  OBJECT,
  OVERFLOW,
  placeAt,
  recordBytesAt,
  recordBytesFor,
  revisionOffsetAt,
  setPlace,
  valueAt,
} from "./record.ts";
import { offsetOf, type Segment, type SegmentPool } from "./segment.ts";
import { ValueLog } from "./value-log.ts";

/** A record keeps this much unused space, or a quarter of its value area, in case its value grows again. */
export const SLACK_BYTES = 24;
const DECODED_MAX = 256;
/**
 * A round of maintenance ends after this many calls, or when this many collections have changed. With shorter rounds, the few keys of a busy
 * queue would be packed and unpacked between almost any two of their commands.
 */
export const ROUND_LENGTH = 64;

/** A value that lies on the heap. A handle may keep it, to read the value again without finding its record. */
export interface HeldValue {
  /** The collection is null once the record has another value, or the same one in packed form. */
  readonly value: Collection | null;
}

class HeapCollection implements HeldValue {
  value: Collection | null;
  readonly kind: CollectionKind<Collection>;
  /** The address of the collection's record. */
  owner: number;
  /** The round of maintenance before which the collection was last changed. */
  changedInRound = -1;
  /** The bytes that this collection contributes to the totals. */
  bytes = 0;
  sealedBytes = 0;

  constructor(value: Collection, owner: number) {
    this.value = value;
    this.kind = collectionKindOf(value);
    this.owner = owner;
  }
}

export class RecordValues {
  readonly #pool: SegmentPool;
  readonly #keys: KeyLog;
  readonly #overflow: ValueLog;
  readonly #large = new LargeStrings();
  /** The locator of a large string or of a collection on the heap is an index into this table. */
  readonly #objects: (LargeString | HeapCollection | null)[] = [];
  readonly #freeIndexes: number[] = [];
  /** Packed collections that were read lately, by the creation revision of their keys. */
  readonly #decoded = new Map<number, Collection>();
  /** Collections that changed in this round of maintenance, and in the one before. */
  #changed: HeapCollection[] = [];
  #changedBefore: HeapCollection[] = [];
  #round = 0;
  #callsInRound = 0;
  #collectionBytes = 0;
  #sealedBytes = 0;

  constructor(pool: SegmentPool, keys: KeyLog) {
    this.#pool = pool;
    this.#keys = keys;
    this.#overflow = new ValueLog(pool);
  }

  get heapBytes(): number {
    return this.#collectionBytes - this.#sealedBytes + this.#large.heapBytes;
  }

  /** Memory outside the heap and the segments. */
  get allocatedBytes(): number {
    return this.#sealedBytes + this.#large.allocatedBytes;
  }

  read(segment: Segment, at: number): StoredValue {
    const place = placeAt(segment.view, at);
    return place === OBJECT
      ? (this.heldAt(segment, at).value as Collection)
      : this.decode(segment, at, place);
  }

  /** Returns the collection or paged string of a record whose place is `OBJECT`. */
  heldAt({ view }: Segment, at: number): HeldValue {
    return this.#objectAt(view, at) as HeapCollection;
  }

  /** Reads the value of a record with any other `place`. */
  decode(segment: Segment, at: number, place: number): StoredValue {
    const { view } = segment;
    if (!isCollectionAt(view, at))
      return place === LARGE_STRING
        ? this.#large.read(this.#objectAt(view, at) as LargeString)
        : this.#text(segment, at, place);
    const createdRevision = segment.baseRevision + revisionOffsetAt(view, at);
    let value = this.#decoded.get(createdRevision);
    if (value === undefined) {
      value = unpackCollection(this.#text(segment, at, place));
      if (this.#decoded.size >= DECODED_MAX) this.#decoded.clear();
      this.#decoded.set(createdRevision, value);
    }
    return value;
  }

  /** As {@link read}, but a string that was written whole is flat, and shares no pooled buffer with the keyspace. */
  readFlat(segment: Segment, at: number): StoredValue {
    const place = placeAt(segment.view, at);
    const isFlat = place !== OBJECT && !isCollectionAt(segment.view, at);
    return isFlat ? this.#text(segment, at, place) : this.read(segment, at);
  }

  /** Passes a string that lies in memory of its own to `to`. */
  copyLarge({ view }: Segment, at: number, to: StringSink): void {
    const value = this.#objectAt(view, at) as LargeString;
    if (value instanceof LargeBytes) to.pooledBulk(value.bytes);
    else to.bulk(value.text);
  }

  /** Returns the accounted bytes of the value. */
  bytesOf(segment: Segment, at: number): number {
    const { view } = segment;
    const inlineBytes = inlineStringBytesAt(view, at);
    if (inlineBytes >= 0) return inlineBytes;
    const place = placeAt(view, at);
    if (place === OBJECT) {
      const { kind, value } = this.#objectAt(view, at) as HeapCollection;
      return kind.bytesOf(value as Collection);
    }
    if (isCollectionAt(view, at)) return accountedBytesOfPacked(this.#text(segment, at, place));

    if (place === OVERFLOW) return this.#overflow.lengthOf(locatorAt(view, at));
    return (this.#objectAt(view, at) as LargeString).length;
  }

  /** Replaces the value. The record itself does not move. */
  write(segment: Segment, at: number, value: StoredValue | Text): void {
    if (isText(value)) this.#writeText(segment, at, value, false);
    else if (isShortPaged(value)) this.#writeText(segment, at, value.toString(), false);
    else {
      this.release(segment, at);
      this.#storeOnHeap(segment, at, value);
      this.#shrinkToFit(segment, at, 0);
    }
  }

  /** Returns the stored length of the value in a block of the value log. */
  overflowBytes(block: number): number {
    return this.#overflow.lengthOf(block);
  }

  /** Gives a new record a block of the value log for a value of `length` bytes, which the caller writes. Returns the block. */
  allocateOverflow(segment: Segment, at: number, length: number, isCollection: boolean): number {
    const block = this.#overflow.allocate(segment.addressOf(at), length);
    segment.view.setInt32(valueAt(segment.view, at), block, true);
    setPlace(segment.view, at, OVERFLOW, isCollection);
    return block;
  }

  /** Makes the value an object that can be changed in place. For a packed collection it is the one that {@link RecordValues.read} returned last. */
  unpack(segment: Segment, at: number): void {
    const place = placeAt(segment.view, at);
    if (place === OBJECT) return;
    const value = this.decode(segment, at, place);
    this.release(segment, at);
    this.#storeOnHeap(segment, at, typeof value === "string" ? PagedString.from(value) : value);
  }

  /** Updates the totals after an unpacked value was changed in place, and returns its accounted bytes. */
  changed(segment: Segment, at: number): number {
    const held = this.#objectAt(segment.view, at) as HeapCollection;
    const value = held.value as Collection;
    const bytes = held.kind.bytesOf(value);
    if (isShortPaged(value)) this.write(segment, at, value);
    else this.#noteChange(held, value, bytes);
    return bytes;
  }

  /** Frees whatever the value takes outside its record, and leaves the record with an empty string. */
  release(segment: Segment, at: number): void {
    const { view } = segment;
    const place = placeAt(view, at);
    if (this.#decoded.size !== 0 && isCollectionAt(view, at))
      this.#decoded.delete(segment.baseRevision + revisionOffsetAt(view, at));
    if (place === OVERFLOW) this.#overflow.remove(locatorAt(view, at));
    else if (place !== INLINE) this.#releaseObject(locatorAt(view, at));
    setPlace(view, at, INLINE, false);
  }

  /** Updates the value's reference to its record, which has moved to `at` of `segment`. */
  moved(segment: Segment, at: number): void {
    const { view } = segment;
    const place = placeAt(view, at);
    if (place === OVERFLOW) this.#overflow.setOwner(locatorAt(view, at), segment.addressOf(at));
    else if (place === OBJECT) (this.#objectAt(view, at) as HeapCollection).owner = segment.addressOf(at);
  }

  compact(): void {
    this.#overflow.compact();
  }

  /** Packs the small collections that have not changed for a round. */
  packIdle(): void {
    if (this.#changed.length === 0 && this.#changedBefore.length === 0) return;
    const areFew = this.#changed.length < ROUND_LENGTH && this.#changedBefore.length < 2 * ROUND_LENGTH;
    if (++this.#callsInRound < ROUND_LENGTH && areFew) return;
    this.#callsInRound = 0;
    const idle = this.#changedBefore;
    for (const { value, owner, changedInRound } of idle) {
      if (value === null || changedInRound === this.#round || !isPackable(value)) continue;
      this.#writeText(this.#pool.segmentOf(owner), offsetOf(owner), packCollection(value), true);
      this.compact();
    }
    this.#changedBefore = this.#changed;
    this.#changed = [];
    this.#round++;
  }

  markOffHeap({ view }: Segment, at: number): void {
    if (placeAt(view, at) === LARGE_STRING) this.#large.adopt(this.#objectAt(view, at) as LargeString);
  }

  isOffHeap({ view }: Segment, at: number): boolean {
    const value = placeAt(view, at) === LARGE_STRING ? this.#objectAt(view, at) : null;
    return value instanceof LargeText && value.isOffHeap;
  }

  #text({ bytes, view }: Segment, at: number, place: number): string {
    if (place === INLINE) return readLatin1(bytes, valueAt(view, at), inlineBytesAt(view, at));
    if (place === OVERFLOW) return this.#overflow.read(locatorAt(view, at));
    return (this.#objectAt(view, at) as LargeString).text;
  }

  #writeText(segment: Segment, at: number, text: Text, isCollection: boolean): void {
    const { view } = segment;
    const { length } = text;
    const start = valueAt(view, at);
    const areaBytes = at + recordBytesAt(view, at) - start;
    if (length <= areaBytes && length <= INLINE_BYTES_MAX) {
      if (inlineStringBytesAt(view, at) < 0) this.release(segment, at);
      writeText(segment.bytes, start, text);
      setPlace(view, at, INLINE, isCollection, length);
      if (areaBytes - length > SLACK_BYTES) this.#shrinkToFit(segment, at, length);
      return;
    }
    const isOverwritten =
      placeAt(view, at) === OVERFLOW &&
      length <= COPIED_BYTES_MAX &&
      !isCollectionAt(view, at) &&
      this.#overflow.overwrite(locatorAt(view, at), text);
    if (isOverwritten) return;
    this.release(segment, at);
    if (length <= COPIED_BYTES_MAX) {
      view.setInt32(start, this.#overflow.add(segment.addressOf(at), text), true);
      setPlace(view, at, OVERFLOW, isCollection);
    } else {
      view.setInt32(start, this.#addObject(this.#large.add(text)), true);
      setPlace(view, at, LARGE_STRING, isCollection);
    }
    this.#shrinkToFit(segment, at, 0);
  }

  /** Returns the end of the value area to the key log if much of it is unused. */
  #shrinkToFit(segment: Segment, at: number, inlineBytes: number): void {
    const { view } = segment;
    const recordBytes = recordBytesFor(keyBytesAt(view, at), inlineBytes);
    const unusedBytes = recordBytesAt(view, at) - recordBytes;
    if (unusedBytes > SLACK_BYTES && 3 * unusedBytes > inlineBytes)
      this.#keys.shrink(segment, at, recordBytes);
  }

  #storeOnHeap(segment: Segment, at: number, value: Collection): void {
    const held = new HeapCollection(value, segment.addressOf(at));
    segment.view.setInt32(valueAt(segment.view, at), this.#addObject(held), true);
    setPlace(segment.view, at, OBJECT, !(value instanceof PagedString));
    this.#noteChange(held, value, held.kind.bytesOf(value));
  }

  #count(held: HeapCollection, bytes: number, sealedBytes: number): void {
    this.#collectionBytes += bytes - held.bytes;
    this.#sealedBytes += sealedBytes - held.sealedBytes;
    held.bytes = bytes;
    held.sealedBytes = sealedBytes;
  }

  /** Updates the totals, and schedules a small collection for packing. */
  #noteChange(held: HeapCollection, value: Collection, bytes: number): void {
    this.#count(held, bytes, held.kind.sealedBytesOf?.(value) ?? 0);
    if (held.changedInRound === this.#round || bytes > PLAIN_BYTES_MAX || !isPackable(value)) return;
    held.changedInRound = this.#round;
    // A script may create and delete any number of collections in one round.
    if (this.#changed.length > 2 * this.#objects.length + 64)
      this.#changed = this.#changed.filter((each) => each.value !== null);
    this.#changed.push(held);
  }

  #objectAt(view: DataView, at: number): LargeString | HeapCollection {
    return this.#objects[locatorAt(view, at)] as LargeString | HeapCollection;
  }

  #addObject(object: LargeString | HeapCollection): number {
    const index = this.#freeIndexes.pop() ?? this.#objects.length;
    this.#objects[index] = object;
    return index;
  }

  #releaseObject(index: number): void {
    const object = this.#objects[index] as LargeString | HeapCollection;
    this.#objects[index] = null;
    this.#freeIndexes.push(index);
    if (object instanceof HeapCollection) {
      object.value = null;
      this.#count(object, 0, 0);
    } else this.#large.remove(object);
  }
}

/**
 * Whether `value` is a short paged string. Such a string is stored flat, so code that looks only at short strings never meets a
 * paged one.
 */
function isShortPaged(value: Collection): boolean {
  return value instanceof PagedString && value.length <= COPIED_BYTES_MAX;
}

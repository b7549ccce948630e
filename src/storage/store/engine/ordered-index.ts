/**
 * The keys of a keyspace in byte order: a sorted table of leaves, each with the addresses of up to 256 records. It copies no keys.
 *
 * A new address is appended to its leaf, and a leaf is sorted only when it is read. A write therefore compares its key with the
 * bounds of leaves, and reads other records only to split a leaf. New keys are placed in batches, during which those bounds stay in the processor's cache.
 * @see docs/decisions/0084-ordered-ranges.md
 */
import type { KeyCursor, KeyOrder } from "../keyspace.ts";
import { agreement, isAtLeast } from "./leaf-bounds.ts";
import { LeafTable } from "./leaf-table.ts";
import { HEADER_BYTES, keyBytesAt, revisionOffsetAt } from "./record.ts";
import { keyAt, type RecordEntry } from "./record-handles.ts";
import { offsetOf, type Segment, type SegmentPool } from "./segment.ts";

const LEAF_KEYS = 256;
/** A leaf is split at the median of this many of its keys. */
const SAMPLE_KEYS = 16;
const BATCH_KEYS = 1_024;
/** The addresses of a leaf, its objects and the head of its bound. */
const LEAF_BYTES = 4 * LEAF_KEYS + 256;
/** Sorting compares this many bytes of each key as one number, whose lowest byte is the key's position in its leaf. */
const ABBREVIATED_BYTES = 5;

/** Scratch space, which all indexes share. */
const abbreviations = new Float64Array(LEAF_KEYS);
const unsorted = new Int32Array(LEAF_KEYS);
const sample = new Int32Array(SAMPLE_KEYS);
const keyLengths = new Int32Array(LEAF_KEYS);

class Leaf {
  readonly addresses = new Int32Array(LEAF_KEYS);
  count = 0;
  /** This many addresses at the start are in order. */
  sorted = 0;
}

interface Indexed {
  readonly size: number;
  readonly lastCreated: number;
  cursor(): KeyCursor;
}

/** Keys that were created after `doneRevision`, and up to `endRevision`, are not in the index yet. */
interface Build {
  readonly cursor: KeyCursor;
  readonly endRevision: number;
  doneRevision: number;
}

export class OrderedIndex implements KeyOrder {
  /** Whether the index has been begun. Only then must the keyspace report its changes. */
  exists = false;
  readonly #pool: SegmentPool;
  readonly #keyspace: Indexed;
  /** Each leaf holds the keys from its bound up to that of the next leaf. */
  #leaves = new LeafTable<Leaf>();
  #leafBytes = 0;
  #build: Build | null = null;
  /** The addresses of the keys that were created after `#placedRevision`. They are in no leaf yet. */
  #batch: number[] = [];
  #placedRevision = 0;

  constructor(pool: SegmentPool, keyspace: Indexed) {
    this.#pool = pool;
    this.#keyspace = keyspace;
  }

  get bytes(): number {
    return this.#build === null ? this.#leafBytes : Math.max(this.#leafBytes, this.#expectedBytes);
  }

  get bytesToBegin(): number {
    return this.exists ? 0 : this.#expectedBytes;
  }

  build(keysMax: number): boolean {
    if (!this.exists) {
      this.exists = true;
      this.#addLeaf(0, new Uint8Array(), 0, 0);
      const keyspace = this.#keyspace;
      this.#placedRevision = keyspace.lastCreated;
      this.#build = { cursor: keyspace.cursor(), endRevision: keyspace.lastCreated, doneRevision: 0 };
    }
    for (let left = keysMax; left > 0 && this.#build !== null; left--) {
      const { cursor, endRevision } = this.#build;
      if (cursor.next() && cursor.entry.createdRevision <= endRevision) {
        const entry = cursor.entry as RecordEntry;
        this.#build.doneRevision = entry.createdRevision;
        this.#place(entry.locate(), entry.at);
      } else this.#build = null;
    }
    return this.#build === null;
  }

  drop(): void {
    this.exists = false;
    this.#leaves = new LeafTable();
    this.#batch = [];
    this.#leafBytes = 0;
    this.#build = null;
  }

  *keys(from: string, to: string, reverse: boolean): Generator<string, void> {
    if (from >= to) return;
    this.#placeBatch();
    const [first, last] = [this.#leafAround(from), this.#leafAround(to)];
    for (let step = 0; step <= last - first; step++) {
      const index = reverse ? last - step : first + step;
      const leaf = this.#sort(index);
      const start = index === first ? this.#rank(leaf, from) : 0;
      const end = index === last ? this.#rank(leaf, to) : leaf.count;
      for (let at = 0; at < end - start; at++) yield this.#keyOf(leaf, reverse ? end - 1 - at : start + at);
    }
  }

  count(from: string, to: string): number {
    if (from >= to) return 0;
    this.#placeBatch();
    const [first, last] = [this.#leafAround(from), this.#leafAround(to)];
    let count = this.#rank(this.#sort(last), to) - this.#rank(this.#sort(first), from);
    for (let index = first; index < last; index++) count += this.#leaf(index).count;
    return count;
  }

  added(segment: Segment, at: number): void {
    const holder = this.#holderOf(segment, at);
    if (holder === "leaf") this.#place(segment, at);
    else if (holder === "batch" && this.#batch.push(segment.addressOf(at)) === BATCH_KEYS) this.#placeBatch();
  }

  removed(segment: Segment, at: number): void {
    const holder = this.#holderOf(segment, at);
    if (holder === "batch") this.#batch.splice(this.#batch.indexOf(segment.addressOf(at)), 1);
    if (holder !== "leaf") return;
    const index = this.#leafOf(segment, at);
    const leaf = this.#leaf(index);
    const position = leaf.addresses.indexOf(segment.addressOf(at));
    leaf.addresses.copyWithin(position, position + 1, leaf.count--);
    if (position < leaf.sorted) leaf.sorted--;
    if (leaf.count <= LEAF_KEYS / 2 && !this.#join(index)) this.#join(index + 1);
  }

  /** The record at the address `from` lies at `at` of `segment` now. */
  moved(from: number, segment: Segment, at: number): void {
    const holder = this.#holderOf(segment, at);
    if (holder === "none") return;
    const addresses = holder === "batch" ? this.#batch : this.#leaf(this.#leafOf(segment, at)).addresses;
    addresses[addresses.indexOf(from)] = segment.addressOf(at);
  }

  get #expectedBytes(): number {
    return (1 + Math.floor(this.#keyspace.size / (LEAF_KEYS / 2))) * LEAF_BYTES;
  }

  /** Tells where the address of a record belongs. Nothing holds one that the build has yet to reach. */
  #holderOf({ baseRevision, view }: Segment, at: number): "leaf" | "batch" | "none" {
    const createdRevision = baseRevision + revisionOffsetAt(view, at);
    if (createdRevision > this.#placedRevision) return "batch";
    const build = this.#build;
    return build !== null && createdRevision > build.doneRevision && createdRevision <= build.endRevision
      ? "none"
      : "leaf";
  }

  #placeBatch(): void {
    for (const address of this.#batch) this.#place(this.#pool.segmentOf(address), offsetOf(address));
    this.#batch.length = 0;
    this.#placedRevision = this.#keyspace.lastCreated;
  }

  #place(segment: Segment, at: number): void {
    const index = this.#leafOf(segment, at);
    const leaf = this.#leaf(index);
    leaf.addresses[leaf.count++] = segment.addressOf(at);
    if (leaf.count === LEAF_KEYS) this.#split(index);
  }

  #leaf(index: number): Leaf {
    return this.#leaves.leafAt(index);
  }

  #keyOf({ addresses }: Leaf, position: number): string {
    const address = addresses[position] as number;
    return keyAt(this.#pool.segmentOf(address), offsetOf(address));
  }

  /** Returns the index of the leaf for a record. */
  #leafOf({ bytes, view }: Segment, at: number): number {
    return this.#leaves.find(bytes, at + HEADER_BYTES, keyBytesAt(view, at));
  }

  /** Returns the index of the leaf for a bound. */
  #leafAround(bound: string): number {
    return firstNotBelow(this.#leaves.length, (index) => this.#leaves.boundAt(index) <= bound) - 1;
  }

  /** Returns the number of keys below `bound` in a sorted leaf. */
  #rank(leaf: Leaf, bound: string): number {
    return firstNotBelow(leaf.count, (position) => this.#keyOf(leaf, position) < bound);
  }

  #sort(index: number): Leaf {
    const leaf = this.#leaf(index);
    if (leaf.sorted === leaf.count) return leaf;
    this.#sortSpan(leaf.addresses, 0, leaf.count, this.#sharedIn(index));
    leaf.sorted = leaf.count;
    return leaf;
  }

  /** Returns the number of bytes in which all keys of a leaf must agree. */
  #sharedIn(index: number): number {
    return sharedLength(this.#leaves.boundAt(index), this.#leaves.boundAt(index + 1));
  }

  /** Sorts the addresses from `start` to `end`, whose keys agree in their first `shared` bytes. */
  #sortSpan(addresses: Int32Array, start: number, end: number, shared: number): void {
    const spans = [start, end, shared];
    while (spans.length > 0) {
      const [skipped, to, from] = [spans.pop() as number, spans.pop() as number, spans.pop() as number];
      const depth = this.#sharedBytes(addresses, from, to, skipped);
      for (let at = from; at < to; at++) {
        const address = addresses[at] as number;
        unsorted[at] = address;
        abbreviations[at] = this.#abbreviate(address, depth) * LEAF_KEYS + at;
      }
      abbreviations.subarray(from, to).sort();
      let runStart = from;
      let runKey = -1;
      for (let at = from; at <= to; at++) {
        const key = at === to ? -1 : Math.floor((abbreviations[at] as number) / LEAF_KEYS);
        if (at < to) addresses[at] = unsorted[(abbreviations[at] as number) - key * LEAF_KEYS] as number;
        if (key === runKey) continue;
        if (at - runStart > 1) spans.push(runStart, at, depth + ABBREVIATED_BYTES);
        runStart = at;
        runKey = key;
      }
    }
  }

  /** Returns the number of bytes in which the keys from `start` to `end` agree. The first `known` are not compared. */
  #sharedBytes(addresses: Int32Array, start: number, end: number, known: number): number {
    const first = this.#pool.segmentOf(addresses[start] as number);
    const firstAt = offsetOf(addresses[start] as number);
    let shared = keyBytesAt(first.view, firstAt);
    for (let position = start + 1; position < end && shared > known; position++) {
      const { bytes, view } = this.#pool.segmentOf(addresses[position] as number);
      const at = offsetOf(addresses[position] as number);
      const limit = Math.min(shared, keyBytesAt(view, at));
      shared = known;
      while (
        shared < limit &&
        bytes[at + HEADER_BYTES + shared] === first.bytes[firstAt + HEADER_BYTES + shared]
      )
        shared++;
    }
    return shared;
  }

  /** Returns some bytes of a key from `depth` on, as digits of base 257. The digit 0 stands for the end of the key. */
  #abbreviate(address: number, depth: number): number {
    const { bytes, view } = this.#pool.segmentOf(address);
    const at = offsetOf(address);
    const length = keyBytesAt(view, at);
    let digits = 0;
    for (let next = depth; next < depth + ABBREVIATED_BYTES; next++)
      digits = digits * 257 + (next < length ? (bytes[at + HEADER_BYTES + next] as number) + 1 : 0);
    return digits;
  }

  #split(index: number): void {
    const lower = this.#leaf(index);
    const shared = this.#sharedIn(index);
    const upper = this.#addLeafWithin(index, shared);
    const bound = this.#leaves.boundAt(index + 1);
    const { addresses, sorted } = lower;
    lower.count = lower.sorted = 0;
    // Loading all records first lets their cache misses overlap.
    for (let position = 0; position < LEAF_KEYS; position++) {
      const address = addresses[position] as number;
      keyLengths[position] = keyBytesAt(this.#pool.segmentOf(address).view, offsetOf(address));
    }
    for (let position = 0; position < LEAF_KEYS; position++) {
      const address = addresses[position] as number;
      const { bytes } = this.#pool.segmentOf(address);
      const start = offsetOf(address) + HEADER_BYTES;
      const length = keyLengths[position] as number;
      const agreed = agreement(bytes, start, length, bound, shared);
      const half = isAtLeast(bytes, start, length, bound, agreed) ? upper : lower;
      half.addresses[half.count++] = address;
      if (position < sorted) half.sorted++;
    }
  }

  /** Adds an empty leaf behind a full one, with a short bound that has about half its keys on each side. */
  #addLeafWithin(index: number, shared: number): Leaf {
    const { addresses } = this.#leaf(index);
    for (let at = 0; at < SAMPLE_KEYS; at++) sample[at] = addresses[at * (LEAF_KEYS / SAMPLE_KEYS)] as number;
    this.#sortSpan(sample, 0, SAMPLE_KEYS, shared);
    const middle = SAMPLE_KEYS / 2;
    const length = this.#sharedBytes(sample, middle - 1, middle + 1, shared) + 1;
    const address = sample[middle] as number;
    return this.#addLeaf(
      index + 1,
      this.#pool.segmentOf(address).bytes,
      offsetOf(address) + HEADER_BYTES,
      length,
    );
  }

  #addLeaf(index: number, bytes: Uint8Array, boundStart: number, boundLength: number): Leaf {
    const leaf = new Leaf();
    this.#leaves.insert(index, leaf, bytes, boundStart, boundLength);
    this.#leafBytes += LEAF_BYTES + boundLength;
    return leaf;
  }

  /** Merges a leaf into the one before it if that is then at most half full. Returns whether it did. */
  #join(index: number): boolean {
    if (index === 0 || index === this.#leaves.length) return false;
    const [lower, upper] = [this.#leaf(index - 1), this.#leaf(index)];
    if (upper.count > 0 && lower.count > 0 && lower.count + upper.count > LEAF_KEYS / 2) return false;
    lower.addresses.set(upper.addresses.subarray(0, upper.count), lower.count);
    if (lower.sorted === lower.count) lower.sorted += upper.sorted;
    lower.count += upper.count;
    this.#leafBytes -= LEAF_BYTES + this.#leaves.boundAt(index).length;
    this.#leaves.remove(index);
    return true;
  }
}

function sharedLength(one: string, other: string): number {
  let shared = 0;
  while (shared < one.length && one.charCodeAt(shared) === other.charCodeAt(shared)) shared++;
  return shared;
}

/** Returns the first position below `count` for which `isBelow` is false, or `count`. */
function firstNotBelow(count: number, isBelow: (position: number) => boolean): number {
  let [low, high] = [0, count];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isBelow(middle)) low = middle + 1;
    else high = middle;
  }
  return low;
}

/**
 * A snapshot that reads the segments of a live keyspace. Records are frozen one by one: before a record that lies ahead is changed, its pre-image
 * is kept and later returned in its place. So a snapshot costs memory only for the keys that change while it runs. Copying whole segments on
 * write would double the keyspace after a few thousand random writes.
 */
import { NO_MOMENT } from "../clock-marks.ts";
import {
  type Entry,
  type FrozenEntry,
  type KeyBlock,
  type Keyspace,
  type KeyspaceSnapshot,
  NEVER_MS,
} from "../keyspace.ts";
import type { EngineParts } from "./block-loader.ts";
import { BLOCK_VALUE_BYTES_MAX, KeyBlockWriter } from "./key-block.ts";
import { fieldsOfPacked, isPackable, packCollection, packedHeaderBytesAt } from "./packed-collection.ts";
import { freeze, PreImages } from "./pre-images.ts";
import {
  DEAD,
  HEADER_BYTES,
  INLINE,
  inlineBytesAt,
  isCollectionAt,
  keyBytesAt,
  NOT_EXPIRING,
  OVERFLOW,
  placeAt,
  recordBytesAt,
  revisionOffsetAt,
  valueAt,
  versionAt,
} from "./record.ts";
import { keyAt, RecordEntry, type Records } from "./record-handles.ts";
import type { Segment } from "./segment.ts";
import { valueOffsetOf } from "./value-log.ts";

const END = Number.POSITIVE_INFINITY;

export class SegmentSnapshot implements KeyspaceSnapshot {
  readonly #keyspace: Keyspace & Records;
  readonly #parts: EngineParts;
  /** The newest key of the snapshot was created at this revision. */
  readonly #lastCreated: number;
  readonly #totalKeys: number;
  readonly #onClose: () => void;
  readonly #preImages: PreImages;
  #writer: KeyBlockWriter | null = null;
  /** Keys created up to this revision have been read. */
  #passed = 0;
  /** The record to look at next. Without a segment, it must be searched for. */
  #segment: Segment | undefined;
  #at = 0;
  /** Whether all live records have been read, so that only pre-images are left. */
  #isAtEnd = false;
  /** A key that was read for a block, and did not fit into one. */
  #pending: FrozenEntry | null = null;
  #isOpen = true;

  constructor(keyspace: Keyspace & Records, parts: EngineParts, lastCreated: number, onClose: () => void) {
    this.#keyspace = keyspace;
    this.#parts = parts;
    this.#lastCreated = lastCreated;
    this.#totalKeys = keyspace.size;
    this.#onClose = onClose;
    this.#preImages = new PreImages(keyspace);
  }

  get keptCount(): number {
    return this.#preImages.size;
  }

  get copiedBytes(): number {
    return this.#preImages.copiedBytes;
  }

  get keptBytes(): number {
    return this.#preImages.allocatedBytes;
  }

  /** Keeps a key's pre-image if the snapshot still needs it. The keyspace calls this before it changes or removes a key. */
  keep(key: string, entry: Entry): void {
    const created = entry.createdRevision;
    if (created <= this.#lastCreated && created > this.#passed) this.#preImages.add(key, entry, created);
    this.#preImages.noteChange(created);
  }

  next(): FrozenEntry | null {
    if (!this.#isOpen) return null;
    const entry = this.#pending ?? this.#takeEntry(this.#seek());
    this.#pending = null;
    if (entry === null) this.close();
    return entry;
  }

  nextBlock(bytesMax: number): KeyBlock | null {
    if (!this.#isOpen) return null;
    this.#writer ??= new KeyBlockWriter();
    const writer = this.#writer;
    if (this.#pending === null) this.#preImages.lend(null);
    while (this.#pending === null && writer.blockBytes < bytesMax) {
      const created = this.#seek();
      if (created < this.#preImages.firstCreated && this.#copyRecord(writer, created)) {
        this.#passed = created;
        continue;
      }
      const entry = this.#takeEntry(created);
      if (entry === null) break;
      if (!writeEntry(writer, entry)) this.#pending = entry;
    }
    return writer.take(this.#totalKeys);
  }

  releaseBlocks(): void {
    this.#writer?.reset();
  }

  close(): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.#preImages.clear();
    this.#writer = null;
    this.#pending = null;
    this.#onClose();
  }

  /** Moves to the first live record that has not been read, and returns its creation revision, or {@link END}. */
  #seek(): number {
    if (this.#isAtEnd) return END;
    const { log } = this.#parts;
    let segment = this.#segment;
    let at = this.#at;
    if (segment === undefined || segment.isReleased) {
      segment = log.segmentAround(this.#passed);
      at = 0;
    }
    for (; segment !== undefined; segment = log.segmentAfter(segment, 0), at = 0) {
      const { view, usedBytes, baseRevision } = segment;
      for (; at < usedBytes; at += recordBytesAt(view, at)) {
        if (placeAt(view, at) === DEAD) continue;
        const created = baseRevision + revisionOffsetAt(view, at);
        if (created <= this.#passed) continue;
        this.#segment = segment;
        this.#at = at;
        this.#isAtEnd = created > this.#lastCreated;
        return this.#isAtEnd ? END : created;
      }
    }
    this.#isAtEnd = true;
    return END;
  }

  #takeEntry(created: number): FrozenEntry | null {
    const entry = this.#freezeNext(created);
    this.#preImages.lend(entry);
    return entry;
  }

  /** Returns the next key: the record that was created at `created`, or a pre-image that replaces or precedes it. */
  #freezeNext(created: number): FrozenEntry | null {
    const { firstCreated } = this.#preImages;
    if (created === END && firstCreated === END) return null;
    this.#passed = Math.min(created, firstCreated);
    if (firstCreated <= created) return this.#preImages.takeFirst();
    const segment = this.#segment as Segment;
    const key = keyAt(segment, this.#at);
    const entry = new RecordEntry(this.#keyspace, key, segment, this.#at);
    return freeze(this.#keyspace, key, entry, created, this.#parts.values.readFlat(segment, this.#at));
  }

  /** Copies the current record if its value lies in a segment. Returns whether it did. */
  #copyRecord(writer: KeyBlockWriter, created: number): boolean {
    const { pool, values } = this.#parts;
    const segment = this.#segment as Segment;
    const { view } = segment;
    const at = this.#at;
    const place = placeAt(view, at);
    if (place !== INLINE && place !== OVERFLOW) return false;
    const isCollection = isCollectionAt(view, at);
    if (place === OVERFLOW) {
      const block = view.getInt32(valueAt(view, at), true);
      const source = pool.segmentOf(block);
      const valueBytes = values.overflowBytes(block);
      if (isCollection) {
        this.#copyPacked(writer, created, source, valueOffsetOf(block), valueBytes);
      } else {
        this.#beginRecord(writer, created, valueBytes, 0);
        writer.append(source, valueOffsetOf(block), valueBytes);
      }
    } else {
      const valueBytes = inlineBytesAt(view, at);
      if (isCollection) this.#copyPacked(writer, created, segment, valueAt(view, at), valueBytes);
      else this.#beginRecord(writer, created, valueBytes, valueBytes);
    }
    this.#at = at + recordBytesAt(view, at);
    return true;
  }

  /** Writes the current record with the packed collection at `start` of `source`. A block omits the accounted bytes after the tag. */
  #copyPacked(writer: KeyBlockWriter, created: number, source: Segment, start: number, length: number): void {
    const headerBytes = packedHeaderBytesAt(source.bytes, start);
    this.#beginRecord(writer, created, 1 + length - headerBytes, 0);
    writer.append(source, start, 1);
    writer.append(source, start + headerBytes, length - headerBytes);
  }

  /** Writes the header and the key of the current record, and the `inlineBytes` that follow the key. */
  #beginRecord(writer: KeyBlockWriter, created: number, valueBytes: number, inlineBytes: number): void {
    const { expiries } = this.#parts;
    const segment = this.#segment as Segment;
    const { view } = segment;
    const at = this.#at;
    const keyBytes = keyBytesAt(view, at);
    const position = expiries.positionOf(segment, at);
    writer.beginRecord(
      keyBytes,
      valueBytes,
      isCollectionAt(view, at),
      created,
      versionAt(view, at),
      position === NOT_EXPIRING ? NEVER_MS : expiries.timeAt(position),
      position === NOT_EXPIRING ? NO_MOMENT : expiries.momentAt(position),
    );
    writer.append(segment, at + HEADER_BYTES, keyBytes + inlineBytes);
  }
}

/** Writes `entry` exactly as its record would be copied. Returns false if its value is too large for a block. */
function writeEntry(writer: KeyBlockWriter, entry: FrozenEntry): boolean {
  const { key, value, createdRevision, version, expiresAtMs, momentMs } = entry;
  const isCollection = typeof value !== "string";
  if (isCollection && !isPackable(value)) return false;
  const text = isCollection ? fieldsOfPacked(packCollection(value)) : value;
  if (text.length > BLOCK_VALUE_BYTES_MAX) return false;
  writer.beginRecord(key.length, text.length, isCollection, createdRevision, version, expiresAtMs, momentMs);
  writer.appendText(key);
  writer.appendText(text);
  return true;
}

/** Handles on records: the entry of one key, and a cursor over all keys. Both find their place again after compaction has moved it. */
import { InvariantError } from "../../../foundation/base/assert.ts";
import { DATABASE_MARK_BYTES, DATABASE_MARK_START, databaseOf } from "../../../foundation/base/databases.ts";
import { readLatin1 } from "../../../foundation/base/latin1.ts";
import type { Entry, KeyCursor } from "../keyspace.ts";
import type { StoredValue } from "../value-table.ts";
import type { KeyLog } from "./key-log.ts";
import {
  DEAD,
  expiryPositionAt,
  HEADER_BYTES,
  heatAt,
  inlineStringBytesAt,
  isCollectionAt,
  keyBytesAt,
  NOT_EXPIRING,
  OBJECT,
  placeAt,
  recordBytesAt,
  revisionOffsetAt,
  setHeat,
  setVersion,
  valueAt,
  versionAt,
} from "./record.ts";
import type { HeldValue, RecordValues } from "./record-values.ts";
import type { Segment } from "./segment.ts";

/** The parts of a keyspace that handles use. */
export interface Records {
  readonly values: RecordValues;
  get(key: string): RecordEntry | undefined;
  /** Whether the record is kept only so that its removal can be undone. */
  isDetached(segment: Segment, at: number): boolean;
}

export class RecordEntry implements Entry {
  readonly #records: Records;
  readonly #key: string;
  #segment: Segment;
  /** The generation of the segment in which the record was last known to lie there. */
  #generation: number;
  /** The value that was read last, if it lay on the heap. */
  #held: HeldValue | null = null;
  /** Offset of the record. Valid after {@link RecordEntry.locate}, until the next write to the keyspace. */
  at: number;

  constructor(records: Records, key: string, segment: Segment, at: number) {
    this.#records = records;
    this.#key = key;
    this.#segment = segment;
    this.#generation = segment.generation;
    this.at = at;
  }

  isOf(records: Records): boolean {
    return this.#records === records;
  }

  /** Returns the segment in which the record lies now. */
  locate(): Segment {
    const segment = this.#segment;
    if (segment.generation === this.#generation) return segment;
    if (segment.isReleased || placeAt(segment.view, this.at) === DEAD) this.#findAgain();
    this.#generation = this.#segment.generation;
    return this.#segment;
  }

  get value(): StoredValue {
    return this.#held?.value ?? this.#read();
  }

  get isString(): boolean {
    return !isCollectionAt(this.locate().view, this.at);
  }

  get valueBytes(): number {
    return this.#records.values.bytesOf(this.locate(), this.at);
  }

  get version(): number {
    return versionAt(this.locate().view, this.at);
  }

  set version(version: number) {
    setVersion(this.locate().view, this.at, version);
  }

  get createdRevision(): number {
    const { baseRevision, view } = this.locate();
    return baseRevision + revisionOffsetAt(view, this.at);
  }

  get hasExpiry(): boolean {
    return expiryPositionAt(this.locate().view, this.at) !== NOT_EXPIRING;
  }

  get heat(): number {
    return heatAt(this.locate().view, this.at);
  }

  set heat(heat: number) {
    setHeat(this.locate().view, this.at, heat);
  }

  #read(): StoredValue {
    const { values } = this.#records;
    const segment = this.locate();
    const inlineBytes = inlineStringBytesAt(segment.view, this.at);
    if (inlineBytes >= 0) return readLatin1(segment.bytes, valueAt(segment.view, this.at), inlineBytes);
    const place = placeAt(segment.view, this.at);
    if (place !== OBJECT) return values.decode(segment, this.at, place);
    this.#held = values.heldAt(segment, this.at);
    return this.#held.value as StoredValue;
  }

  #findAgain(): void {
    const found = this.#records.get(this.#key);
    if (found === undefined)
      throw new InvariantError("invariant broken: an entry is used only while its key exists");
    this.#segment = found.#segment;
    this.at = found.at;
  }
}

export class RecordCursor implements KeyCursor {
  readonly #records: Records;
  readonly #log: KeyLog;
  readonly #database: number;
  /** Keys created up to this revision lie behind the cursor. */
  #passedRevision: number;
  /** The segment of the next record, or null if it must be searched for. */
  #segment: Segment | null = null;
  /** Offset of the next record to look at. */
  #at = 0;
  #isDone = false;
  #entry: RecordEntry | null = null;
  key = "";

  constructor(records: Records, log: KeyLog, after: number, database: number) {
    this.#records = records;
    this.#log = log;
    this.#passedRevision = after;
    this.#database = database;
  }

  get entry(): Entry {
    return this.#entry as RecordEntry;
  }

  next(): boolean {
    if (this.#isDone) return false;
    let segment = this.#segment ?? undefined;
    if (segment === undefined || segment.isReleased) {
      segment = this.#log.segmentAround(this.#passedRevision);
      this.#at = 0;
    }
    for (; segment !== undefined; segment = this.#log.segmentAfter(segment, this.#database)) {
      if (this.#nextIn(segment)) return true;
      this.#at = 0;
    }
    this.#isDone = true;
    return false;
  }

  #nextIn(segment: Segment): boolean {
    const { view, usedBytes, baseRevision } = segment;
    while (this.#at < usedBytes) {
      const at = this.#at;
      this.#at += recordBytesAt(view, at);
      if (placeAt(view, at) === DEAD) continue;
      const createdRevision = baseRevision + revisionOffsetAt(view, at);
      if (createdRevision <= this.#passedRevision) continue;
      if (this.#database !== 0 && databaseAt(segment, at) !== this.#database) continue;
      if (this.#records.isDetached(segment, at)) continue;
      this.#passedRevision = createdRevision;
      this.#segment = segment;
      this.key = keyAt(segment, at);
      this.#entry = new RecordEntry(this.#records, this.key, segment, at);
      return true;
    }
    return false;
  }
}

export function keyAt({ bytes, view }: Segment, at: number): string {
  return readLatin1(bytes, at + HEADER_BYTES, keyBytesAt(view, at));
}

export function databaseAt({ bytes, view }: Segment, at: number): number {
  return databaseOfBytes(bytes, at + HEADER_BYTES, keyBytesAt(view, at));
}

/** Returns the database of the key whose `length` bytes lie at `start`. */
export function databaseOfBytes(bytes: Uint8Array, start: number, length: number): number {
  if (length < DATABASE_MARK_BYTES || bytes[start] !== DATABASE_MARK_START) return 0;
  return databaseOf(readLatin1(bytes, start, DATABASE_MARK_BYTES));
}

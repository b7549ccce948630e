/** Reads and overwrites short strings by the bytes of their keys. The record of the key stays where it is. */

import { copyBytes } from "../../../foundation/base/argument-bytes.ts";
import { COPIED_BYTES_MAX } from "../../../foundation/base/limits.ts";
import { readInteger } from "../integer-bytes.ts";
import { type ByteKeyspace, NEVER_MS, type StringSink } from "../keyspace.ts";
import { ValueBytes } from "../value-bytes.ts";
import type { ExpiryHeap } from "./expiry-heap.ts";
import type { HashIndex } from "./hash-index.ts";
import type { KeyHasher } from "./key-hasher.ts";
import {
  heatAt,
  INLINE,
  INLINE_BYTES_MAX,
  inlineBytesAt,
  isCollectionAt,
  NOT_EXPIRING,
  OBJECT,
  OVERFLOW,
  placeAt,
  recordBytesAt,
  setHeat,
  setPlace,
  setVersion,
  valueAt,
  versionAt,
} from "./record.ts";
import { type RecordValues, SLACK_BYTES } from "./record-values.ts";
import { NO_ADDRESS, offsetOf, type Segment, type SegmentPool } from "./segment.ts";
import { valueOffsetOf } from "./value-log.ts";

/** The parts of a keyspace that byte access works on. */
export interface ByteAccessParts {
  readonly hasher: KeyHasher;
  readonly pool: SegmentPool;
  readonly index: HashIndex;
  readonly expiries: ExpiryHeap;
  readonly values: RecordValues;
  readonly totals: { valueBytes: number };
  /** Whether a snapshot needs the former state of keys that change. */
  hasSnapshots(): boolean;
}

export class ByteAccess implements ByteKeyspace {
  readonly #parts: ByteAccessParts;
  /** The address of the selected record. Unlike a segment, an address can be stored without a write barrier. */
  #address = NO_ADDRESS;

  constructor(parts: ByteAccessParts) {
    this.#parts = parts;
  }

  hashOf(key: DataView, start: number, length: number): number {
    return this.#parts.hasher.hash(key, start, length);
  }

  prefetch(hashes: Int32Array, count: number): void {
    this.#parts.index.prefetchRecords(hashes, count);
  }

  select(hash: number, key: DataView, start: number, length: number): boolean {
    this.#address = this.#parts.index.find(hash, key, start, length);
    return this.#address !== NO_ADDRESS;
  }

  get expiresAtMs(): number {
    const position = this.#parts.expiries.positionOf(this.#segment, offsetOf(this.#address));
    return position === NOT_EXPIRING ? NEVER_MS : this.#parts.expiries.timeAt(position);
  }

  get version(): number {
    return versionAt(this.#segment.view, offsetOf(this.#address));
  }

  get heat(): number {
    return heatAt(this.#segment.view, offsetOf(this.#address));
  }

  set heat(heat: number) {
    setHeat(this.#segment.view, offsetOf(this.#address), heat);
  }

  readString(to: StringSink): boolean {
    const segment = this.#segment;
    const { view } = segment;
    const at = offsetOf(this.#address);
    if (isCollectionAt(view, at) || placeAt(view, at) === OBJECT) return false;
    if (placeAt(view, at) === INLINE) to.bulkBytes(view, valueAt(view, at), inlineBytesAt(view, at));
    else if (placeAt(view, at) === OVERFLOW) {
      const { pool, values } = this.#parts;
      const block = view.getInt32(valueAt(view, at), true);
      to.bulkBytes(pool.segmentOf(block).view, valueOffsetOf(block), values.overflowBytes(block));
    } else this.#parts.values.copyLarge(segment, at, to);
    return true;
  }

  readInteger(): number | null {
    const { view } = this.#segment;
    const at = offsetOf(this.#address);
    if (isCollectionAt(view, at) || placeAt(view, at) !== INLINE) return null;
    return readInteger(view, valueAt(view, at), inlineBytesAt(view, at));
  }

  overwrite(value: DataView, start: number, length: number, version: number): boolean {
    const { view } = this.#segment;
    const at = offsetOf(this.#address);
    if (isCollectionAt(view, at) || this.#parts.hasSnapshots()) return false;
    const place = placeAt(view, at);
    if (place === OVERFLOW && length <= COPIED_BYTES_MAX) {
      const { values, totals } = this.#parts;
      totals.valueBytes += length - values.bytesOf(this.#segment, at);
      values.write(
        this.#segment,
        at,
        new ValueBytes(new Uint8Array(value.buffer), value.byteOffset + start, length),
      );
      values.compact();
      setVersion(view, at, version);
      return true;
    }
    if (place !== INLINE) return false;
    const target = valueAt(view, at);
    const addedBytes = length - inlineBytesAt(view, at);
    if (addedBytes !== 0) {
      const unusedBytes = at + recordBytesAt(view, at) - target - length;
      if (length > INLINE_BYTES_MAX || unusedBytes < 0 || unusedBytes > SLACK_BYTES) return false;
      this.#parts.totals.valueBytes += addedBytes;
      setPlace(view, at, INLINE, false, length);
    }
    copyBytes(value, start, view, target, length);
    setVersion(view, at, version);
    return true;
  }

  setExpiry(expiresAtMs: number, momentMs: number): boolean {
    if (this.#parts.hasSnapshots()) return false;
    const { expiries } = this.#parts;
    const position = this.#parts.expiries.positionOf(this.#segment, offsetOf(this.#address));
    if (expiresAtMs !== NEVER_MS) expiries.set(this.#address, position, expiresAtMs, momentMs);
    else if (position !== NOT_EXPIRING) expiries.remove(position);
    return true;
  }

  get #segment(): Segment {
    return this.#parts.pool.segmentOf(this.#address);
  }
}

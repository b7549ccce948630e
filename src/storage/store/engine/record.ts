/**
 * The layout of one key's record in a segment of the key log. It exists in memory only, and is no part of any stored format.
 *
 *     0  u32  length of the key (18 bits), length of an inline value (10 bits), collection flag (1 bit), place of the value (3 bits)
 *     4  u32  position in the expiry heap, modulo 2^24 - 1, plus one (24 bits), size of the value area in units of 8 bytes (8 bits)
 *     8  u32  creation revision, relative to the base of the segment
 *    12  i32  heat
 *    16  f64  version
 *    24       key; then the value area, which includes the padding of the key to a multiple of 8 bytes
 *
 * The value area holds an inline value, or 8 bytes that locate the value elsewhere. A dead record has only the first 8 bytes, with its size
 * at offset 4.
 */
import { aligned } from "./segment.ts";

export const HEADER_BYTES = 24;
/** Every value area can take a locator. */
export const LOCATOR_BYTES = 8;
/** Longer values lie outside the key log, so that compacting it copies little. */
export const INLINE_BYTES_MAX = 512;
export const NOT_EXPIRING = -1;
/** The number of positions in the expiry heap that a record can tell apart. */
export const EXPIRY_POSITIONS = 2 ** 24 - 1;

/** The codes for the place of a record's value. `DEAD` marks a removed record. */
export const DEAD = 0;
export const INLINE = 1;
/** The value lies in the value log. */
export const OVERFLOW = 2;
export const LARGE_STRING = 3;
/** A collection or a paged string on V8's heap. */
export const OBJECT = 4;

const KEY_MASK = (1 << 18) - 1;
const INLINE_SHIFT = 18;
const INLINE_MASK = (1 << 10) - 1;
const COLLECTION = 1 << 28;
const PLACE_SHIFT = 29;

/** Returns the size of a record whose value area takes `valueBytes`. */
export function recordBytesFor(keyBytes: number, valueBytes: number): number {
  return aligned(HEADER_BYTES + keyBytes + Math.max(LOCATOR_BYTES, valueBytes));
}

/** Writes the header of a record of `recordBytes`, with an empty value and no expiry. */
export function initRecord(view: DataView, at: number, keyBytes: number, recordBytes: number): void {
  view.setInt32(at, keyBytes | (INLINE << PLACE_SHIFT), true);
  view.setUint32(at + 4, (recordBytes - aligned(HEADER_BYTES + keyBytes)) >>> 3, true);
}

export function markDead(view: DataView, at: number, recordBytes: number): void {
  view.setUint32(at, 0, true);
  view.setUint32(at + 4, recordBytes, true);
}

export function recordBytesAt(view: DataView, at: number): number {
  const head = view.getInt32(at, true);
  if (head >>> PLACE_SHIFT === DEAD) return view.getInt32(at + 4, true);
  return aligned(HEADER_BYTES + (head & KEY_MASK)) + (view.getUint8(at + 4) << 3);
}

export function setRecordBytes(view: DataView, at: number, recordBytes: number): void {
  view.setUint8(at + 4, (recordBytes - aligned(HEADER_BYTES + keyBytesAt(view, at))) >>> 3);
}

export function keyBytesAt(view: DataView, at: number): number {
  return view.getInt32(at, true) & KEY_MASK;
}

/** Returns the offset of the value area. */
export function valueAt(view: DataView, at: number): number {
  return at + HEADER_BYTES + (view.getInt32(at, true) & KEY_MASK);
}

/** Returns the index or block that locates a value outside its record. */
export function locatorAt(view: DataView, at: number): number {
  return view.getInt32(at + HEADER_BYTES + (view.getInt32(at, true) & KEY_MASK), true);
}

export function placeAt(view: DataView, at: number): number {
  return view.getInt32(at, true) >>> PLACE_SHIFT;
}

export function isCollectionAt(view: DataView, at: number): boolean {
  return (view.getInt32(at, true) & COLLECTION) !== 0;
}

export function inlineBytesAt(view: DataView, at: number): number {
  return (view.getInt32(at, true) >>> INLINE_SHIFT) & INLINE_MASK;
}

/** Returns the length of a string that lies in the record itself, and -1 for any other value. */
export function inlineStringBytesAt(view: DataView, at: number): number {
  const head = view.getInt32(at, true);
  return (head & COLLECTION) === 0 && head >>> PLACE_SHIFT === INLINE
    ? (head >>> INLINE_SHIFT) & INLINE_MASK
    : -1;
}

export function setPlace(
  view: DataView,
  at: number,
  place: number,
  isCollection: boolean,
  inlineBytes = 0,
): void {
  const value = (inlineBytes << INLINE_SHIFT) | (isCollection ? COLLECTION : 0) | (place << PLACE_SHIFT);
  view.setInt32(at, (view.getInt32(at, true) & KEY_MASK) | value, true);
}

/** Returns the position in the expiry heap modulo {@link EXPIRY_POSITIONS}, or {@link NOT_EXPIRING}. */
export function expiryPositionAt(view: DataView, at: number): number {
  return (view.getInt32(at + 4, true) >>> 8) - 1;
}

export function setExpiryPosition(view: DataView, at: number, position: number): void {
  view.setInt32(at + 4, ((position + 1) << 8) | view.getUint8(at + 4), true);
}

export function revisionOffsetAt(view: DataView, at: number): number {
  return view.getUint32(at + 8, true);
}

export function setRevisionOffset(view: DataView, at: number, offset: number): void {
  view.setUint32(at + 8, offset, true);
}

export function heatAt(view: DataView, at: number): number {
  return view.getInt32(at + 12, true);
}

export function setHeat(view: DataView, at: number, heat: number): void {
  view.setInt32(at + 12, heat, true);
}

export function versionAt(view: DataView, at: number): number {
  const version = view.getFloat64(at + 16, true);
  // V8 keeps a small integer unboxed only if it is computed as one.
  return (version | 0) === version ? version | 0 : version;
}

export function setVersion(view: DataView, at: number, version: number): void {
  view.setFloat64(at + 16, version, true);
}

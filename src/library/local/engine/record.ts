/**
 * The layout of a record. Each part is padded to 8 bytes.
 *
 *   header      key length (16 bits), flags (4), type (4), uses (8), value length (32), version (double)
 *   key
 *   expiry      if EXPIRES: milliseconds since 1970, or infinity (double)
 *   extension   if EXTENDED: origin (double), capacity (32), numbers of extents and fragments (16 each), their addresses (32 each)
 *   inline      the bytes of the value that follow those in its extents and then in its fragments
 *
 * A record is extended if its value is too long for a segment, has room to grow, or has fragments (fragments.ts). Functions
 * take the view of a chunk and the offset of the record in it.
 */
import { PAYLOAD_BYTES, padded } from "./layout.ts";

export const HEADER_BYTES = 16;
export const FLAGS_AT = 2;
const TYPE_SHIFT = 4;
/** The use counter of a private store. That of a shared store lies at the end of the chunk. */
export const RECORD_USES_AT = 3;
export const LENGTH_AT = 4;
export const VERSION_AT = 8;
const EXPIRY_BYTES = 8;
const CAPACITY_AT = 8;
const EXTENT_COUNT_AT = 12;
const FRAGMENT_COUNT_AT = 14;
const EXTENTS_AT = 16;

/** The bytes of a value in one fragment. Sixteen fragments with their headers fill a segment. */
export const FRAGMENT_BYTES = 4_200;
/** Leaves room for an extension with sixteen addresses, so that a record and its fragments always fit one undo image. */
export const RECORD_BYTES_MAX = PAYLOAD_BYTES - EXTENTS_AT - 4 * 16;

export const DEAD = 1;
export const EXTENDED = 2;
/** The value is known to be ASCII, so reading it as a string needs no decoding. */
export const ASCII = 4;
export const EXPIRES = 8;

/** The bits of flags and type that a record with plain bytes inline does not have. */
export const NOT_PLAIN = EXTENDED | (0xf << TYPE_SHIFT);

/** The types of values. The numbers are stored on disk. */
export const ValueType = Object.freeze({ BYTES: 0, HASH: 1, LIST: 2, SET: 3, SORTED_SET: 4, SESSION: 5 });

export const NEVER = Number.POSITIVE_INFINITY;

/**
 * The offset of the value if the record holds plain bytes inline, else 0. The hot paths test for this case with one load,
 * because V8 inlines only so many accessors into one function.
 */
export function plainValueOf(view: DataView, at: number): number {
  const head = view.getInt32(at, true);
  if (((head >>> 16) & NOT_PLAIN) !== 0) return 0;
  // The `EXPIRES` flag equals the size of the expiry field.
  return at + HEADER_BYTES + (((head & 0xffff) + 7) & ~7) + ((head >>> 16) & EXPIRES);
}

export function keyLengthOf(view: DataView, at: number): number {
  return view.getUint16(at, true);
}

export function flagsOf(view: DataView, at: number): number {
  return view.getUint8(at + FLAGS_AT) & ((1 << TYPE_SHIFT) - 1);
}

export function typeOf(view: DataView, at: number): number {
  return view.getUint8(at + FLAGS_AT) >>> TYPE_SHIFT;
}

export function lengthOf(view: DataView, at: number): number {
  return view.getInt32(at + LENGTH_AT, true);
}

export function versionOf(view: DataView, at: number): number {
  return view.getFloat64(at + VERSION_AT, true);
}

export function setHeader(view: DataView, at: number, keyLength: number, flags: number, type: number): void {
  view.setUint16(at, keyLength, true);
  view.setUint8(at + FLAGS_AT, flags | (type << TYPE_SHIFT));
}

export function setLengthAndVersion(view: DataView, at: number, length: number, version: number): void {
  view.setInt32(at + LENGTH_AT, length, true);
  view.setFloat64(at + VERSION_AT, version, true);
}

export function markDead(view: DataView, at: number): void {
  view.setUint8(at + FLAGS_AT, view.getUint8(at + FLAGS_AT) | DEAD);
}

function keyEnd(view: DataView, at: number): number {
  return at + HEADER_BYTES + padded(keyLengthOf(view, at));
}

export function expiryOf(view: DataView, at: number): number {
  return (flagsOf(view, at) & EXPIRES) === 0 ? NEVER : view.getFloat64(keyEnd(view, at), true);
}

/** Sets the expiry of a record, which must have the flag {@link EXPIRES}. */
export function setExpiry(view: DataView, at: number, expiresAtMs: number): void {
  view.setFloat64(keyEnd(view, at), expiresAtMs, true);
}

/** The offset of the extension, or of the value of a record without one. */
export function bodyOf(view: DataView, at: number): number {
  return keyEnd(view, at) + ((flagsOf(view, at) & EXPIRES) === 0 ? 0 : EXPIRY_BYTES);
}

export function isExtended(view: DataView, at: number): boolean {
  return (flagsOf(view, at) & EXTENDED) !== 0;
}

/** The version at which the value of an extended record was last replaced. Since then it has only been appended to. */
export function originOf(view: DataView, at: number): number {
  return view.getFloat64(bodyOf(view, at), true);
}

export function setOrigin(view: DataView, at: number, version: number): void {
  view.setFloat64(bodyOf(view, at), version, true);
}

export function capacityOf(view: DataView, at: number): number {
  if (!isExtended(view, at)) return padded(lengthOf(view, at));
  return view.getInt32(bodyOf(view, at) + CAPACITY_AT, true);
}

export function extentCountOf(view: DataView, at: number): number {
  return isExtended(view, at) ? view.getUint16(bodyOf(view, at) + EXTENT_COUNT_AT, true) : 0;
}

export function extentOf(view: DataView, at: number, index: number): number {
  return view.getInt32(bodyOf(view, at) + EXTENTS_AT + 4 * index, true);
}

export function extentsOf(view: DataView, at: number): number[] {
  return Array.from({ length: extentCountOf(view, at) }, (_, index) => extentOf(view, at, index));
}

export function fragmentCountOf(view: DataView, at: number): number {
  return isExtended(view, at) ? view.getUint16(bodyOf(view, at) + FRAGMENT_COUNT_AT, true) : 0;
}

export function fragmentOf(view: DataView, at: number, index: number): number {
  return extentOf(view, at, extentCountOf(view, at) + index);
}

export function fragmentsOf(view: DataView, at: number): number[] {
  return Array.from({ length: fragmentCountOf(view, at) }, (_, index) => fragmentOf(view, at, index));
}

export function setFragment(view: DataView, at: number, index: number, fragment: number): void {
  view.setInt32(bodyOf(view, at) + EXTENTS_AT + 4 * (extentCountOf(view, at) + index), fragment, true);
}

/** A fragment is a plain record without a key. */
export function isFragment(view: DataView, at: number): boolean {
  return keyLengthOf(view, at) === 0;
}

/** Whether the record has neither extents nor fragments. */
export function isInline(view: DataView, at: number): boolean {
  return !isExtended(view, at) || view.getInt32(bodyOf(view, at) + EXTENT_COUNT_AT, true) === 0;
}

export function setExtension(
  view: DataView,
  at: number,
  capacity: number,
  extents: readonly number[],
  fragments: readonly number[] = [],
): void {
  const body = bodyOf(view, at);
  view.setInt32(body + CAPACITY_AT, capacity, true);
  view.setUint16(body + EXTENT_COUNT_AT, extents.length, true);
  view.setUint16(body + FRAGMENT_COUNT_AT, fragments.length, true);
  for (const [index, extent] of extents.entries()) view.setInt32(body + EXTENTS_AT + 4 * index, extent, true);
  for (const [index, fragment] of fragments.entries()) setFragment(view, at, index, fragment);
}

/** The offset of the inline bytes. */
export function inlineOf(view: DataView, at: number): number {
  const body = bodyOf(view, at);
  if (!isExtended(view, at)) return body;
  return body + EXTENTS_AT + padded(4 * (extentCountOf(view, at) + fragmentCountOf(view, at)));
}

export function sizeOf(view: DataView, at: number): number {
  const start = plainValueOf(view, at);
  if (start !== 0) return start - at + padded(lengthOf(view, at));
  return sizeFor(
    keyLengthOf(view, at),
    flagsOf(view, at),
    capacityOf(view, at),
    extentCountOf(view, at),
    fragmentCountOf(view, at),
  );
}

/** The bytes that a record takes in its segment. */
export function sizeFor(
  keyLength: number,
  flags: number,
  capacity: number,
  extentCount: number,
  fragmentCount = 0,
): number {
  const front = HEADER_BYTES + padded(keyLength) + ((flags & EXPIRES) === 0 ? 0 : EXPIRY_BYTES);
  if ((flags & EXTENDED) === 0) return front + padded(capacity);
  const inline = Math.max(0, capacity - extentCount * PAYLOAD_BYTES - fragmentCount * FRAGMENT_BYTES);
  return front + EXTENTS_AT + padded(4 * (extentCount + fragmentCount)) + padded(inline);
}

/** The extents that an extended record needs. The rest of its value lies inline if that fits a segment. */
export function extentCountFor(keyLength: number, capacity: number): number {
  const whole = Math.floor(capacity / PAYLOAD_BYTES);
  return sizeFor(keyLength, EXTENDED | EXPIRES, capacity, whole) <= RECORD_BYTES_MAX ? whole : whole + 1;
}

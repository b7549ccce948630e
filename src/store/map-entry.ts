/**
 * One key's record in memory. There may be millions of these, so each field counts, and all have one hidden
 * class. What only some keys have (an expiry) is stored elsewhere and referred to by a small integer.
 */
import type { Entry } from "./keyspace.ts";
import { bytesOf, type StoredValue } from "./value-table.ts";

/** `MapEntry.expirySlot` of a key that never expires. */
export const NO_EXPIRY_SLOT = -1;
/** `MapEntry.shortLength` of a collection, and of a string of so many bytes or more. */
export const NOT_SHORT = 0xff;

/** The value of one key. Lives as long as the key does: an overwrite changes it in place and keeps its position. */
export class MapEntry implements Entry {
  #value: StoredValue;
  /** Revision of the last change. */
  version: number;
  /** Revision of the change that made the key: unique, and ascending in the order of the map. */
  readonly createdRevision: number;
  /** Two numbers in the room of one: the expiry slot plus one in 24 bits, as many as a map has keys, and the short length in 8. */
  #packed = 0;
  /**
   * How much the key is used on this replica, for choosing what to evict; 0 if nobody needs it. @see heat.ts
   */
  heat: number;

  constructor(value: StoredValue, version: number, createdRevision: number, heat: number) {
    this.#value = value;
    this.version = version;
    this.createdRevision = createdRevision;
    this.#packed = shortLengthOf(value);
    this.heat = heat;
  }

  /** A string is flat, never one that refers to parts of others. */
  get value(): StoredValue {
    return this.#value;
  }

  set value(value: StoredValue) {
    this.#value = value;
    this.#packed = (this.#packed & ~NOT_SHORT) | shortLengthOf(value);
  }

  get isString(): boolean {
    return typeof this.#value === "string";
  }

  get valueBytes(): number {
    return bytesOf(this.#value);
  }

  get hasExpiry(): boolean {
    return this.#packed >>> 8 !== 0;
  }

  /**
   * The length of a short string, else {@link NOT_SHORT}. So an overwrite need not look at the old value, which has long left the
   * processor's cache.
   */
  get shortLength(): number {
    return this.#packed & NOT_SHORT;
  }

  /** Where `ExpiryIndex` keeps the expiry, or {@link NO_EXPIRY_SLOT}. */
  get expirySlot(): number {
    return (this.#packed >>> 8) - 1;
  }

  set expirySlot(slot: number) {
    this.#packed = ((slot + 1) << 8) | this.shortLength;
  }
}

function shortLengthOf(value: StoredValue): number {
  return typeof value === "string" ? Math.min(value.length, NOT_SHORT) : NOT_SHORT;
}

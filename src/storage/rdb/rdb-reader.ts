/**
 * Reads the primitives of the RDB format: integers, lengths and strings. The input is untrusted, so each length is
 * checked against the remaining bytes before anything is allocated.
 */

import { narrowInt64 } from "../../foundation/base/integer-text.ts";
import { VALUE_BYTES_MAX } from "../../foundation/base/limits.ts";
import { unpackLzf } from "../store/collections/lzf.ts";
import type { Whole } from "../store/collections/number-text.ts";
import { detached } from "../store/flat-string.ts";
import { DumpBudget } from "./dump-budget.ts";
import { integerOf, wholeOf } from "./little-endian.ts";

/** The first two bits of a length. */
const FOURTEEN_BITS = 1;
const SPECIAL = 3;
/** The first byte of a length in 4 and in 8 bytes, the highest first. */
const WORD = 0x80;
const LONG_WORD = 0x81;
/** Instead of a length: an integer of 1, 2 or 4 bytes, or a string that is packed. */
const PACKED = 3;
/** Lengths of {@link RdbReader.digits} that have a meaning of their own. */
const DIGITS: Readonly<Record<number, string>> = { 253: "nan", 254: "inf", 255: "-inf" };
/** Three bytes of LZF stand for at most 264. */
const LZF_RATIO_MAX = 88;
const NEVER = "\xff".repeat(8);

/** Thrown where a dump is not what it says; caught by who reads it. */
export class DamagedDump extends Error {}

/** The input ends inside a value. A reader of a file repeats the read with more input. */
export class TruncatedDump extends DamagedDump {}

/** Redis and Valkey number their types differently from 22 on. `redis-7.2` is the only dialect of scripts in entries of cluster version 2. */
export type RdbDialect = "redis-7.2" | "redis" | "valkey";

export class RdbReader {
  readonly #text: string;
  readonly budget: DumpBudget;
  readonly dialect: RdbDialect;
  readonly #unpackedBytesMax: number;
  #at = 0;

  constructor(
    text: string,
    budget = new DumpBudget(),
    dialect: RdbDialect = "redis-7.2",
    unpackedBytesMax = VALUE_BYTES_MAX,
  ) {
    this.budget = budget;
    this.dialect = dialect;
    this.#text = text;
    this.#unpackedBytesMax = unpackedBytesMax;
  }

  /** The number of bytes that were read. */
  get position(): number {
    return this.#at;
  }

  get isAtEnd(): boolean {
    return this.#at === this.#text.length;
  }

  /** The next `count` bytes. */
  bytes(count: number): string {
    const from = this.#at;
    if (from + count > this.#text.length) throw new TruncatedDump("it ends too early");
    this.#at = from + count;
    return this.#text.slice(from, this.#at);
  }

  byte(): number {
    return this.bytes(1).charCodeAt(0);
  }

  /** A length, or a number written like one: 64 bits. */
  whole(): Whole {
    const first = this.byte();
    if (first >>> 6 === FOURTEEN_BITS) return (first & 63) * 256 + this.byte();
    if (first < 64) return first;
    if (first !== WORD && first !== LONG_WORD) throw new DamagedDump("invalid length");
    let value = 0n;
    for (let left = first === WORD ? 4 : 8; left > 0; left--) value = value * 256n + BigInt(this.byte());
    return narrowInt64(value);
  }

  /** How many things follow, each of a byte at least. */
  count(): number {
    const count = Number(this.whole());
    if (count > this.#text.length - this.#at) throw new TruncatedDump("it counts more than it has");
    return count;
  }

  /** A time, in milliseconds since 1970. */
  moment(): number {
    const ms = Number(wholeOf(this.bytes(8)));
    if (!Number.isSafeInteger(ms)) throw new DamagedDump("invalid time");
    return ms;
  }

  /** Likewise; null: it has never happened. */
  momentOrNull(): number | null {
    if (!this.#text.startsWith(NEVER, this.#at)) return this.moment();
    this.bytes(NEVER.length);
    return null;
  }

  double(): number {
    const bytes = this.bytes(8);
    const view = new DataView(new ArrayBuffer(8));
    for (let at = 0; at < 8; at++) view.setUint8(at, bytes.charCodeAt(at));
    return view.getFloat64(0, true);
  }

  /** A number as text, behind its length. */
  digits(): string {
    const length = this.byte();
    return DIGITS[length] ?? this.bytes(length);
  }

  string(): string {
    const first = this.#text.charCodeAt(this.#at);
    if (first >>> 6 !== SPECIAL) return detached(this.bytes(this.count()));
    const kind = this.byte() & 63;
    if (kind < PACKED) return String(integerOf(this.bytes(2 ** kind)));
    if (kind !== PACKED) throw new DamagedDump("a string of unknown kind");
    const packed = this.count();
    const length = Number(this.whole());
    if (length > this.#unpackedBytesMax || length > packed * LZF_RATIO_MAX)
      throw new DamagedDump("a compressed string is too long");
    this.budget.decompress(length);
    const unpacked = unpackLzf(this.bytes(packed), length);
    if (unpacked === null) throw new DamagedDump("invalid compressed string");
    return unpacked;
  }

  /** Reads only the header of a string: its length, and how many bytes follow. Integers count with their stored length. */
  stringHeader(): { readonly length: number; readonly storedBytes: number; readonly isPacked: boolean } {
    const isPlain = this.#text.charCodeAt(this.#at) >>> 6 !== SPECIAL;
    const kind = isPlain ? null : this.byte() & 63;
    const storedBytes = kind === null || kind === PACKED ? Number(this.whole()) : 2 ** kind;
    return {
      length: kind === PACKED ? Number(this.whole()) : storedBytes,
      storedBytes,
      isPacked: kind === PACKED,
    };
  }
}

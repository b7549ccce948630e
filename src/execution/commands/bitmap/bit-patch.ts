import type { Patch } from "../../../storage/shard/string-values.ts";
import type { StringValue } from "../../../storage/store/value-table.ts";

/** Collects writes of bits beside a string, which stays unchanged. Reads see them. */
export class BitPatch {
  readonly #value: StringValue;
  readonly #changed = new Map<number, number>();

  constructor(value: StringValue) {
    this.#value = value;
  }

  /** The unsigned number in `width` bits from `offset`; behind the end there are zeros. */
  read(offset: number, width: number): bigint {
    const first = Math.floor(offset / 8);
    const last = Math.floor((offset + width - 1) / 8);
    let bits = 0n;
    for (let at = first; at <= last; at++) bits = (bits << 8n) | BigInt(this.#byteAt(at));
    return BigInt.asUintN(width, bits >> BigInt(last * 8 + 7 - (offset + width - 1)));
  }

  write(offset: number, width: number, value: bigint): void {
    let left = BigInt.asUintN(width, value);
    for (let at = offset + width - 1; at >= offset; at--, left >>= 1n) {
      const byte = Math.floor(at / 8);
      const mask = 0x80 >> (at % 8);
      const old = this.#byteAt(byte);
      this.#changed.set(byte, (left & 1n) === 1n ? old | mask : old & ~mask);
    }
  }

  /** The bytes that differ from the string, in ascending order. */
  patches(): Patch[] {
    return [...this.#changed]
      .filter(([offset, byte]) => byte !== this.#storedByteAt(offset))
      .sort(([left], [right]) => left - right)
      .map(([offset, byte]) => ({ offset, bytes: String.fromCharCode(byte) }));
  }

  #byteAt(at: number): number {
    return this.#changed.get(at) ?? this.#storedByteAt(at);
  }

  #storedByteAt(at: number): number {
    return at < this.#value.length ? this.#value.charCodeAt(at) : 0;
  }
}

/** A string that gets some new bits: what changes lies beside it until all is done, for the string itself never changes. */
export class BitPatch {
  readonly #value: string;
  readonly #changed = new Map<number, number>();

  /** `value` as long as it will be. */
  constructor(value: string) {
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

  /** The string with its new bits. */
  toString(): string {
    const parts: string[] = [];
    let done = 0;
    for (const [at, byte] of [...this.#changed].sort(([left], [right]) => left - right)) {
      parts.push(this.#value.slice(done, at), String.fromCharCode(byte));
      done = at + 1;
    }
    parts.push(this.#value.slice(done));
    return parts.join("");
  }

  #byteAt(at: number): number {
    return this.#changed.get(at) ?? (at < this.#value.length ? this.#value.charCodeAt(at) : 0);
  }
}

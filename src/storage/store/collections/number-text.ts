/**
 * Whole numbers of 64 bits as short binary strings whose order is that of the numbers: how many bytes, then these, the
 * highest first. Each ends where its first character says, so that several may follow each other, and such rows are
 * ordered, too.
 */

const SAFE_BYTES = 6;

/** 0 .. 2^64-1; a bigint only beyond the safe integers. */
export type Whole = number | bigint;

export function numberText(value: Whole): string {
  let bytes = "";
  if (typeof value === "bigint") {
    for (let left = value; left > 0n; left >>= 8n) bytes = String.fromCharCode(Number(left & 0xffn)) + bytes;
  } else {
    for (let left = value; left > 0; left = Math.floor(left / 256))
      bytes = String.fromCharCode(left % 256) + bytes;
  }
  return String.fromCharCode(bytes.length) + bytes;
}

/** Reads numbers that follow each other. */
export class NumberReader {
  readonly #text: string;
  /** Where the next one begins. */
  at: number;

  constructor(text: string, at = 0) {
    this.#text = text;
    this.at = at;
  }

  next(): Whole {
    const length = this.#text.charCodeAt(this.at++);
    const end = this.at + length;
    if (length > SAFE_BYTES) return this.#nextLarge(end);
    let value = 0;
    while (this.at < end) value = value * 256 + this.#text.charCodeAt(this.at++);
    return value;
  }

  /** One that was made of a safe integer. */
  nextNumber(): number {
    return Number(this.next());
  }

  #nextLarge(end: number): Whole {
    let value = 0n;
    while (this.at < end) value = (value << 8n) | BigInt(this.#text.charCodeAt(this.at++));
    return value <= BigInt(Number.MAX_SAFE_INTEGER) ? Number(value) : value;
  }
}

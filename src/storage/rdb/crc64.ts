/** The checksum of Redis' dumps: CRC-64 with the polynomial of Jones, lowest bits first. */

import { finish, type Work } from "../store/work.ts";

const POLYNOMIAL = 0x95ac9329ac4bc9b5n;

/** By byte: the upper and the lower half, for bit operations have 32 bits. */
const HIGH = new Uint32Array(256);
const LOW = new Uint32Array(256);
for (let byte = 0; byte < 256; byte++) {
  let rest = BigInt(byte);
  for (let bit = 0; bit < 8; bit++) rest = (rest & 1n) === 1n ? (rest >> 1n) ^ POLYNOMIAL : rest >> 1n;
  HIGH[byte] = Number(rest >> 32n);
  LOW[byte] = Number(rest & 0xffff_ffffn);
}

const PIECE_BYTES = 256 * 1024;

/** Eight bytes, the lowest first, as a binary string. */
export function crc64(text: string): string {
  return finish(crc64InPieces(text));
}

export function* crc64InPieces(text: string): Work<string> {
  const checksum = new Crc64();
  for (let from = 0; from < text.length; from += PIECE_BYTES) {
    checksum.add(text.slice(from, from + PIECE_BYTES));
    yield;
  }
  return checksum.text;
}

/** Of texts that come one after the other. */
export class Crc64 {
  #high = 0;
  #low = 0;

  /** As {@link crc64} answers it. */
  get text(): string {
    return littleEndian(this.#low) + littleEndian(this.#high);
  }

  add(text: string): void {
    let high = this.#high;
    let low = this.#low;
    for (let at = 0; at < text.length; at++) {
      const byte = (low ^ text.charCodeAt(at)) & 0xff;
      low = ((low >>> 8) | (high << 24)) ^ (LOW[byte] as number);
      high = (high >>> 8) ^ (HIGH[byte] as number);
    }
    this.#high = high;
    this.#low = low;
  }
}

function littleEndian(word: number): string {
  return String.fromCharCode(word & 0xff, (word >>> 8) & 0xff, (word >>> 16) & 0xff, word >>> 24);
}

/**
 * CRC-32C (Castagnoli: polynomial 0x1EDC6F41, reflected), the checksum of files: backups and checkpoints. For
 * blocks of this size it misses fewer patterns of damage than the CRC-32 of the links. It processes eight
 * bytes at a time with eight tables ("slicing by 8").
 *
 * @see RFC 3720 §12.1 and Appendix B.4 (known answers)
 */

const POLYNOMIAL_REFLECTED = 0x82f6_3b78;
const SLICES = 8;
/** Eight tables of 256: what a byte does when 0 .. 7 bytes follow it in the same step. */
const TABLES = tables();

/** The checksum of `bytes` from `start` up to, and not including, `end`: 0 .. 2^32-1. */
export function crc32c(bytes: Uint8Array, start = 0, end = bytes.length): number {
  const stepsEnd = end - ((end - start) % SLICES);
  let crc = steps(new DataView(bytes.buffer, bytes.byteOffset, bytes.length), start, stepsEnd);
  for (let at = stepsEnd; at < end; at++) {
    crc = (TABLES[(crc ^ (bytes[at] as number)) & 0xff] as number) ^ (crc >>> 8);
  }
  return ~crc >>> 0;
}

/** A function of its own: V8 compiles the loop during the first call, and would deoptimize at any code after it. */
function steps(view: DataView, start: number, end: number): number {
  const tables = TABLES;
  let crc = -1;
  for (let at = start; at < end; at += SLICES) {
    crc ^= view.getInt32(at, true);
    const high = view.getInt32(at + 4, true);
    crc =
      (tables[1792 + (crc & 0xff)] as number) ^
      (tables[1536 + ((crc >>> 8) & 0xff)] as number) ^
      (tables[1280 + ((crc >>> 16) & 0xff)] as number) ^
      (tables[1024 + (crc >>> 24)] as number) ^
      (tables[768 + (high & 0xff)] as number) ^
      (tables[512 + ((high >>> 8) & 0xff)] as number) ^
      (tables[256 + ((high >>> 16) & 0xff)] as number) ^
      (tables[high >>> 24] as number);
  }
  return crc;
}

function tables(): Int32Array {
  const made = new Int32Array(SLICES * 256);
  for (let byte = 0; byte < 256; byte++) {
    let crc = byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc & 1) === 1 ? (crc >>> 1) ^ POLYNOMIAL_REFLECTED : crc >>> 1;
    made[byte] = crc;
  }
  for (let at = 256; at < made.length; at++) {
    const shorter = made[at - 256] as number;
    made[at] = (made[shorter & 0xff] as number) ^ (shorter >>> 8);
  }
  return made;
}

/**
 * CRC-32, as in Ethernet, gzip and zip. Node.js' native version takes a third of the time of one in
 * JavaScript.
 */
import { crc32 as checksum } from "node:zlib";

/** The checksum of `bytes` from `start`: 0 .. 2^32-1. `before` is that of the preceding bytes. */
export function crc32(bytes: Uint8Array, start = 0, before = 0): number {
  return checksum(start === 0 ? bytes : bytes.subarray(start), before);
}

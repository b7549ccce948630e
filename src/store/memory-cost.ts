/**
 * Accounted bytes: the arithmetic by which limits count a key. The constants decide which commands are refused, so they are the same on all
 * replicas and releases. The storage engine needs less for a small key; docs/reference/limits.md compares them with real memory.
 */
import { databaseOf } from "../base/databases.ts";

/** Bytes of one entry beside its key and value. */
export const ENTRY_OVERHEAD_BYTES = 150;
/** Bytes that an expiry adds. */
export const EXPIRY_OVERHEAD_BYTES = 40;
/** Bytes that a key takes in addition if it is in a database above 0. */
export const DATABASE_OVERHEAD_BYTES = 56;

/**
 * Node.js decodes a text of so many bytes to a place outside of V8's heap (EXTERN_APEX in its string_bytes.cc). A value that a command or a
 * script has computed is on the heap at any size.
 */
export const OUTSIDE_HEAP_BYTES_MIN = 0xfbee9;
/** Texts up to this lie side by side in pages of the heap, larger ones have a page of their own size. */
const SHARES_PAGE_BYTES_MAX = 128 * 1024;
/** What texts can have of a page of 256 KiB, and what is lost behind the last one of this size is not worth counting. */
const PAGE_BYTES = 257_000;
const LOSSLESS_BYTES_MAX = 16 * 1024;
const TEXT_HEADER_BYTES = 32;

/** What a string of `bytes` takes of V8's heap. Of 90,000 bytes only two fit into a page. */
export function heapBytesOf(bytes: number): number {
  if (bytes <= LOSSLESS_BYTES_MAX) return bytes;
  if (bytes > SHARES_PAGE_BYTES_MAX) return bytes;
  return Math.floor(PAGE_BYTES / Math.floor(PAGE_BYTES / (bytes + TEXT_HEADER_BYTES)));
}

/** What an entry takes beside key and value. */
export function overheadOf(key: string): number {
  return databaseOf(key) === 0 ? ENTRY_OVERHEAD_BYTES : ENTRY_OVERHEAD_BYTES + DATABASE_OVERHEAD_BYTES;
}

/** Accounted bytes of one entry. */
export function entryBytes(key: string, valueBytes: number, expires: boolean): number {
  const bytes = key.length + valueBytes + overheadOf(key);
  return expires ? bytes + EXPIRY_OVERHEAD_BYTES : bytes;
}

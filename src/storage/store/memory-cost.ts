/**
 * Accounted bytes: the arithmetic by which limits count a key. The costs decide which commands are refused, so they are fixed for each cluster
 * version. They are stored nowhere: sizes are computed from the totals of a keyspace. docs/reference/limits.md compares them with real memory.
 */
// @public

import { guardedKeyOf } from "../../foundation/base/computed-keys.ts";
import { databaseOf } from "../../foundation/base/databases.ts";
import { STORED_SINCE } from "../../foundation/base/stored-versions.ts";

/** What an entry counts beside its key and value. */
export interface MemoryCosts {
  readonly entryBytes: number;
  /** In addition: for an expiry, for a key in a database above 0, and for a load guard. */
  readonly expiryBytes: number;
  readonly databaseBytes: number;
  readonly guardBytes: number;
}

/** An entry has a header of 24 bytes, up to 15 of padding, 10 to 20 in the index and up to 8 for eviction. Load guards are also indexed on the heap. */
export const ENGINE_COSTS: MemoryCosts = Object.freeze({
  entryBytes: 56,
  expiryBytes: 20,
  databaseBytes: 0,
  guardBytes: 128,
});

/** The costs of an entry that is an object on V8's heap. Cluster versions 1 to 3 count every key so. */
export const HEAP_COSTS: MemoryCosts = Object.freeze({
  entryBytes: 150,
  expiryBytes: 40,
  databaseBytes: 56,
  guardBytes: 0,
});

/** The costs of keys in a shard under `clusterVersion`. */
export function costsAt(clusterVersion: number): MemoryCosts {
  return clusterVersion >= STORED_SINCE.engineCosts ? ENGINE_COSTS : HEAP_COSTS;
}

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
export function overheadOf(costs: MemoryCosts, key: string): number {
  if (databaseOf(key) !== 0) return costs.entryBytes + costs.databaseBytes;
  return guardedKeyOf(key) === null ? costs.entryBytes : costs.entryBytes + costs.guardBytes;
}

/** Accounted bytes of one entry. */
export function entryBytes(costs: MemoryCosts, key: string, valueBytes: number, expires: boolean): number {
  const bytes = key.length + valueBytes + overheadOf(costs, key);
  return expires ? bytes + costs.expiryBytes : bytes;
}

/**
 * What one replica remembers of the keys under the prefixes that live maps load. Keys lie in the order of their creation, so a listing needs
 * to look only at those that were created since it was last extended. Writes therefore do nothing for it, and simultaneous loads share one walk.
 * A listing may name keys that have been removed since, and drops them when it is read.
 */
import { databaseOf } from "../../../foundation/base/databases.ts";
import type { Keyspace } from "../../store/keyspace.ts";

/** One page looks at this many keys of the shard, and returns this many, or fewer if they have {@link PAGE_BYTES}. */
export const PAGE_KEYS = 5_000;
const PAGE_BYTES = 1024 * 1024;
/** The memory of all listings of a replica. Each prefix and key counts as its length plus {@link ITEM_BYTES}. */
export const LISTINGS_BYTES_MAX = 4 * 1024 * 1024;
const ITEM_BYTES = 64;
/** A listing is dropped when it has not been read for this long. */
const IDLE_MS = 3_600_000;

export interface ListedKey {
  readonly key: string;
  readonly createdRevision: number;
}

/** The keys under a prefix that were created after some revision, and up to `position`. */
export interface KeyPage {
  readonly keys: readonly ListedKey[];
  readonly position: number;
  /** Whether no further key was created up to the end that was requested. */
  readonly isLast: boolean;
}

interface Listing {
  /** In the order of creation. */
  readonly keys: ListedKey[];
  /** All keys that were created up to this revision have been looked at. */
  position: number;
  bytes: number;
  /** In machine time. */
  usedAtMs: number;
}

export interface ListedShard {
  readonly keyspace: Keyspace;
  readonly layoutVersion: number;
  readonly machineTimeMs: number;
}

export class PrefixListings {
  /** The listings, by prefix. The most recently used one is last. */
  readonly #listings = new Map<string, Listing>();
  #keyspace: Keyspace | null = null;
  #layoutVersion = 0;
  #bytes = 0;
  #sweptAtMs = 0;

  /** Returns the next keys under `prefix` that were created after the revision `after`, and not after `end`. */
  page(shard: ListedShard, prefix: string, after: number, end: number): KeyPage {
    const { keyspace } = shard;
    const listing = this.#use(shard, prefix);
    // Another replica has served the earlier pages, or the listing has reached its limit.
    if (after > listing.position) return walk(keyspace, prefix, after, end);
    const known = this.#read(listing, keyspace, after, end);
    if (known !== null) return known;
    const page = walk(keyspace, prefix, listing.position, end);
    const bytes = page.keys.reduce((sum, { key }) => sum + bytesOf(key), 0);
    if (listing.bytes + bytes <= LISTINGS_BYTES_MAX) {
      listing.keys.push(...page.keys);
      listing.position = page.position;
      this.#resize(listing, bytes);
    }
    return page;
  }

  /** Frees idle listings, and those of a keyspace that was replaced, split or merged. Is called between entries. */
  sweep({ keyspace, layoutVersion, machineTimeMs }: ListedShard): void {
    if (this.#keyspace === null) return;
    const isReplaced = keyspace !== this.#keyspace || layoutVersion !== this.#layoutVersion;
    if (!isReplaced && machineTimeMs - this.#sweptAtMs < IDLE_MS / 10) return;
    this.#sweptAtMs = machineTimeMs;
    for (const [prefix, { usedAtMs }] of this.#listings)
      if (isReplaced || machineTimeMs - usedAtMs > IDLE_MS) this.#drop(prefix);
    if (this.#listings.size === 0) this.#keyspace = null;
  }

  #use(shard: ListedShard, prefix: string): Listing {
    this.sweep(shard);
    this.#keyspace = shard.keyspace;
    this.#layoutVersion = shard.layoutVersion;
    const listing = this.#listings.get(prefix) ?? { keys: [], position: 0, bytes: 0, usedAtMs: 0 };
    listing.usedAtMs = shard.machineTimeMs;
    this.#listings.delete(prefix);
    this.#listings.set(prefix, listing);
    if (listing.bytes === 0) this.#resize(listing, bytesOf(prefix));
    return listing;
  }

  /** Returns a page from `listing` alone, or null if that has no key after `after`. */
  #read(listing: Listing, keyspace: Keyspace, after: number, end: number): KeyPage | null {
    const first = firstAfter(listing.keys, after);
    if (first === listing.keys.length) return null;
    const keys: ListedKey[] = [];
    let [at, bytes, removedBytes, position] = [first, 0, 0, after];
    for (; at < listing.keys.length && at < first + PAGE_KEYS && bytes < PAGE_BYTES; at++) {
      const listed = listing.keys[at] as ListedKey;
      if (listed.createdRevision > end) break;
      position = listed.createdRevision;
      bytes += listed.key.length;
      if (keyspace.get(listed.key)?.createdRevision === listed.createdRevision) keys.push(listed);
      else removedBytes += bytesOf(listed.key);
    }
    const following = listing.keys[at];
    listing.keys.splice(first, at - first, ...keys);
    this.#resize(listing, -removedBytes);
    if (following !== undefined) return { keys, position, isLast: following.createdRevision > end };
    const next = keyspace.cursor(listing.position);
    return { keys, position: listing.position, isLast: !next.next() || next.entry.createdRevision > end };
  }

  /** Drops the least recently used other listings while all together exceed their limit. */
  #resize(listing: Listing, bytes: number): void {
    listing.bytes += bytes;
    this.#bytes += bytes;
    for (const [prefix, other] of this.#listings) {
      if (this.#bytes <= LISTINGS_BYTES_MAX) return;
      if (other !== listing) this.#drop(prefix);
    }
  }

  #drop(prefix: string): void {
    this.#bytes -= this.#listings.get(prefix)?.bytes ?? 0;
    this.#listings.delete(prefix);
  }
}

/** As {@link PrefixListings.page}, but looks at the keys of the shard themselves. It sees only database 0. */
export function walk(keyspace: Keyspace, prefix: string, after: number, end: number): KeyPage {
  const keys: ListedKey[] = [];
  const cursor = keyspace.cursor(after);
  let position = after;
  for (let looked = 0, bytes = 0; looked < PAGE_KEYS && bytes < PAGE_BYTES; looked++) {
    if (!cursor.next() || cursor.entry.createdRevision > end) return { keys, position, isLast: true };
    const { key } = cursor;
    position = cursor.entry.createdRevision;
    bytes += key.length;
    if (key.startsWith(prefix) && databaseOf(key) === 0) keys.push({ key, createdRevision: position });
  }
  return { keys, position, isLast: false };
}

/** Returns the index of the first key that was created after `revision`. */
function firstAfter(keys: readonly ListedKey[], revision: number): number {
  let [low, high] = [0, keys.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((keys[middle] as ListedKey).createdRevision <= revision) low = middle + 1;
    else high = middle;
  }
  return low;
}

function bytesOf(text: string): number {
  return ITEM_BYTES + text.length;
}

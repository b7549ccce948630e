/** The order of the requests of one connection while they are on the byte path. `oldest` begins the queue. */
import type { Request } from "../request.ts";
import { ByteRequest } from "./byte-request.ts";
import type { KeyHashes } from "./key-hashes.ts";

const NO_READS: readonly ByteRequest[] = [];

/**
 * Returns the unanswered reads that must be decided before a write of `keys`, oldest first: those that have one of the keys, and the earlier
 * reads that share a key with one of them, which could otherwise show a newer value. Returns null if no read is unanswered at all.
 */
export function readsBefore(oldest: Request | null, keys: KeyHashes): readonly ByteRequest[] | null {
  let hasReads = false;
  for (let at = oldest; at instanceof ByteRequest; at = at.next) {
    if (at.settled || !at.isUnordered) continue;
    if (at.keys.intersects(keys)) return connectedReads(oldest, keys);
    hasReads = true;
  }
  return hasReads ? NO_READS : null;
}

/** Returns the unanswered reads that have no place in the log, oldest first. */
export function unorderedReads(oldest: Request | null): ByteRequest[] {
  const reads: ByteRequest[] = [];
  for (let at = oldest; at instanceof ByteRequest; at = at.next)
    if (!at.settled && at.isUnordered) reads.push(at);
  return reads;
}

function connectedReads(oldest: Request | null, keys: KeyHashes): readonly ByteRequest[] {
  const found: ByteRequest[] = [];
  for (const read of unorderedReads(oldest).reverse())
    if (read.keys.intersects(keys) || found.some((later) => later.keys.intersects(read.keys)))
      found.push(read);
  return found.reverse();
}

/** Whether one of `keys` may have an unanswered write, or an unanswered read that follows a write. A local read would overtake it. */
export function hasOrdered(oldest: Request | null, keys: KeyHashes): boolean {
  for (let at = oldest; at instanceof ByteRequest; at = at.next)
    if (at.kind !== "read" && !at.settled && at.keys.intersects(keys)) return true;
  return false;
}

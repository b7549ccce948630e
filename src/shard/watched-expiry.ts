/** When a key expires, as those who watch it compare: one number, which a message can carry. */
import type { CacheEntry } from "../store/entry.ts";
import { type Keyspace, NEVER_MS } from "../store/keyspace.ts";

/** Machine time; 0: never, or there is no `entry`. */
export function watchedExpiryOf(keyspace: Keyspace, entry: CacheEntry | undefined): number {
  const expiresAtMs = entry === undefined ? NEVER_MS : keyspace.expiryOf(entry);
  return expiresAtMs === NEVER_MS ? 0 : expiresAtMs;
}

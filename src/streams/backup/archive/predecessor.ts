/**
 * Before a restored cluster serves, it checks whether the cluster that owns the backup location has written more and then stopped
 * during the restore. The restored data would then be outdated.
 */
import type { ObjectStore } from "../object-store.ts";
import { markOf, viewLocation } from "./claims.ts";
import { LEASE_MS } from "./succession.ts";

const POLL_MS = 500;
/** An owner that is stopping says so in its claim within this time. */
const STOPPING_MS = 2_500;

export function locationName(location: string): string {
  return location.replace(/\/+$/, "");
}

export function isSameLocation(one: string, other: string): boolean {
  return locationName(one) === locationName(other);
}

/**
 * Whether the location has changed since it had `mark`, and its owner has then released it or been silent for a lease. If the owner keeps
 * writing, the restored cluster is a copy. `pause` may reject to end the wait.
 */
export async function hasEndedSince(
  store: ObjectStore,
  mark: string,
  pause: (ms: number) => Promise<void>,
): Promise<boolean> {
  let last = { mark, atMs: 0 };
  // The watched time is the sum of the pauses, without the time of the requests, as in `Ownership.admission`.
  for (let watchedMs = 0; ; watchedMs += POLL_MS) {
    const view = await viewLocation(store, "recent");
    const present = await markOf(store, view);
    const { isReleased = false, isEnding = false } = view.claim ?? {};
    if (present !== last.mark) last = { mark: present, atMs: watchedMs };
    if (isReleased || watchedMs - last.atMs >= LEASE_MS) return present !== mark;
    if (!isEnding && (present === mark || last.atMs >= STOPPING_MS)) return false;
    await pause(POLL_MS);
  }
}

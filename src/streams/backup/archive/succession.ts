/** Decides whether a cluster may write to a location that another one owns. */
import type { LocationView } from "./claims.ts";

/** An owner that has written nothing for this long, by the new writer's monotonic clock, counts as dead. */
export const LEASE_MS = 10_000;

/** Waiting will not make the location writable; an operator has to act. */
export class LocationRefused extends Error {
  override readonly name = "LocationRefused";

  constructor(reason: string) {
    super(`${reason}; use another --backup-to, or run 'crema backup now --take-over' to replace its history`);
  }
}

/** Where a cluster's data came from. */
export interface Lineage {
  /** The cluster that this cluster was restored from. */
  readonly predecessor: string | null;
  /** The location's mark (see `markOf`) at the time of the restore. Release 0.3.0 recorded none. */
  readonly restoredMark: string | null;
  /** The cluster's `--restore-from`, if that is another location than its `--backup-to`. */
  readonly origin: string | null;
}

/** Returns why a new cluster may not succeed the owner even if the owner is dead, or null if it may. `mark` belongs to `view`. */
export function refusalOf(view: LocationView, mark: string, lineage: Lineage): string | null {
  const { owner, claim, heads } = view;
  const { predecessor, restoredMark, origin } = lineage;
  const holdsBackup = heads.length > 0 || claim?.tail != null;
  if (!holdsBackup || restoredMark === mark) return null;
  if (restoredMark === null && predecessor === owner) return null;
  // The owner was restored from the same other location, as when a staging cluster starts again.
  if (origin !== null && origin === claim?.origin) return null;
  return heads.some(({ chain }) => chain.cluster === predecessor)
    ? `the location belongs to cluster ${owner}, which has written there since this cluster was restored`
    : `the location holds the backups of cluster ${owner}, which this cluster was not restored from`;
}

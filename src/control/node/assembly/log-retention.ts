/**
 * Limits the log tails that a node keeps beside its data. At their defaults they would take a large part of a small memory limit.
 * The changes kept for watchers do not shrink, because programs rely on how far back a watch can resume.
 */
import { DEFAULT_HOST_OPTIONS, type HostOptions } from "../../../consensus/host/options.ts";

/** The defaults apply from this memory limit on. Below it they shrink in proportion, down to {@link SHARE_MIN}. */
const FULL_RETENTION_BYTES = 1024 ** 3;
const SHARE_MIN = 1 / 8;
/** A new leader should still have the entries that were in flight to a follower. */
const LOG_ENTRIES_MIN = 4;

/** Returns the limits on log tails that no replica is known to need. `maxMemoryBytes` 0 means no limit. */
export function logRetention(
  maxMemoryBytes: number,
): Pick<HostOptions, "logBytesMin" | "logEntriesMin" | "crowdedLogBytes"> {
  const { logBytesMin, logEntriesMin, crowdedLogBytes } = DEFAULT_HOST_OPTIONS;
  return {
    logBytesMin: scaled(logBytesMin, maxMemoryBytes),
    logEntriesMin: Math.max(LOG_ENTRIES_MIN, scaled(logEntriesMin, maxMemoryBytes)),
    crowdedLogBytes: scaled(crowdedLogBytes, maxMemoryBytes),
  };
}

function scaled(limit: number, maxMemoryBytes: number): number {
  if (maxMemoryBytes === 0 || maxMemoryBytes >= FULL_RETENTION_BYTES) return limit;
  return Math.ceil(limit * Math.max(SHARE_MIN, maxMemoryBytes / FULL_RETENTION_BYTES));
}

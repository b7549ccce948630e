/**
 * How much of its log a replica keeps in memory behind what it has applied.
 *
 * The machine itself stands for what lies behind the applied index, so the log may be cut there at any time; in durable mode the store keeps
 * its own, as far as its checkpoints need it. What stays is for members that lag: to send them the tail is cheaper than to send them the machine, unless
 * the machine is small. So a tail that nobody is known to need is in proportion to the machine, and one that somebody lacks may be as long as the options allow.
 * Beyond those, `catch-up/lagging-members.ts` decides what stays.
 */
import type { HostOptions } from "./options.ts";

/** A tail that nobody needs has one part in so many of what the machine has. */
const MACHINE_SHARE = 16;
/** Cutting copies what stays: one part in so many must go. */
const WORTHWHILE_SHARE = 4;

/** The log of one replica, as far as this asks. */
export interface TailedLog {
  readonly applied: number;
  readonly firstIndex: number;
  readonly logBytes: number;
  /** @see Raft.heldByAll */
  readonly heldByAll: number;
}

export type TailLimits = Pick<HostOptions, "logEntriesMax" | "logBytesMax" | "logBytesMin" | "logEntriesMin">;

/** The members that need entries beyond the limits. */
export interface LogReaders {
  /** Returns the index after which the log must be kept, or infinity. */
  neededAfter(): number;
}

/** The index up to which `log` is to be cut, or null. The size of `machine` is read only if the log is long enough for it to matter. */
export function cutOfLog(
  log: TailedLog,
  machine: { readonly sizeBytes: number },
  readers: LogReaders,
  limits: TailLimits,
): number | null {
  const { logEntriesMax, logBytesMax, logBytesMin } = limits;
  const { applied, firstIndex, logBytes } = log;
  const kept = applied - firstIndex + 1;
  const tooMany = kept > logEntriesMax;
  const tooMuch = tooMany || logBytes > logBytesMax;
  if (!tooMuch && (logBytes <= logBytesMin || logBytes <= machine.sizeBytes / MACHINE_SHARE)) return null;
  let to = applied - Math.floor((tooMany ? logEntriesMax : kept) / 2);
  if (!tooMuch) {
    to = Math.min(to, log.heldByAll, applied - limits.logEntriesMin);
    if (to - firstIndex + 1 < kept / WORTHWHILE_SHARE) return null;
  }
  const needed = readers.neededAfter();
  if (needed < to) return needed - firstIndex + 1 < kept / WORTHWHILE_SHARE ? null : needed;
  return to >= firstIndex ? to : null;
}

/**
 * As {@link cutOfLog}, while the logs of a node exceed `crowdedLogBytes`. Large values cause that: the last entries of many shards
 * would together take more than their data. Only a log whose last entries are large is cut, and only by what no member is known to lack.
 */
export function cutOfCrowdedLog(
  { applied, firstIndex, logBytes, heldByAll }: TailedLog,
  readers: LogReaders,
  { logBytesMin, logEntriesMin }: TailLimits,
): number | null {
  const hasLargeEntries = logBytes / (applied - firstIndex + 1) > logBytesMin / logEntriesMin;
  const to = Math.min(applied, heldByAll, readers.neededAfter());
  return logBytes > logBytesMin && hasLargeEntries && to >= firstIndex ? to : null;
}

/**
 * The durations of read leases, and what they need of the host. Leases are the only part of the core that reads a clock: ticks
 * stand still while a process is paused, and would extend a lease by that pause.
 * @see docs/decisions/0076-read-leases.md
 */

/** A holder uses its lease for this long after it has sent the request. */
export const LEASE_MS = 320;
/** Leases are safe while no member's clock runs more than this many times as fast as another's. */
export const CLOCK_RATIO_MAX = 1.125;
/** A leader honours a lease for this long after it has received the request, and its predecessors' leases after its election. */
export const HONOURED_MS = LEASE_MS * CLOCK_RATIO_MAX;

export interface LeaseClock {
  /** Monotonic milliseconds. */
  nowMs(): number;
  /** The wall clock can end a lease early, and never extends one. */
  wallMs(): number;
}

export interface LeaseHost {
  readonly clock: LeaseClock;
  /** Whether this replica requests and grants leases. Existing leases are honoured either way. */
  isEnabled(): boolean;
  /** The leader's machine time, by which holders judge expiry. Returns null while the leader cannot serve reads. */
  machineMs(): number | null;
  /** Reports that a lease was dropped, because a clock has broken the assumption of {@link CLOCK_RATIO_MAX}. */
  onClockFault(fault: string): void;
}

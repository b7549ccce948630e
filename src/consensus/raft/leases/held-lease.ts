/**
 * The holder's side of a read lease, on a follower, a learner or the leader itself.
 *
 * Invariant: while the lease is valid, this replica's log contains every entry that any replica knows to be committed.
 * A lease belongs to one term and one configuration entry, so appending another configuration ends it.
 * @see docs/decisions/0076-read-leases.md
 */
import type { Configuration } from "../configuration.ts";
import type { RaftLog } from "../log.ts";
import type { LeaseGrant } from "../messages.ts";
import { CLOCK_RATIO_MAX, HONOURED_MS, LEASE_MS, type LeaseHost } from "./lease-host.ts";

/** The shortest interval between two requests. */
const RENEW_AFTER_MS = 80;
/** A lease is renewed for this long after the last read. */
const IDLE_MS = 1_000;
/**
 * A jump of the wall clock is reported as a fault from this size on. A smaller one may come from scheduling, and only ends the
 * lease early.
 */
const REPORTED_JUMP_MS = 100;
/** The allowance for the resolution of clocks. */
const RESOLUTION_MS = 1;

/** The part of a replica's state that a lease depends on. */
interface Replica {
  readonly term: number;
  readonly configuration: Configuration;
  readonly log: RaftLog;
}

interface SentRequest {
  readonly askedMs: number;
  readonly askedWallMs: number;
  readonly term: number;
  readonly configuration: Configuration;
}

interface Lease {
  readonly request: SentRequest;
  readonly grant: LeaseGrant;
  readonly grantedMs: number;
}

export class HeldLease {
  readonly host: LeaseHost;
  readonly #replica: Replica;
  /** The requests that the leader may still honour, oldest first. */
  #requests: SentRequest[] = [];
  #lease: Lease | null = null;
  #readAtMs = Number.NEGATIVE_INFINITY;
  #renewAtMs = Number.NEGATIVE_INFINITY;

  constructor(host: LeaseHost, replica: Replica) {
    this.host = host;
    this.#replica = replica;
  }

  /** Whether a lease has been requested and not returned. */
  get isRequested(): boolean {
    return this.#requests.length > 0;
  }

  /** Whether the lease is valid at `nowMs`, which must be a fresh reading of the monotonic clock. */
  isValid(nowMs: number): boolean {
    if (this.#lease === null) return false;
    const { request, grant } = this.#lease;
    const { term, configuration, log } = this.#replica;
    if (request.term !== term || request.configuration !== configuration) return false;
    if (log.lastIndex < grant.commit || nowMs - request.askedMs >= LEASE_MS) return false;
    // The wall clock is checked too, because the monotonic clock stands still while a machine is suspended.
    return this.host.clock.wallMs() - request.askedWallMs < LEASE_MS;
  }

  /** Notes a read at `nowMs`, and returns whether the lease covers it. */
  use(nowMs: number): boolean {
    this.#readAtMs = nowMs;
    if (this.isValid(nowMs)) return true;
    if (this.#lease !== null) this.#checkWallClock(this.#lease.request);
    return false;
  }

  /**
   * Returns an upper bound for the leader's machine time at the last read, assuming that its clock runs at most `ratio` times as
   * fast as this node's.
   */
  machineMsAtMost(ratio: number): number {
    if (this.#lease === null) return Number.POSITIVE_INFINITY;
    const { machineMs, askedMs } = this.#lease.grant;
    return Math.ceil(machineMs + (this.#readAtMs - askedMs) * ratio);
  }

  isIdle(nowMs: number): boolean {
    return nowMs - this.#readAtMs >= IDLE_MS;
  }

  /** Records a request at `nowMs` and returns true, unless the last one is too recent. */
  beginRequest(nowMs: number): boolean {
    if (nowMs < this.#renewAtMs) return false;
    const { term, configuration } = this.#replica;
    this.#renewAtMs = nowMs + RENEW_AFTER_MS;
    this.#requests = this.#requests.filter(({ askedMs }) => nowMs - askedMs < 2 * HONOURED_MS);
    this.#requests.push({ askedMs: nowMs, askedWallMs: this.host.clock.wallMs(), term, configuration });
    return true;
  }

  /** Takes a grant of the current term. It is ignored if its request has been returned, or if a later one was granted first. */
  accept(grant: LeaseGrant): void {
    const request = this.#requests.find(({ askedMs }) => askedMs === grant.askedMs);
    const previous = this.#lease;
    if (request === undefined || (previous !== null && previous.grant.askedMs >= grant.askedMs)) return;
    const lease = { request, grant, grantedMs: this.host.clock.nowMs() };
    if (previous !== null) this.#checkWallClock(previous.request);
    if (previous?.grant.term === grant.term && !ratesAgree(previous, lease))
      this.#fail(`the clocks of this node and of node ${grant.from} run at different rates`);
    else if (this.isRequested) this.#lease = lease;
  }

  /** Ends the lease, and returns the times of the requests that the leader need not honour any more. */
  drop(): readonly number[] {
    this.#lease = null;
    return this.#requests.splice(0).map(({ askedMs }) => askedMs);
  }

  #checkWallClock({ askedMs, askedWallMs }: SentRequest): void {
    const { clock } = this.host;
    const jumpMs = clock.wallMs() - askedWallMs - (clock.nowMs() - askedMs);
    if (jumpMs > REPORTED_JUMP_MS)
      this.#fail(`this machine was suspended for ${Math.round(jumpMs)} ms, or its wall clock has jumped`);
  }

  #fail(fault: string): void {
    this.drop();
    this.host.onClockFault(fault);
  }
}

/**
 * Whether the clocks of the leader and of this node have run at similar rates between two leases. The leader reads its clock
 * between each request and its grant, which gives a lower and an upper bound for the local time between its two readings.
 */
function ratesAgree(earlier: Lease, later: Lease): boolean {
  const leaderMs = later.grant.receivedMs - earlier.grant.receivedMs;
  const shortestMs = later.request.askedMs - earlier.grantedMs - RESOLUTION_MS;
  const longestMs = later.grantedMs - earlier.request.askedMs + RESOLUTION_MS;
  return leaderMs <= longestMs * CLOCK_RATIO_MAX && shortestMs <= Math.max(0, leaderMs) * CLOCK_RATIO_MAX;
}

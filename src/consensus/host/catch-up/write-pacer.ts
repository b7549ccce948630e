/**
 * Slows the writers of one group while they would outrun a copy of its data. A copy earns credit as it proceeds, and writes spend it.
 * Without credit, the sessions share the rate at which it is earned, so a light writer passes a heavy one.
 *
 * A write that is not admitted is refused, and its lane sends it again. The leader therefore holds no memory for waiting writes.
 * @see docs/decisions/0079-catching-up.md
 */
// @public

/** The rates are averages over about this many ticks. */
const AVERAGED_TICKS = 10;
/** Writers keep the lower of these: a share of their rate, and a rate in bytes per second. */
const FLOOR = Object.freeze({ share: 1 / 10, rate: 1024 * 1024 });
/** The share of their rate that writers keep if the receiver may simply be slower than the other replicas. */
const SLOW_RECEIVER_FLOOR_SHARE = 1 / 4;
/** A copy that earns less than the writers' floor for this many ticks stops slowing them. Until then they get the floor. */
const SLOW_TICKS_MAX = 30;
/** The sessions share this part of the earned rate. The rest repays any overdraft. */
const SHARED_PART = 3 / 4;
/** A session or a refused write that does not return within this many ticks is forgotten. */
const IDLE_TICKS_MAX = 10;

/** A copy that writes must not outrun. All amounts are bytes of the log. */
export interface PacedCopy {
  /** The amount that may still be written without slowing. It is negative after an overdraft. */
  readonly creditBytes: number;
  /** The total credit that the copy has earned by its progress. */
  readonly earnedBytes: number;
  /** The credit that one written byte costs at present. Default 1. */
  readonly costFactor?: number;
  /** Whether the receiver may have fallen behind only because it is slow, so that it would do so again. Default false. */
  readonly mayBeSlow?: boolean;
}

/** The numbers with which a session sends a write. */
export interface WriteNumber {
  readonly session: number;
  readonly sequence: number;
  /** The sender no longer waits for any lower sequence. */
  readonly lowWater: number;
}

/** Measures how fast one copy earns credit, and how fast its group is written to, in bytes per second. */
class CopyRates {
  /** The rate that the copy allows writers without credit. It is infinite while the copy is too slow to be waited for. */
  allowed = 0;
  #earned = 0;
  #written = 0;
  #demand = 0;
  #earnedBytes: number;
  #ticks = 0;
  #slowTicks = 0;

  constructor(copy: PacedCopy) {
    this.#earnedBytes = copy.earnedBytes;
  }

  tick(copy: PacedCopy, writtenBytes: number, seconds: number): void {
    const weight = 1 / Math.min(++this.#ticks, AVERAGED_TICKS);
    this.#earned += weight * ((copy.earnedBytes - this.#earnedBytes) / seconds - this.#earned);
    this.#earnedBytes = copy.earnedBytes;
    this.#written += weight * (writtenBytes / seconds - this.#written);
    // The first ticks may have seen only a burst.
    this.#demand = Math.max(this.#demand, this.#written * Math.min(1, this.#ticks / AVERAGED_TICKS));
    const floor =
      copy.mayBeSlow === true
        ? SLOW_RECEIVER_FLOOR_SHARE * this.#demand
        : Math.min(FLOOR.share * this.#demand, FLOOR.rate);
    this.#slowTicks = this.#earned <= floor ? this.#slowTicks + 1 : 0;
    this.allowed =
      this.#slowTicks > SLOW_TICKS_MAX
        ? Number.POSITIVE_INFINITY
        : Math.max(floor, SHARED_PART * this.#earned) / (copy.costFactor ?? 1);
  }
}

interface SessionShare {
  balanceBytes: number;
  seenTick: number;
  /** The oldest write that waits for admission. No later write of the session may overtake it. */
  refused: { readonly sequence: number; readonly bytes: number; readonly tick: number } | null;
}

export class WritePacer {
  readonly #copies = new Map<PacedCopy, CopyRates>();
  readonly #sessions = new Map<number, SessionShare>();
  /** The bytes that each session received with the last tick. */
  #quantumBytes = 0;
  #writtenBytes = 0;
  #tick = 0;
  #refusedTick = Number.NEGATIVE_INFINITY;

  /** Whether there is nothing to pace or to measure, which is nearly always true. */
  get isIdle(): boolean {
    return this.#copies.size === 0 && this.#sessions.size === 0;
  }

  /** Whether a write was refused within about the last second. */
  get isSlowing(): boolean {
    return this.#copies.size > 0 && this.#tick - this.#refusedTick <= IDLE_TICKS_MAX;
  }

  add(copy: PacedCopy): void {
    if (this.#copies.size === 0) this.#refusedTick = Number.NEGATIVE_INFINITY;
    this.#copies.set(copy, new CopyRates(copy));
  }

  remove(copy: PacedCopy): void {
    this.#copies.delete(copy);
  }

  /** Returns whether the credit covers a batch of `bytes`, after `pendingBytes` that are admitted and not yet in the log. */
  admitsAll(bytes: number, pendingBytes: number): boolean {
    const isAdmitted = this.#sessions.size === 0 && this.#hasCredit(pendingBytes + bytes);
    if (isAdmitted) this.#writtenBytes += bytes;
    return isAdmitted;
  }

  /** Returns whether one write may be proposed now. @see admitsAll */
  admits({ session, sequence, lowWater }: WriteNumber, bytes: number, pendingBytes: number): boolean {
    let share = this.#sessions.get(session);
    if (share?.refused != null && lowWater > share.refused.sequence) share.refused = null;
    const awaited = share?.refused?.sequence ?? sequence;
    if (sequence > awaited) return false;
    // The write may overdraw the credit, or one that is larger than any credit would have to wait even for an idle copy.
    if (!this.#hasCredit(pendingBytes)) {
      share ??= { balanceBytes: this.#quantumBytes, seenTick: 0, refused: null };
      share.seenTick = this.#tick;
      this.#sessions.set(session, share);
      // A lower sequence was admitted before, and is only resent. Refusing it would hide the awaited write behind it.
      if (sequence === awaited && share.balanceBytes < bytes) {
        share.refused = { sequence, bytes, tick: this.#tick };
        this.#refusedTick = this.#tick;
        return false;
      }
      share.balanceBytes -= bytes;
    }
    if (share !== undefined && sequence === awaited) share.refused = null;
    this.#writtenBytes += bytes;
    return true;
  }

  /** Updates the rates, and gives each session its share. `elapsedMs` is the time since the previous tick. */
  tick(elapsedMs: number): void {
    const seconds = elapsedMs / 1_000;
    this.#tick++;
    let scarcest: PacedCopy | null = null;
    let allowed = 0;
    for (const [copy, rates] of this.#copies) {
      rates.tick(copy, this.#writtenBytes, seconds);
      if (!Number.isFinite(rates.allowed) || (scarcest !== null && scarcest.creditBytes <= copy.creditBytes))
        continue;
      scarcest = copy;
      allowed = rates.allowed;
    }
    this.#writtenBytes = 0;
    this.#quantumBytes = (allowed * seconds) / Math.max(1, this.#sessions.size);
    for (const [session, share] of this.#sessions) {
      if (this.#tick - share.seenTick > IDLE_TICKS_MAX) this.#sessions.delete(session);
      if (share.refused !== null && this.#tick - share.refused.tick > IDLE_TICKS_MAX) share.refused = null;
      // A session saves only for the write that it is waiting to send.
      share.balanceBytes = Math.min(share.balanceBytes, share.refused?.bytes ?? 0) + this.#quantumBytes;
    }
  }

  #hasCredit(bytes: number): boolean {
    for (const [copy, { allowed }] of this.#copies)
      if (Number.isFinite(allowed) && copy.creditBytes < bytes) return false;
    return true;
  }
}

/**
 * Bounds the sum of what waits for slow consumers, such as subscribers and watchers. Their producers never wait, so at the bound the slowest
 * consumers are cut off. A value that waits for many consumers is kept once, and counts once.
 *
 * The bound is enforced at the end of the turn, because a consumer cannot take a burst before that.
 * @see docs/decisions/0081-overload.md
 */
// @public
import type { Clock } from "../ports/clock.ts";

/** The default bound. It fits the largest write twice. */
export const BACKLOG_BYTES = 64 * 1024 * 1024;
/** A smaller backlog counts, but is never cut off. A consumer that keeps up therefore costs no bookkeeping. */
const LISTED_BYTES_MIN = 4 * 1024;

/** Memory that several backlogs of one {@link Backlogs} may share. */
export interface Parcel {
  readonly bytes: number;
  /** The number of places in which it waits. Only backlogs change it. */
  holders: number;
}

/** What waits for one consumer. Its owner keeps the items, and must remove each parcel that it has added. */
export class Backlog {
  /** The size, with shared parcels at their full size. */
  bytes = 0;
  /** Ends the consumer with its error, and removes what waits for it. */
  readonly cutOff: () => void;
  readonly #all: Backlogs;
  #ownBytes = 0;

  constructor(all: Backlogs, cutOff: () => void) {
    this.#all = all;
    this.cutOff = cutOff;
  }

  /** Whether the sum is so far below its bound that the consumer may be given copies instead of shared parcels. */
  get hasSpare(): boolean {
    return 2 * this.#all.bytes <= this.#all.knownBytesMax;
  }

  add(parcel: Parcel): void {
    this.#all.resize(this, parcel.bytes, parcel.holders++ === 0 ? parcel.bytes : 0);
  }

  remove(parcel: Parcel): void {
    this.#all.resize(this, -parcel.bytes, --parcel.holders === 0 ? -parcel.bytes : 0);
  }

  /** Sets the size of what waits for this consumer alone, besides the parcels. */
  setOwn(bytes: number): void {
    const added = bytes - this.#ownBytes;
    this.#ownBytes = bytes;
    if (added !== 0) this.#all.resize(this, added, added);
  }
}

export class Backlogs {
  bytesMax: () => number = () => BACKLOG_BYTES;
  /** The result of {@link bytesMax} when a consumer last fell behind. Each delivery needs it. */
  knownBytesMax = BACKLOG_BYTES;
  bytes = 0;
  /** The number of times that a consumer was cut off. */
  cutOffs = 0;
  readonly #clock: Pick<Clock, "nowMs" | "defer">;
  /** The time since which each consumer has been behind. */
  readonly #behindSinceMs = new Map<Backlog, number>();
  #isCheckDue = false;

  constructor(clock: Pick<Clock, "nowMs" | "defer">) {
    this.#clock = clock;
  }

  open(cutOff: () => void): Backlog {
    return new Backlog(this, cutOff);
  }

  /** Adds `bytes` to `backlog`, and `distinctBytes` to the sum. Only a {@link Backlog} calls it. */
  resize(backlog: Backlog, bytes: number, distinctBytes: number): void {
    const wasListed = backlog.bytes >= LISTED_BYTES_MIN;
    backlog.bytes += bytes;
    this.bytes += distinctBytes;
    if (backlog.bytes < LISTED_BYTES_MIN) {
      if (wasListed) this.#behindSinceMs.delete(backlog);
    } else if (!wasListed) {
      this.#behindSinceMs.set(backlog, this.#clock.nowMs());
      this.knownBytesMax = this.bytesMax();
    }
    if (distinctBytes <= 0 || this.#isCheckDue || this.bytes <= this.knownBytesMax) return;
    this.#isCheckDue = true;
    this.#clock.defer(() => {
      this.#cutOffSlowest();
      this.#isCheckDue = false;
    });
  }

  /** The slowest consumer has the highest product of size and age. Size alone would pick a fast one in a burst, and age alone a harmless one. */
  #cutOffSlowest(): void {
    if (this.bytes <= this.knownBytesMax) return;
    const nowMs = this.#clock.nowMs();
    const lagOf = (backlog: Backlog | undefined): number => {
      const sinceMs = backlog && this.#behindSinceMs.get(backlog);
      return backlog === undefined || sinceMs === undefined ? 0 : backlog.bytes * (nowMs - sinceMs + 1);
    };
    const slowest = [...this.#behindSinceMs.keys()].sort((one, other) => lagOf(other) - lagOf(one));
    for (const [at, backlog] of slowest.entries()) {
      // A cut may remove only a part, as when several readers share the backlog.
      for (let before = Number.POSITIVE_INFINITY; backlog.bytes < before && lagOf(backlog) > 0;) {
        if (this.bytes <= this.knownBytesMax) return;
        before = backlog.bytes;
        this.cutOffs++;
        backlog.cutOff();
        if (lagOf(backlog) < lagOf(slowest[at + 1])) break;
      }
    }
  }
}

/**
 * A hybrid logical clock: follows the wall clock, and other nodes where they are ahead, but never goes back. So what is written after something
 * was seen has the later stamp, though no two wall clocks agree.
 *
 * @see Kulkarni et al., Logical Physical Clocks and Consistent Snapshots in Globally Distributed Databases (2014)
 */
import type { BootNonce } from "../../foundation/base/ids.ts";
import { STAMP_COUNT_MAX, STAMP_MS_MAX, type Stamp } from "./stamp.ts";

/** Another node is not followed further ahead of the wall clock than this: one wrong clock must not set all others. */
export const DRIFT_MS_MAX = 60_000;
/** What a wall clock may say; above there is room for many more writes. */
const WALL_MS_MAX = Math.floor(STAMP_MS_MAX / 2);

export class HybridClock {
  readonly writer: BootNonce;
  #ms = 0;
  #count = 0;
  /** The last time issued beyond this clock, to replace a write from a clock that is too far ahead. */
  #ahead: HybridTime = { ms: 0, count: 0 };

  constructor(writer: BootNonce) {
    this.writer = writer;
  }

  /** What is written from now on has this or a later `ms`. */
  read(wallMs: number): number {
    this.raise(wallMs);
    return this.#ms;
  }

  /** The stamp of a write, later than `before`, the stamp of what it replaces. */
  next(wallMs: number, before: HybridTime | null): Stamp {
    const previousMs = this.#ms;
    this.raise(wallMs);
    if (this.#ms === previousMs) this.#step();
    const { writer } = this;
    // Somebody with a clock that nobody follows has written here: his value can be replaced all the same.
    if (before === null || !isLater(before, this.#ms, this.#count))
      return { ms: this.#ms, count: this.#count, writer };
    // A reserved stamp is not stored yet, so two writes can replace the same one. Their stamps must differ.
    this.#ahead = after(isLater(before, this.#ahead.ms, this.#ahead.count) ? before : this.#ahead);
    return { ...this.#ahead, writer };
  }

  /** Follows the clock that gave `stamp`. False: it is too far ahead. */
  observe({ ms, count }: HybridTime, wallMs: number): boolean {
    if (ms > wallMs + DRIFT_MS_MAX) return false;
    if (ms > this.#ms) {
      this.#ms = ms;
      this.#count = count;
    } else if (ms === this.#ms) {
      this.#count = Math.max(this.#count, count);
    }
    return true;
  }

  /** Does not stay behind `ms`. */
  raise(ms: number): void {
    const whole = Math.min(Math.floor(ms), WALL_MS_MAX);
    if (whole <= this.#ms) return;
    this.#ms = whole;
    this.#count = 0;
  }

  #step(): void {
    const next = after({ ms: this.#ms, count: this.#count });
    this.#ms = next.ms;
    this.#count = next.count;
  }
}

export type HybridTime = Pick<Stamp, "ms" | "count">;

/** Earlier than every stamp. */
export const TIME_ZERO: HybridTime = Object.freeze({ ms: 0, count: 0 });

/** Returns the later of two times, and `one` if they are equal. */
export function laterTime(one: HybridTime, other: HybridTime): HybridTime {
  return isLater(one, other.ms, other.count) ? one : other;
}

function isLater(stamp: HybridTime, ms: number, count: number): boolean {
  return stamp.ms > ms || (stamp.ms === ms && stamp.count >= count);
}

/** The time that directly follows the given one. */
export function after({ ms, count }: HybridTime): HybridTime {
  return count < STAMP_COUNT_MAX ? { ms, count: count + 1 } : { ms: ms + 1, count: 0 };
}

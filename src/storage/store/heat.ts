/**
 * How much a key is used, in one small integer of its entry: the time of its last use, and the number of uses
 * since the clock hand that chooses victims passed it. It belongs to one replica: it is in no snapshot and no
 * digest, and no command reads it. It only leads to proposals, which all replicas apply alike.
 *
 * Bits 0-2: uses, 0 .. `usesMax`. Bits 3-8: the shard's epoch at the last use, or 0 if that is unknown. Bits 9-31: the time of the last use in
 * ticks, modulo 2^23.
 */

const USES_BITS = 3;
const USES_MASK = (1 << USES_BITS) - 1;
/** Epochs run from 1 to this and then begin again. */
export const EPOCH_MAX = 63;
const TICK_SHIFT = 9;
const TICK_MASK = 2 ** 23 - 1;
const TICK_MS_MIN = 100;
/** Ticks are long enough that their counter spans this many idle times. A new leader first looks at a key after up to two and a quarter. */
const IDLE_TIMES_SPANNED = 4;

/** The highest number of uses that each policy counts. @see docs/decisions/0012-eviction.md */
export const USES_MAX = Object.freeze({
  none: 0,
  lru: 1,
  lfu: 7,
  "volatile-lru": 1,
  "volatile-lfu": 7,
  "volatile-random": 0,
  "volatile-ttl": 0,
});

export class HeatMeter {
  /** May change: what was counted beyond it fades as the hand passes. */
  usesMax: number;
  #nowMs: (() => number) | null = null;
  #tickMs = TICK_MS_MIN;

  /** `nowMs` returns monotonic milliseconds and is called at every use; null if idle times are not needed. */
  constructor(usesMax: number, nowMs: (() => number) | null, idleTtlMs = 0) {
    this.usesMax = usesMax;
    this.measureIdle(nowMs, idleTtlMs);
  }

  /** Changes how idle times are measured. They are then meaningless for each key until its next use. */
  measureIdle(nowMs: (() => number) | null, idleTtlMs: number): void {
    this.#tickMs = Math.max(TICK_MS_MIN, Math.ceil((IDLE_TIMES_SPANNED * idleTtlMs) / TICK_MASK));
    this.#nowMs = nowMs;
  }

  /** Whether anybody wants to know of a use. */
  get isNeeded(): boolean {
    return this.usesMax > 0 || this.#nowMs !== null;
  }

  /** Whether {@link HeatMeter.idleMs} says anything. */
  get tellsIdle(): boolean {
    return this.#nowMs !== null;
  }

  /** Whether one use more can be told from many. */
  get countsUses(): boolean {
    return this.usesMax > 1;
  }

  /** For a key of whose use nothing is known. */
  fresh(): number {
    return this.#nowMs === null ? 0 : (Math.floor(this.#nowMs() / this.#tickMs) & TICK_MASK) << TICK_SHIFT;
  }

  /** For a key that is used now, in `epoch`, and has `uses` with that. */
  used(epoch: number, uses: number): number {
    return this.fresh() | (epoch << USES_BITS) | Math.min(uses, this.usesMax);
  }

  /** How long the key has not been used, in milliseconds, rounded down to a tick. */
  idleMs(heat: number): number {
    const ticks = ((this.fresh() >>> TICK_SHIFT) - (heat >>> TICK_SHIFT)) & TICK_MASK;
    return Math.max(0, ticks - 1) * this.#tickMs;
  }
}

/** The number of uses that still count. */
export function usesOf(heat: number): number {
  return heat & USES_MASK;
}

/** The hand passed the key: one use less. Only if there is one. */
export function cooled(heat: number): number {
  return heat - 1;
}

/** `heat` with its uses set to 0. */
export function withoutUses(heat: number): number {
  return heat & ~USES_MASK;
}

/** The epoch of the last use; 0 if it is unknown. */
export function epochOf(heat: number): number {
  return (heat >>> USES_BITS) & EPOCH_MAX;
}

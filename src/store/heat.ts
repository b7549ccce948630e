/**
 * How much a key is used, in one small integer of its entry: the time of its last use, and the number of uses
 * since the clock hand that chooses victims passed it. It belongs to one replica: it is in no snapshot and no
 * digest, and no command reads it. It only leads to proposals, which all replicas apply alike.
 *
 * Bits 0-3: uses, 0 .. `usesMax`. Bits 4-31: the time of the last use in ticks of {@link TICK_MS}, modulo
 * 2^28 (310 days).
 */

const USES_BITS = 4;
const USES_MASK = (1 << USES_BITS) - 1;
const TICK_MASK = 2 ** 28 - 1;
const TICK_MS = 100;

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
  readonly #nowMs: (() => number) | null;

  /** `nowMs` returns monotonic milliseconds and is called at every use; null if idle times are not needed. */
  constructor(usesMax: number, nowMs: (() => number) | null) {
    this.usesMax = usesMax;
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

  /** For a new key, which has not been used yet. */
  fresh(): number {
    return this.#nowMs === null ? 0 : (Math.floor(this.#nowMs() / TICK_MS) & TICK_MASK) << USES_BITS;
  }

  /** After one more use. Allocates nothing. */
  touched(heat: number): number {
    const uses = heat & USES_MASK;
    return this.fresh() | (uses < this.usesMax ? uses + 1 : uses);
  }

  /** How long the key has not been used, in milliseconds, rounded down to a tick. */
  idleMs(heat: number): number {
    const ticks = ((this.fresh() >>> USES_BITS) - (heat >>> USES_BITS)) & TICK_MASK;
    return Math.max(0, ticks - 1) * TICK_MS;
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

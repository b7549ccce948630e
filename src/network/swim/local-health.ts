/**
 * How healthy this member believes itself to be. A member that misses answers may itself be the slow one. The
 * worse its score, the longer it waits before it suspects others.
 */

/** Lifeguard's Local Health Multiplier. @see Lifeguard §IV-A */
export class LocalHealth {
  readonly #multiplierMax: number;
  #score = 0;

  /** `multiplierMax` >= 1; with 1 the member always counts as healthy. */
  constructor(multiplierMax: number) {
    this.#multiplierMax = multiplierMax;
  }

  /** 0 = healthy, up to `multiplierMax - 1`. */
  get score(): number {
    return this.#score;
  }

  /** 1 .. `multiplierMax`. */
  get multiplier(): number {
    return this.#score + 1;
  }

  /** Raises the score by `delta` (a negative one improves health), within its bounds. */
  apply(delta: number): void {
    this.#score = Math.min(Math.max(this.#score + delta, 0), this.#multiplierMax - 1);
  }

  scaleMs(baseMs: number): number {
    return baseMs * this.multiplier;
  }
}

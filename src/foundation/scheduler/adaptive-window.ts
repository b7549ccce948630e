/**
 * Limits what a sender has in flight, as TCP does. The window grows with each prompt response, and halves when responses are slow or the
 * receiver pushes back. @see docs/decisions/0081-overload.md
 */
// @public

/** Sizes are in the unit of the amounts, such as bytes or requests. */
export interface WindowRule {
  readonly min: number;
  readonly first: number;
  readonly max: number;
  /** A prompt response adds this share of its amount to the window. */
  readonly growthShare: number;
  /** A response is slow after this time. */
  readonly slowMs: number;
  /** A sweep stops counting an older item, because it may wait for something that is queued behind it. Default: none. */
  readonly countedMsMax?: number;
}

export class AdaptiveWindow {
  /** The age of the oldest item at the last sweep, which estimates what a further one would take. */
  roundTripMs = 0;
  size: number;
  readonly #rule: WindowRule;
  readonly #items = new Map<object, { readonly amount: number; sinceMs: number | null; isSlow: boolean }>();
  #used = 0;

  constructor(rule: WindowRule) {
    this.#rule = rule;
    this.size = rule.first;
  }

  get isFull(): boolean {
    return this.#used >= this.size;
  }

  /** The number of items in flight. */
  get count(): number {
    return this.#items.size;
  }

  /** Counts `item`, which is being sent. Without `nowMs`, its age begins with the next sweep. */
  add(item: object, amount: number, nowMs: number | null = null): void {
    if (!this.#items.has(item)) this.#used += amount;
    this.#items.set(item, { amount, sinceMs: nowMs, isSlow: false });
  }

  /** Ends the count of `item`, if it has one, and adapts the window to its response. Without `nowMs`, only sweeps have judged its age. */
  answered(item: object, nowMs = 0): void {
    const counted = this.#used === 0 ? undefined : this.#items.get(item);
    if (counted === undefined) return;
    this.forget(item);
    if (counted.isSlow) return;
    if (nowMs - (counted.sinceMs ?? nowMs) >= this.#rule.slowMs) this.halve();
    else this.size = Math.min(this.#rule.max, this.size + this.#rule.growthShare * counted.amount);
  }

  /** Ends the count of `item` without judging it. */
  forget(item: object): void {
    this.#used -= this.#items.get(item)?.amount ?? 0;
    this.#items.delete(item);
  }

  halve(): void {
    this.size = Math.max(this.#rule.min, Math.floor(this.size / 2));
  }

  sweep(nowMs: number): void {
    this.roundTripMs = 0;
    let hasBecomeSlow = false;
    for (const [item, counted] of this.#items) {
      counted.sinceMs ??= nowMs;
      const ageMs = nowMs - counted.sinceMs;
      this.roundTripMs = Math.max(this.roundTripMs, ageMs);
      hasBecomeSlow ||= ageMs >= this.#rule.slowMs && !counted.isSlow;
      counted.isSlow = ageMs >= this.#rule.slowMs;
      if (ageMs >= (this.#rule.countedMsMax ?? Number.POSITIVE_INFINITY)) this.forget(item);
    }
    if (hasBecomeSlow) this.halve();
  }
}

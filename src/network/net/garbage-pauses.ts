/**
 * When this thread stood still to collect garbage, as far as it was lately.
 */
import { type PerformanceEntry, PerformanceObserver } from "node:perf_hooks";

/** Young objects are collected many times a second under load. */
const KEPT_MAX = 256;

export class GarbagePauses {
  readonly #pauses: PerformanceEntry[] = [];
  readonly #observer = new PerformanceObserver((list) => {
    this.#pauses.push(...list.getEntries());
    if (this.#pauses.length > KEPT_MAX) this.#pauses.splice(0, this.#pauses.length - KEPT_MAX);
  });

  constructor() {
    this.#observer.observe({ entryTypes: ["gc"] });
  }

  /** Between two moments of `performance.now()`. Pauses are known a turn or two after they ended. */
  msWithin(fromMs: number, toMs: number): number {
    let sum = 0;
    for (const { startTime, duration } of this.#pauses)
      sum += Math.max(0, Math.min(toMs, startTime + duration) - Math.max(fromMs, startTime));
    return sum;
  }

  /** Idempotent. */
  close(): void {
    this.#observer.disconnect();
  }
}
